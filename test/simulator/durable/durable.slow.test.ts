import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { clauseOf } from "../../../src/health/cause.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { must } from "../layout.ts";
import { addReplica } from "../one-shard.ts";
import { knownSeedsFirst, scenario, seeds } from "../scenario.ts";
import type { SimNode } from "../sim-node.ts";
import type { Simulation } from "../simulation.ts";
import {
  awaitConfirmed,
  awaitWhole,
  durableOptions,
  formDurable,
  runDurableSeed,
} from "./schedules.ts";
import { runTermsSeed, shortcuts } from "./terms.ts";

const options = { ...durableOptions, runs: 4 };

function expectNoneConfirmed(simulation: Simulation): void {
  simulation.run(500);
  const { lastSeen } = simulation.writes;
  simulation.run(20_000);
  expect(simulation.writes.lastSeen?.id).toBe(lastSeen?.id);
}

/** The primary confirms writes that this replica lacks. */
function leaveBehind(simulation: Simulation, replica: SimNode): void {
  simulation.network.isolate([replica]);
  simulation.run(1000);
}

/** The first seeds with which the shortcuts lose a write. */
const losingSeeds = [1, 3, 4, 55, 148, 164, 381, 2162];
/** In these a replica continues from its files, a log is cut back, and a deposed leader gets a read. */
const rareSeeds = [9, 53, 365];

test("no order of terms loses a write, or shows one that is lost", () => {
  const tried = [...losingSeeds, ...seeds(effort(100, orSoak(200, 2000)))];
  expect(tried.filter((seed) => runTermsSeed(seed).error)).toEqual([]);
});

test.each(Object.keys(shortcuts))("a shortcut loses a write: %s", (name) => {
  const loses = (seed: number) => /is lost/.test(String(runTermsSeed(seed, shortcuts[name]).error));
  expect(knownSeedsFirst(losingSeeds, 5000).some(loses)).toBe(true);
});

test("random faults lose no write, and the shard recovers", () => {
  // In the first, a replica that is behind asks for votes just before the best one, round after round.
  expect(
    [12_198, 2182, 64_948, ...rareSeeds, ...seeds(effort(5, orSoak(8, 100)))].filter(
      (seed) => runDurableSeed(seed).error,
    ),
  ).toEqual([]);
});

test("random faults make replicas continue from files, and cut off their ends", () => {
  const some = (kind) =>
    knownSeedsFirst(rareSeeds, 100).some(
      (seed) => runDurableSeed(seed).simulation.catchUps[kind] > 0,
    );
  expect([some("fromFile"), some("rewinds")]).toEqual([true, true]);
});

test("a replica that continues from a log which has diverged is caught", () => {
  const errorOf = (seed) => String(runDurableSeed(seed, { ignoresDivergence: true }).error);
  expect(seeds(300).some((seed) => /executes write \d+ .* not after/.test(errorOf(seed)))).toBe(
    true,
  );
});

test("a leader that answers reads without a round trip is caught", () => {
  const errorOf = (seed) => String(runDurableSeed(5 * seed, { skipsReadBarrier: true }).error);
  // Five times 73 is the last of `rareSeeds`.
  expect(knownSeedsFirst([73], 300).some((seed) => /a stale read/.test(errorOf(seed)))).toBe(true);
});

test("the best replica is elected although it has missed its primary's last config epoch", () => {
  expect([20_821, 25_778, 38_361].filter((seed) => runDurableSeed(seed).error)).toEqual([]);
});

scenario(
  "writes go on within the node timeout and 3 s of the primary's death",
  options,
  (simulation) => {
    const [a] = formDurable(simulation);
    a.crash();
    expect(awaitConfirmed(simulation, 5000)).not.toBe(a);
  },
);

scenario("a slow disk of the primary slows no write", options, (simulation) => {
  const [a] = formDurable(simulation);
  a.diskMs = 5000;
  for (let i = 0; i < 20; i++) expect(awaitConfirmed(simulation, 400)).toBe(a);
});

