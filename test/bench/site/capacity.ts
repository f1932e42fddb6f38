/**
 * Measures how much data three equal boxes hold in each mode, and how much disk each needs for it. The site is filled until
 * it refuses writes. On small boxes, its data is then overwritten through an automatic rewrite and a full synchronization.
 */

import { randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../../src/base/attempt.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { pace, within } from "../../support/run/time.ts";
import { MIB } from "../../support/servers/peak-memory.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, replicasOf, TestSite } from "../../support/site/site.ts";
import type { BoxNode, NodeState, TestBox } from "../../support/site/site-box.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";
import { besideRelease } from "../beside-release.ts";
import { FLOORS } from "../comparison.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, verdict } from "../report.ts";

const MODES = [
  { name: "one shard", args: ["--shards", "1"] },
  { name: "three shards", args: [] },
  { name: "durable", args: ["--durable"] },
];
const VALUE_BYTES = 4000;
const BATCH_KEYS = 128;
/** A full site also refuses to overwrite a key, so this share of the keys is deleted first. */
const DELETED_SHARE = 0.02;
/** The shares of the data that are overwritten before and during an outage. The logs are then nearly due for a rewrite. */
const SHARE_BEFORE_OUTAGE = 0.7;
const SHARE_IN_OUTAGE = 0.1;
const SHARE_PER_ROUND = 0.05;
/** Larger boxes are only filled, because overwriting their data takes very long. */
const OVERWRITTEN_MEGABYTES_MAX = 512;
const ROUNDS_MAX = 200;
const WAIT_MS = 300_000;
const POLL_MS = 200;
const SAMPLE_EVERY_MS = 25;

interface Plan {
  readonly only: RegExp;
  readonly boxMegabytes: readonly number[];
}

function diskBytesOf({ directory }: TestBox): number {
  const names = attempt(() => readdirSync(directory, { recursive: true, encoding: "utf8" })) ?? [];
  const blocksOf = (name: string) => attempt(() => statSync(join(directory, name)).blocks) ?? 0;
  return 512 * names.reduce((sum, name) => sum + blocksOf(name), 0);
}

async function infoNumber(node: BoxNode, section: string, field: string): Promise<number> {
  return Number(infoText(String(await node.must("INFO", section)), field));
}

/** Yields the keys of a primary's shard, always in the same order. */
function* keysOf({ slots }: NodeState): Generator<string> {
  for (let number = 0; ; number++) {
    const slot = hashSlot(`key:${number}`);
    if (slots.some(({ first, last }) => first <= slot && slot <= last)) yield `key:${number}`;
  }
}

/**
 * Sets or deletes the first keys of each shard, no faster than the replicas follow. `share` is relative to the keys that it
 * has; without one, the shard is filled. Returns true if a shard has ended early because it is full.
 */
async function write(site: TestSite, command: "SET" | "DEL", share?: number): Promise<boolean> {
  const states = await site.untilServed();
  const writeShard = async (owner: NodeState): Promise<boolean> => {
    using stack = new DisposableStack();
    const client = stack.adopt(await connect(owner.node), (each) => each.close());
    const size = Number(await owner.node.must("DBSIZE"));
    const count = share === undefined ? Infinity : Math.ceil(share * size);
    // The last keys are the ones to delete, because overwriting would bring the first ones back.
    const keys = keysOf(owner).drop(command === "DEL" ? size - count : 0);
    for (let left = count; left > 0; left -= BATCH_KEYS) {
      const commands = Array.from({ length: Math.min(left, BATCH_KEYS) }, () => [
        command,
        keys.next().value,
        ...(command === "SET" ? [randomBytes(VALUE_BYTES)] : []),
      ]);
      commands.push(["WAIT", replicasOf(states, owner).length, 1000]);
      const replies = await within(client.pipeline(commands), WAIT_MS, owner.node.address);
      const error = replies.find((reply) => reply instanceof Error);
      if (error?.message.startsWith("OOM")) return true;
      if (error !== undefined) throw error;
    }
    return false;
  };
  return (await Promise.all(ownersOf(states).map(writeShard))).includes(true);
}

async function overwrite(site: TestSite, share: number): Promise<void> {
  if (await write(site, "SET", share)) throw new Error("the site refuses to overwrite its keys");
}

async function overwriteUntilRewritten(site: TestSite): Promise<void> {
  const begun = new Map<BoxNode, number>();
  for (const node of site.members)
    begun.set(node, await infoNumber(node, "persistence", "aof_rewrites"));
  for (let round = 0; begun.size > 0; round++) {
    if (round === ROUNDS_MAX) throw new Error("a node does not rewrite its log");
    await overwrite(site, SHARE_PER_ROUND);
    for (const [node, before] of begun) {
      const count = await infoNumber(node, "persistence", "aof_rewrites");
      const running = await infoNumber(node, "persistence", "aof_rewrite_in_progress");
      if (count - running > before) begun.delete(node);
    }
  }
}

async function rewrite(node: BoxNode): Promise<void> {
  const isIdle = async () =>
    !/aof_rewrite_(?:in_progress|scheduled):1/.test(
      String(await node.must("INFO", "persistence")),
    ) || pace(POLL_MS).then(() => false);
  await until(isIdle, WAIT_MS);
  await node.must("BGREWRITEAOF");
  await until(isIdle, WAIT_MS);
}

/**
 * Stops a box until neither the backlog nor the log of a primary has the writes that it has missed. It then receives all
 * data while it still has its old files.
 */
async function synchronizeFully(site: TestSite): Promise<void> {
  await overwrite(site, SHARE_BEFORE_OUTAGE);
  const before = await site.untilHealthy();
  const { box } = before.find(({ primaryId }) => primaryId !== undefined)!.node;
  const syncsOf = (states: readonly NodeState[]): number =>
    states.reduce((sum, { node, fullSyncs }) => sum + (node.box === box ? 0 : fullSyncs), 0);
  await box.must("down");
  await box.kill();
  await overwrite(site, SHARE_IN_OUTAGE);
  await Promise.all(ownersOf(await site.untilServed()).map(({ node }) => rewrite(node)));
  box.start();
  if (syncsOf(await site.untilHealthy()) <= syncsOf(before))
    throw new Error("there was no full synchronization");
}

/** Founds the site, and writes until it refuses. */
async function fillUp(site: TestSite): Promise<{ usedBytes: number; keyCount: number }> {
  await site.found();
  await write(site, "SET");
  const held = { usedBytes: 0, keyCount: 0 };
  for (const { node } of ownersOf(await site.untilServed())) {
    held.usedBytes += await infoNumber(node, "memory", "used_memory");
    held.keyCount += Number(await node.must("DBSIZE"));
  }
  return held;
}

/** Returns the cells of a row. If a phase fails, the row has the figures up to then, and the reason. */
async function measure(site: TestSite): Promise<string[]> {
  const megabytes = (bytes: number): string => (bytes / MIB).toFixed(0);
  let diskBytes = 0;
  const sample = (): number => {
    diskBytes = Math.max(diskBytes, ...site.boxes.map(diskBytesOf));
    return diskBytes;
  };
  const sampler = setInterval(sample, SAMPLE_EVERY_MS);
  const disks = { filled: "-", rewritten: "-", synchronized: "-" };
  let usedBytes = 0;
  let keyCount = 0;
  let failure = "";
  try {
    ({ usedBytes, keyCount } = await fillUp(site));
    disks.filled = megabytes(sample());
    if (site.box(0).memory.megabytes! <= OVERWRITTEN_MEGABYTES_MAX) {
      await write(site, "DEL", DELETED_SHARE);
      await overwriteUntilRewritten(site);
      disks.rewritten = megabytes(sample());
      await synchronizeFully(site);
      disks.synchronized = megabytes(sample());
    }
  } catch (reason) {
    failure = `FAILED: ${String(reason).split("\n")[0]}`;
  }
  clearInterval(sampler);
  const kills = site.boxes.reduce((sum, { memory }) => sum + memory.kills, 0);
  return [
    megabytes(usedBytes),
    megabytes(keyCount * VALUE_BYTES),
    String(Math.max(...site.boxes.map(({ memory }) => memory.peakMegabytes))),
    ...Object.values(disks),
    verdict(kills === 0, site.box(0).memory.cgroupVersion ? `${kills}` : `${kills} (no cgroup)`),
    failure,
  ];
}

export async function measureCapacity({ only, boxMegabytes }: Plan, programs: Programs) {
  for (const size of boxMegabytes) {
    const rows = [
      [
        "MB",
        "used_memory",
        "values",
        "peak memory",
        "disk: filled",
        "rewritten",
        "synchronized",
        "kills",
      ],
    ];
    for (const { name, args } of MODES.filter((mode) => only.test(mode.name))) {
      progress(`${name} on boxes of ${size} MB`);
      const create = ({ atoll }: Programs) =>
        TestSite.create({
          executable: atoll[0],
          args,
          isAsynchronous: !args.includes("--durable"),
          memory: [size, size, size],
          nodeTimeoutMs: "default",
          waitMs: WAIT_MS,
        });
      {
        await using site = await create(programs);
        rows.push([name, ...(await measure(site))]);
      }
      if (programs.release === undefined) continue;
      await besideRelease(programs, 1, async (each, note) => {
        await using site = await create(each);
        note(`${name}, ${size} MB: keys held`, (await fillUp(site)).keyCount, FLOORS.capacity);
      });
    }
    progress("");
    say(`\nThree boxes of ${size} MB, full of random values of ${VALUE_BYTES} bytes\n`);
    say(
      "Memory and disk are the highest of any box; the disk's peak is that up to the end of each phase\n",
    );
    say(table(rows));
  }
}
