/** A group loses its primary round after round. Each time the sentinels must replace it, and take it back as a replica. */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { TestNetwork } from "../../support/faults/network.ts";
import { randomMoment } from "../../support/run/time.ts";
import { type DataServer, type GroupOptions, TestGroup } from "../../support/sentinel/processes.ts";
import type { Member, NodeKind } from "../../support/servers/member.ts";

/** The last two need a `TestNetwork`. In a `minority`, one sentinel stays with the primary. */
export type Fault = "kill" | "stop" | "partition" | "minority";

export interface Rounds extends GroupOptions {
  readonly faults: readonly Fault[];
  readonly seed: number;
}

/** Returns how many elections the sentinels of each kind have won. */
export async function runRounds(rounds: Rounds): Promise<Record<NodeKind, number>> {
  const { servers, sentinels, faults } = rounds;
  const random = new Prng(rounds.seed);
  const isCut = faults.includes("partition") || faults.includes("minority");
  const network = isCut ? TestNetwork.create(servers.length + sentinels.length) : undefined;
  try {
    return await TestGroup.run({ ...rounds, places: network?.places }, async (group) => {
      for (const [round, fault] of faults.entries()) {
        await group.store(`round:${round}`);
        await randomMoment(random, 200);
        const old = await group.untilSettled();
        const away = fault === "minority" ? [old, random.pick(group.sentinels)] : [old];
        if (fault === "kill") await old.kill();
        else if (fault === "stop") old.pause();
        else await cutOff(network as TestNetwork, group, old, away);
        await group.untilSettled(away);
        if (fault === "kill") await old.start();
        else if (fault === "stop") old.resume();
        else network?.heal();
        await group.untilSettled();
        const keys = Array.from({ length: round + 1 }, (_, each) => `round:${each}`);
        for (const server of group.servers) await expectKeys(group, server, keys);
      }
      expectFairElections(group);
      const won = { atoll: 0, redis: 0, redis8: 0, valkey9: 0 };
      for (const each of group.sentinels) won[each.kind] += each.events("+elected-leader").length;
      return won;
    });
  } finally {
    network?.close();
  }
}

async function cutOff(
  network: TestNetwork,
  { members }: TestGroup,
  primary: DataServer,
  away: readonly Member[],
): Promise<void> {
  const inside = away.map((member) => members.indexOf(member));
  const outside = [...members.keys()].filter((index) => !inside.includes(index));
  for (const index of inside) network.cut(index, ...outside);
  for (const index of outside) network.cut(index, ...inside);
  // It must give up this write when it returns.
  await primary.call("SET", "lost", "1").catch(String);
}

/** A second sentinel may correct the same server, and close the connection. */
async function expectKeys(group: TestGroup, server: DataServer, keys: string[]): Promise<void> {
  let found: unknown;
  while (!Array.isArray(found)) {
    found = await server.call("KEYS", "*").catch(String);
    if (!Array.isArray(found)) await group.untilSettled();
  }
  expect(found.sort(), `the keys of ${server}`).toEqual(keys.sort());
}

/** By the logs: no sentinel has voted twice in an epoch, and no epoch has had two leaders. */
export function expectFairElections({ sentinels }: TestGroup): void {
  const led: string[] = [];
  for (const sentinel of sentinels) {
    const voted: string[] = [];
    let candidacy = "";
    const events = / (\+vote-for-leader \S+ (\d+)|\+try-failover|\+elected-leader)/g;
    for (const [, event, epoch] of sentinel.history.matchAll(events)) {
      if (event === "+try-failover") candidacy = "";
      else if (epoch === undefined) led.push(candidacy);
      else {
        voted.push(epoch);
        candidacy ||= epoch;
      }
    }
    expect(voted, `the epochs in which ${sentinel} has voted`).toEqual([...new Set(voted)]);
  }
  expect(led, "the epochs of the leaders").toEqual([...new Set(led)]);
  expect(led).not.toBeEmpty();
}