scenario("a replica that may not take over elects none with less data", options, (simulation) => {
  const [a, b, c] = formDurable(simulation);
  b.configure({ replicaNoFailover: true });
  leaveBehind(simulation, c);
  a.crash();
  simulation.network.heal();
  must(c, { kind: "failover", mode: "force" });
  expectNoneConfirmed(simulation);
  expect(clauseOf(c.core.queries.durableTrouble)).toContain(`${b.port} has the last writes`);
  must(b, { kind: "failover", mode: "force" });
  expect(awaitConfirmed(simulation, 10_000)).toBe(b);
});

scenario(
  "after TAKEOVER by a replica that is behind, the other one serves",
  options,
  (simulation) => {
    const [a, b, c] = formDurable(simulation);
    leaveBehind(simulation, c);
    a.crash();
    simulation.network.heal();
    must(c, { kind: "failover", mode: "takeover" });
    expect(awaitConfirmed(simulation, 15_000)).toBe(b);
  },
);

scenario(
  "two nodes serve after a power failure that the primary does not survive",
  options,
  (simulation) => {
    const [, b, c] = formDurable(simulation);
    leaveBehind(simulation, c);
    for (const node of simulation.nodes) node.crash();
    simulation.network.heal();
    simulation.run(100_000);
    for (const node of [b, c]) node.start();
    expect(awaitConfirmed(simulation, 15_000)).toBe(b);
  },
);

scenario(
  "a node that has lost its files supports none until it has the data",
  options,
  (simulation) => {
    const [a, b, c] = formDurable(simulation);
    leaveBehind(simulation, c);
    a.crash();
    b.crash();
    b.loseData();
    b.start();
    simulation.network.heal();
    expectNoneConfirmed(simulation);
    a.start();
    expect(awaitWhole(simulation)).toBe(a);
  },
);

scenario(
  "replicas keep a failed primary that has won a new term",
  { ...options, runs: 2, directives: { ...options.directives, nodeTimeoutMs: 8000 } },
  (simulation) => {
    const [a, b, c] = formDurable(simulation);
    leaveBehind(simulation, c);
    a.crash();
    b.crash();
    simulation.network.heal();
    // Neither replica can be elected until the primary has sent it the data.
    b.loseData();
    b.start();
    simulation.until("the primary has failed", 30_000, () => b.core.queries.node(a.id)!.isFailed);
    a.start();
    expect(awaitWhole(simulation)).toBe(a);
    simulation.run(3000);
    expect(awaitConfirmed(simulation, 400)).toBe(a);
  },
);

for (const survivor of [0, 1]) {
  scenario(
    `with only copy ${survivor} left, the shard waits for LOSE-DATA`,
    options,
    (simulation) => {
      const nodes = formDurable(simulation);
      const left = nodes[survivor]!;
      expect(left.admin({ kind: "acceptLoss" }).text).toContain("LOSE-DATA is not needed");
      for (const node of nodes) if (node !== left) node.crash();
      expectNoneConfirmed(simulation);
      expect(clauseOf(left.core.queries.durableTrouble)).toMatch(
        /^1 of 3 nodes .* LOSE-DATA on 127/,
      );
      must(left, { kind: "acceptLoss" });
      addReplica(simulation, left);
      expectNoneConfirmed(simulation);
      simulation.writes.seen.clear();
      addReplica(simulation, left);
      expect(awaitConfirmed(simulation, 15_000)).toBe(left);
    },
  );
}

scenario("a member is emptied only when three others remain", options, (simulation) => {
  const [a, b] = formDurable(simulation);
  const leave = () => b.admin({ kind: "replicateNoOne" }).text;
  leave();
  simulation.run(3000);
  expect(leave()).toStartWith("TRYAGAIN");
  const d = addReplica(simulation, a);
  simulation.until("B leaves", 10_000, () => leave() === "OK");
  expect(a.core.durable?.core.memberIds).toContain(d.id);
  expect(a.core.durable?.core.memberIds).not.toContain(b.id);
});

