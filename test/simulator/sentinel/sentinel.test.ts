/** A few of the schedules of `npm run simulate -- --sentinel`, planted bugs that they must find, and rare situations. */

import { expect, test } from "bun:test";
import { effort, firstOf, orSoak } from "../../support/run/effort.ts";
import { agreedPrimary, awaitOrder, expectQuiet, expectWrites } from "./checks.ts";
import { Elections } from "./elections.ts";
import { startInOrder } from "./layout.ts";
import { runSentinelSeed } from "./schedules.ts";
import type { Sabotage } from "./sentinel.ts";
import type { SimGroup } from "./server.ts";
import { World } from "./world.ts";

test("the first seeds", () => {
  for (let seed = 1; seed <= effort(5, orSoak(40, 1000)); seed++) {
    const { simulation, error } = runSentinelSeed(seed);
    if (error === undefined) continue;
    console.error(`${simulation.transcript(120)}\nnpm run simulate -- --sentinel --seed ${seed}`);
    throw error;
  }
}, 600_000);

test("a seed always has the same course", () => {
  const course = (): string => runSentinelSeed(12).simulation.transcript();
  expect(course()).toContain("FAULT");
  expect(course()).toBe(course());
});

const sabotages: [Sabotage, string][] = [
  ["savesNoVote", "has left before it was saved"],
  ["needsNoMajority", "has too few votes"],
  ["demotesNobody", "still not: one primary"],
  ["votesTwice", "has voted twice"],
];

test.each(firstOf(3, sabotages))("a planted bug is found: %s", (sabotage, broken) => {
  let found = "";
  for (let seed = 1; seed <= 300 && !found.includes(broken); seed++)
    found = String(runSentinelSeed(seed, sabotage).error);
  expect(found).toContain(broken);
});

test("a second leader in an epoch is found", () => {
  const elections = new Elections();
  elections.onElected("a", 1, "S1", 0);
  elections.onElected("b", 1, "S2", 0);
  expect(() => elections.onElected("a", 1, "S2", 0)).toThrow("two leaders in epoch 1 of a");
});

/** Three sentinels, and apart from them one primary with two replicas, all in order. */
function scenario(
  name: string,
  quorum: number,
  run: (world: World, group: SimGroup) => void,
): void {
  test(name, () => {
    const world = new World(1);
    world.periods = {};
    try {
      startInOrder(world, { sentinels: 3, names: ["a"], servers: 3, quorum, isApart: true });
      run(world, world.groups[0]!);
    } catch (error) {
      console.error(world.transcript(120));
      throw error;
    }
  });
}

scenario(
  "a sentinel whose file has another one at its own address has one vote",
  1,
  (world, group) => {
    const [alone, second, third] = world.sentinels;
    for (const process of [...world.sentinels, group.servers[0]!]) process.crash();
    alone!.file = alone!.file.map((line) =>
      line.map((word) => (word === second!.name ? alone!.name : word)),
    );
    alone!.start();
    world.run(5000);
    expect(world.elections.leaders.size).toBe(0);
    for (const other of [second, third]) other!.start();
    world.until("a new primary", 10_000, () => agreedPrimary(world, group) !== undefined);
  },
);

scenario(
  "a sentinel without a link to the primary takes 127.0.0.1 for itself",
  1,
  (world, group) => {
    const [sentinel] = world.sentinels;
    for (const process of world.processes) process.crash();
    sentinel!.start();
    sentinel!.hear(`127.0.0.1,26379,${"f".repeat(40)},0,a,${group.servers[0]!.name},6379,0`);
    expect(sentinel!.viewOf(group)!.peers).toHaveLength(2);
  },
);

scenario(
  "old news of a primary does not demote the replica that has taken over",
  2,
  (world, group) => {
    const [old, next] = group.servers;
    // The sentinels ask this replica for INFO shortly after the primary.
    world.run(world.sentinels[0]!.viewOf(group)!.primary.infoAskedMs + 10_500 - world.nowMs);
    next!.loadMs = 0;
    next!.crash();
    next!.start();
    world.run(9900);
    next!.follow(undefined);
    old!.follow(next!.own);
    awaitOrder(world);
    expect(agreedPrimary(world, group)?.label).toBe(next!.label);
  },
);

scenario("servers that have long been replicas of each other get a primary", 2, (world, group) => {
  const [primary, replica] = group.servers;
  for (const sentinel of world.sentinels) sentinel.crash();
  world.run(1000);
  primary!.stored = replica!.own;
  primary!.crash();
  primary!.start();
  world.run(60_000);
  world.repair();
  awaitOrder(world);
  expectWrites(world, group, group.written);
});

scenario("no failover for an empty primary whose replicas are empty already", 2, (world, group) => {
  const [primary] = group.servers;
  const [late, ...others] = world.sentinels;
  for (const other of others) other.crash();
  late!.pause(1500);
  primary!.persists = false;
  primary!.crash();
  primary!.start();
  for (const other of others) other.start();
  world.run(3000);
  expectQuiet(world);
  expect(late!.state!.currentEpoch).toBe(0);
});

scenario(
  "no failover for replicas that have got their keys from the empty primary",
  2,
  (world, group) => {
    const [primary, ...replicas] = group.servers;
    primary!.persists = false;
    for (const server of group.servers) server.crash();
    primary!.start();
    world.run(500);
    for (const replica of replicas) replica.persists = false;
    world.syncMs = 0;
    world.repair();
    world.run(15_000);
    expect(agreedPrimary(world, group)?.label).toBe(primary!.label);
  },
);

scenario("an operator may put an empty primary back into service", 2, (world, group) => {
  const [primary, ...replicas] = group.servers;
  world.onEvent = (_, channel) => {
    if (channel === "+try-failover") for (const replica of replicas) replica.crash();
  };
  world.syncMs = 5000;
  primary!.persists = false;
  primary!.crash();
  primary!.start();
  world.run(2000);
  expect(primary!.write(1)).toBe(false);
  primary!.follow(undefined);
  world.until("the primary is not down", 10_000, () =>
    world.sentinels.every((sentinel) => sentinel.viewOf(group)!.primary.downSinceMs === 0),
  );
});

scenario(
  "a leader whose disk fills up after its promotion finishes the failover",
  2,
  (world, group) => {
    world.onEvent = (leader, channel) => {
      if (channel !== "+failover-state-wait-promotion") return;
      leader.canSave = false;
      leader.hear(`10.0.0.9,26379,${"f".repeat(40)},0,a,${group.servers[0]!.name},6379,0`);
    };
    group.servers[0]!.crash();
    world.until("a new primary", 5000, () => agreedPrimary(world, group) !== undefined);
    expect(world.elections.leaders.size).toBe(1);
  },
);

scenario(
  "sentinels that monitor a replica of a replica keep it in the group",
  2,
  (world, group) => {
    const [first, second, third] = group.servers;
    third!.follow(undefined);
    second!.follow(third!.own);
    first!.follow(second!.own);
    awaitOrder(world);
    expect(agreedPrimary(world, group)?.label).toBe(third!.label);
  },
);
