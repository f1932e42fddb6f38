/**
 * Generates one fault schedule per seed. Half consist of random faults; the others follow a scripted scenario and make
 * additional checks.
 */
import type { SeedResult } from "../random.ts";
import { agreedPrimary, awaitOrder, expectQuiet, expectWrites } from "./checks.ts";
import { must } from "./elections.ts";
import { causeFault, crashAt, restart, steps } from "./faults.ts";
import { knownLines, startInOrder, startSentinels, startServers } from "./layout.ts";
import { ipOf, loopback } from "./process.ts";
import type { Sabotage } from "./sentinel.ts";
import type { SimGroup } from "./server.ts";
import { World } from "./world.ts";

function heal(world: World): void {
  world.repair();
  awaitOrder(world);
  expectQuiet(world);
}

/** With the default periods, nothing may depend on a timeout. */
function useDefaults(world: World): void {
  world.periods = {};
  world.failoverTimeoutMs = 180_000;
}

function randomFaults(world: World): void {
  const { prng } = world;
  startInOrder(world);
  const persists = prng.chance(0.7);
  for (const server of world.servers) server.persists = persists;
  for (let left = 2 + prng.below(7); left > 0; left--) {
    causeFault(world);
    world.run(prng.below(prng.pick([100, 2000, 5000])));
  }
  heal(world);
  if (persists) for (const group of world.groups) expectWrites(world, group, [0]);
}

/** The primaries of all groups crash, and stay away until they are replaced. */
function losePrimaries(world: World, moreMs: number): void {
  for (const group of world.groups) agreedPrimary(world, group)!.crash();
  const canElect = ({ quorum }: SimGroup): boolean =>
    world.sentinels.filter(({ up }) => up).length >= quorum;
  const downAfterMs = Math.max(...world.groups.map((group) => group.downAfterMs));
  world.until("new primaries", downAfterMs + moreMs, () =>
    world.groups.every((group) => !canElect(group) || agreedPrimary(world, group) !== undefined),
  );
}

function plainFailover(world: World): void {
  useDefaults(world);
  startInOrder(world);
  world.network.delayMaxMs = world.prng.pick([2, 20, 200]);
  losePrimaries(world, 4000 + 20 * world.network.delayMaxMs);
  heal(world);
  must(world.elections.leaders.size === world.groups.length, "more than one failover of a group");
}

function leaderDies(world: World): void {
  startInOrder(world);
  crashAt(world, world.prng.pick(steps), world.prng.pick([100, 60_000]));
  losePrimaries(world, 5 * world.failoverTimeoutMs);
  heal(world);
}

/** Each sentinel monitors the server on its own machine. */
function ownMachine(world: World, isLocal: boolean): void {
  useDefaults(world);
  const machines = world.prng.pick([3, 3, 4]);
  startServers(world, { sentinels: machines, servers: machines, isApart: false });
  startSentinels(world, ({ port }, { machineNumber }) => ({
    host: isLocal ? loopback : ipOf(machineNumber),
    port,
  }));
  heal(world);
  for (const { machineNumber, warnings, state } of world.sentinels) {
    must(state!.currentEpoch === 0, "an election without a fault");
    const isNamed = warnings.some((line) => line.includes("not each sentinel's local server"));
    must(
      isNamed === (isLocal || machineNumber !== 1),
      "the log must name the mistake where it was made",
    );
  }
  losePrimaries(world, 4000);
}

/** Two failovers have had the same epoch. Each sentinel names one of the two, or the primary before them. */
function equalEpochs(world: World): void {
  const { prng } = world;
  startServers(world);
  for (const { servers } of world.groups) {
    const [first, second, ...others] = servers;
    second!.follow(undefined);
    if (others.length > 0 && prng.chance(0.5)) others.shift()!.follow(undefined);
    if (prng.chance(0.5)) first!.follow(second!.own);
    for (const other of others) other.follow(prng.pick([first!, second!]).own);
  }
  const choices = world.sentinels.map(() => prng.below(3));
  const named = ({ servers }: SimGroup, machine: number) =>
    servers[choices[machine - 1]! % servers.length]!;
  startSentinels(
    world,
    (group, { machineNumber }) => named(group, machineNumber).own,
    (group, sentinel) => [
      ["config-epoch", 3],
      ...knownLines(world, group, sentinel, named(group, sentinel.machineNumber)),
    ],
  );
  heal(world);
  for (const group of world.groups) expectWrites(world, group, [0]);
}