scenario(
  "a replica takes over when the primary dies as the first term begins",
  options,
  (simulation) => {
    const a = simulation.add("A");
    must(a, { kind: "addSlotsRange", bounds: ["0", "16383"] });
    const b = addReplica(simulation, a);
    simulation.run(5000);
    const c = addReplica(simulation, a);
    while ([b, c].some(({ core }) => core.durable?.core.memberIds.length === 0)) simulation.step();
    a.crash();
    // Nothing is written yet, so the two are equal.
    expect(awaitConfirmed(simulation, 15_000).name).toBeOneOf([b.name, c.name]);
  },
);

scenario("LOSE-DATA is refused where it would replace a better copy", options, (simulation) => {
  const [a, b, c] = formDurable(simulation);
  for (const node of [a, b, c]) node.crash();
  for (const node of [a, b]) node.loseData();
  for (const node of [a, b, c]) node.start();
  simulation.run(10_000);
  expect(a.admin({ kind: "acceptLoss" }).text).toContain(`${c.port} has a better copy`);
  must(c, { kind: "acceptLoss" });
});

scenario("LOSE-DATA loses nothing if another copy returns in time", options, (simulation) => {
  const [a, b, c] = formDurable(simulation);
  leaveBehind(simulation, c);
  for (const node of [a, b]) node.crash();
  simulation.network.heal();
  simulation.run(5000);
  must(c, { kind: "acceptLoss" });
  b.start();
  expect(awaitConfirmed(simulation, 20_000)).toBe(b);
});

scenario("a primary that returns without the mode never serves", options, (simulation) => {
  const [a] = formDurable(simulation);
  a.crash();
  const text = latin1Text(a.disk!()).replace(/ durable \S+/, "");
  a.disk = () => latin1(text);
  a.options = { ...a.options, isDurable: false };
  a.start();
  for (let poll = 0; poll < 200; poll++) {
    simulation.run(50);
    expect(a.serves(100)).toBe(false);
  }
  expect(awaitConfirmed(simulation, 1000)).not.toBe(a);
});

scenario(
  "a large write may take longer than the node timeout",
  { ...options, runs: 1 },
  (simulation) => {
    const [a, b, c] = formDurable(simulation);
    for (const { data } of [b, c]) data.lagMs = 3000;
    a.data.fill(3_000_000);
    simulation.run(2900);
    expect(a.core.durable?.service).toBe("waiting");
    for (const { data } of [b, c]) data.lagMs = 0;
    expect(awaitConfirmed(simulation, 20_000)).toBe(a);
  },
);

scenario("a late pong from before the switch fails no primary", options, (simulation) => {
  const [a, b] = formDurable(simulation);
  const primary = b.core["context"].state.find(a.id)!;
  const late = a.core["context"].message({ type: "pong", gossip: [], extensions: {} });
  b.handle({ kind: "messages", linkId: primary.link!.id, messages: [late] });
  expect([primary.isFailed, b.core.durable!.core.peers.has(a.id)]).toEqual([false, true]);
});

scenario("LOSE-DATA is refused before there are members", options, (simulation) => {
  const a = simulation.add("A");
  must(a, { kind: "addSlotsRange", bounds: ["0", "16383"] });
  for (const node of [a, addReplica(simulation, a)])
    expect(node.admin({ kind: "acceptLoss" }).text).toContain("only to a shard with durable");
});

scenario("a node whose data is only in its files is not forced to lead", options, (simulation) => {
  const [a, b, c] = formDurable(simulation);
  for (const node of [a, b]) node.crash();
  simulation.run(10_000);
  for (const command of [{ kind: "acceptLoss" }, { kind: "failover", mode: "takeover" }] as const) {
    c.core.durable!.core.hasData = false;
    expect(c.admin(command).text).toContain("Restart it to load them");
  }
});
