/** What the tests of sites and their benchmark both do. */
import { expect } from "bun:test";
import { copyFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import type { Prng } from "../../../src/base/prng.ts";
import { orSoak } from "../../support/run/effort.ts";
import { pace, randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { describe, ownersOf, replicasOf, type TestSite } from "../../support/site/site.ts";
import type { NodeState, TestBox } from "../../support/site/site-box.ts";
import { untilTool } from "../../support/tools/status.ts";
import { ConfirmedWrites } from "../../support/workloads/confirmed-writes.ts";

/** About the time from the last start until all replicas are there. */
const FOUNDING_MS = 2500;

/** Waits until the output of `atoll status` matches, on this box or on the first running box of this site. */
export async function untilStatus(
  where: TestSite | TestBox,
  pattern: RegExp,
  timeoutMs = 90_000,
  wait = untilTool,
): Promise<RegExpExecArray> {
  let text = "";
  const matches = async () => {
    const box = "running" in where ? where.running[0] : where;
    ({ text } = await box.run("status"));
    return pattern.test(text);
  };
  await wait(matches, timeoutMs, () => `${pattern} in\n${text}\n${where.history}`);
  return pattern.exec(text)!;
}

export function inAnyOrder(boxes: readonly TestBox[], random: Prng): TestBox[] {
  const rest = [...boxes];
  return boxes.flatMap(() => rest.splice(random.below(rest.length), 1));
}

/** Call it just after the last start. Kills a box at some moment of the founding, and starts it again. */
export async function interruptFounding(site: TestSite, random: Prng): Promise<void> {
  const victim = random.pick(site.running);
  await randomMoment(random, FOUNDING_MS);
  await victim.kill();
  await randomMoment(random, 500);
  victim.start();
}

export async function untilMoreWrites({ values }: ConfirmedWrites): Promise<void> {
  const wanted = values.size + orSoak(40, 100);
  await until(
    () => values.size >= wanted,
    60_000,
    () => "more confirmed writes",
  );
}

/**
 * Runs `change` while clients write, and checks that no write is lost which so many `replicas` have confirmed. Returns
 * the number of these writes.
 */
export async function underLoad(
  site: TestSite,
  replicas: number,
  change: (writes: ConfirmedWrites) => Promise<void>,
): Promise<number> {
  const writes = new ConfirmedWrites(site, replicas);
  try {
    await untilMoreWrites(writes);
    await change(writes);
    await untilMoreWrites(writes);
  } finally {
    await writes.stop();
  }
  await site.untilServed();
  await writes.expectKept("the site");
  return writes.values.size;
}

/** Replaces the executable of a box that has its own. */
export function install({ program }: TestBox, executable: string): void {
  copyFileSync(executable, `${program}.new`);
  renameSync(`${program}.new`, program!);
}

/** Gives the site another executable, and runs `atoll restart` on one box after the other. */
export async function replaceAndRestart(
  site: TestSite,
  executable: string,
  writes: ConfirmedWrites,
  isAtRisk = false,
  afterEachBox?: () => Promise<void>,
): Promise<void> {
  const next = join(site.directory, "next");
  copyFileSync(executable, next);
  renameSync(next, site.program);
  for (const box of site.running) {
    await box.must("restart");
    await untilMoreWrites(writes);
    await afterEachBox?.();
  }
  await (isAtRisk ? site.untilCopied() : site.untilHealthy());
}

/** Makes the two passes. After each box, its replicas and primaries must make new links. */
export async function changeSecret(site: TestSite, writes: ConfirmedWrites): Promise<void> {
  const next = site.newSecret();
  for (const secrets of [[site.secret, next], [next]])
    for (const box of site.boxes) {
      box.writeSecrets(...secrets);
      for (const node of box.nodes) {
        await until(
          async () =>
            String(await node.must("CLUSTER", "INFO").catch(String)).includes(
              `bus_secrets:${secrets.length}`,
            ),
          60_000,
        );
        for (const type of ["master", "replica"]) await node.must("CLIENT", "KILL", "TYPE", type);
      }
      await site.untilCopied();
      await untilMoreWrites(writes);
    }
}

/** Runs `change`, and checks all the time that each shard has a synchronized replica on another box. */
export async function withReplicasWatched(
  site: TestSite,
  change: () => Promise<void>,
): Promise<void> {
  const faults: string[] = [];
  let isOver = false;
  const watch = async (): Promise<void> => {
    for (let last = await site.poll(); !isOver; await pace(20)) {
      const states = await site.poll();
      const bare = ownersOf(states).filter((owner) => replicasOf(states, owner).length === 0);
      if (bare.length === 0) last = states;
      else if (!bare.every((owner) => changesRoles(last, states, owner))) {
        faults.push(`${describe(last)}\nand then\n${describe(states)}`);
      }
    }
  };
  const watching = watch();
  try {
    await change();
  } finally {
    isOver = true;
    await watching;
  }
  expect(faults[0], "a shard had no synchronized replica").toBeUndefined();
}

/**
 * When a replica takes over, the old primary needs a moment to connect to it. Returns true if that is why `owner` has no
 * replica: a node that had the shard's data is still in the shard, and has not been sent all data again.
 */
function changesRoles(
  last: readonly NodeState[],
  now: readonly NodeState[],
  owner: NodeState,
): boolean {
  const oldId = last.find(({ id }) => id === owner.id)?.primaryId ?? owner.id;
  const old = last.find(({ id }) => id === oldId);
  if (old === undefined) return false;
  const ids = [old, ...replicasOf(last, old)].map(({ id }) => id);
  const fullSyncs = (states: readonly NodeState[]): number =>
    states.reduce((sum, each) => sum + (ids.includes(each.id) ? each.fullSyncs : 0), 0);
  const staying = now.filter(
    ({ id, primaryId, slots }) =>
      ids.includes(id) && (slots.length > 0 || ids.includes(primaryId ?? "")),
  );
  return staying.length > 1 && fullSyncs(now) === fullSyncs(last);
}