/** The primary becomes a replica of its replica: by a command, or by its file at a restart. */
function noPrimary(world: World): void {
  const { prng } = world;
  startInOrder(world);
  for (const { servers } of world.groups) {
    const primary = servers[0]!;
    primary.stored = prng.pick(servers.slice(1)).own;
    if (prng.chance(0.5)) primary.follow(primary.stored);
    else primary.crash();
  }
  if (prng.chance(0.3)) for (const process of world.processes) process.crash();
  heal(world);
  for (const group of world.groups) expectWrites(world, group, [0]);
}

function emptyRestart(world: World): void {
  useDefaults(world);
  startInOrder(world);
  // `repl-diskless-sync-delay` is 5 s by default.
  world.syncMs = world.prng.pick([1000, 5000]);
  world.run(world.prng.below(3000));
  const group = world.prng.pick(world.groups);
  const [primary, ...replicas] = group.servers;
  const held = replicas.map(({ writes }) => [...writes]).sort((a, b) => a.length - b.length)[0]!;
  primary!.persists = false;
  primary!.crash();
  if (world.prng.chance(0.3)) world.sentinels.find(({ name }) => name === primary!.name)?.crash();
  world.run(world.prng.below(world.prng.pick([100, 2500])));
  heal(world);
  expectWrites(world, group, held);
}

function coordinated(world: World): void {
  useDefaults(world);
  startInOrder(world);
  const group = world.prng.pick(world.groups);
  for (let left = 1 + world.prng.below(2); left > 0; left--) {
    const old = agreedPrimary(world, group)!;
    world.run(200 + world.prng.below(1000));
    must(world.prng.pick(world.sentinels).failOver(group, true), "the failover is refused");
    world.until("another primary", 3000, () => (agreedPrimary(world, group) ?? old) !== old);
    awaitOrder(world);
  }
  expectQuiet(world);
  expectWrites(world, group, group.written);
}

function coordinatorDies(world: World): void {
  const { prng } = world;
  world.periods = {};
  startInOrder(world);
  world.run(prng.below(10_000));
  const group = prng.pick(world.groups);
  crashAt(world, prng.pick(steps.slice(1)), prng.pick([100, 15_000]));
  prng.pick(world.sentinels).failOver(group, true);
  world.run(15_000);
  heal(world);
  expectWrites(world, group, group.written);
}

/** A sentinel that has stood still must not take the silence for a failure (TILT). */
function onlySentinelsSuffer(world: World): void {
  const { prng, sentinels } = world;
  startInOrder(world);
  for (let left = 2 + prng.below(5); left > 0; left--) {
    const sentinel = prng.pick(sentinels);
    const kind = prng.below(3);
    if (kind === 0) restart(world, sentinel);
    else if (kind === 1) sentinel.aheadMs += 2100 + prng.below(100_000);
    else if (sentinel.isAwake) sentinel.pause(2100 + prng.below(4000));
    world.run(prng.below(2000));
  }
  heal(world);
  must(world.changes === 0, "a failover without a fault of a server");
}

const stories: readonly ((world: World) => void)[] = [
  plainFailover,
  leaderDies,
  (world) => ownMachine(world, false),
  (world) => ownMachine(world, true),
  equalEpochs,
  noPrimary,
  emptyRestart,
  coordinated,
  coordinatorDies,
  onlySentinelsSuffer,
];

export function runSentinelSeed(seed: number, sabotage?: Sabotage): SeedResult {
  const world = new World(seed, sabotage);
  const startMs = world.nowMs;
  let error: unknown;
  try {
    (stories[seed % (2 * stories.length)] ?? randomFaults)(world);
  } catch (thrown) {
    error = thrown;
  }
  return { simulation: world, simulatedMs: world.nowMs - startMs, error };
}
