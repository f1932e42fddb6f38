/** A few of the random schedules of `npm run simulate`. Faults planted into the cores must make them fail. */

import { expect, test } from "bun:test";
import { effort, orSoak } from "../support/run/effort.ts";
import { BrokenInvariant } from "./checks.ts";
import { formCluster, must } from "./layout.ts";
import { runSeed, runShardSeed } from "./random.ts";
import { scenario } from "./scenario.ts";
import { runSchedule, scheduleOptions } from "./schedule.ts";
import type { Sabotage } from "./sim-node.ts";
import { Simulation } from "./simulation.ts";

const seedCount = effort(10, orSoak(80, 2000));
const large = { nodes: 7, rounds: 2, events: 10 };

scenario(
  "random faults while operators move slots, replicas and roles",
  { runs: 6, ...scheduleOptions },
  (simulation) => runSchedule(simulation, large),
);

test("the first seeds of npm run simulate", () => {
  for (let seed = 1; seed <= seedCount; seed++) {
    const { simulation, error } = runSeed(seed);
    if (error === undefined) continue;
    console.error(`${simulation.transcript(120)}\nnpm run simulate -- --seed ${seed}`);
    throw error;
  }
}, 600_000);

test.each([
  ["the replica is late to find its restarted primary", 6674],
  ["a new primary loses power just after a replica has followed it", 49_660],
  ["a new primary restarts, and gets an old claim of the one that it replaced", 53_376],
  ["a new primary fails before the old one has synchronized with it", 59_035],
  ["a primary loses power just after it has got a slot without a new epoch", 68_142],
  ["a primary fails just after a replica's first synchronization", 80_434],
  ["a spare replica is about to migrate when its primary fails", 5889],
  ["a replica wins its election, and crashes before anybody hears of it", 41_760],
])("a seed that has found a bug: %s", (_, seed) => {
  expect(runSeed(seed, undefined, { appendOnly: false, clocksJump: false }).error).toBeUndefined();
});

test("the best replica wins if a new primary fails before any has synchronized with it", () => {
  expect(runShardSeed(14_494).error).toBeUndefined();
});

test("a replica does not take over with votes from before its primary has raised its epoch", () => {
  expect(runSeed(15_072).error).toBeUndefined();
});

/** CLUSTER FAILOVER to a replica that needs half a second for what it receives. */
function failOverToBusyReplica(simulation: Simulation): void {
  formCluster(simulation, ["A", "B", "C"]);
  const replica = simulation.node("D");
  replica.data.lagMs = 500;
  // After a multiple of the lag, the replica would be about to catch up anyway.
  simulation.run(2250);
  must(replica, { kind: "failover", mode: "normal" });
  simulation.until("D serves", 5000, () => replica.serves(100));
  simulation.healAndAgree();
}

scenario("CLUSTER FAILOVER to a busy replica loses nothing", { runs: 2 }, failOverToBusyReplica);

/** Returns the message of the first of a few runs that fails, or "" if none does. */
function firstFailure(sabotage: Sabotage, body: (simulation: Simulation) => void): string {
  for (let seed = 1; seed <= 5; seed++) {
    try {
      body(new Simulation({ ...scheduleOptions, seed, sabotage }));
    } catch (error) {
      if (error instanceof BrokenInvariant) return error.message;
      throw error;
    }
  }
  return "";
}

test("canary: a new primary that keeps the epoch of the old one is caught", () => {
  const epochs = new Map<string, number>();
  const state: Sabotage["state"] = ({ myself }) => {
    if (myself.isReplica) epochs.set(myself.id, myself.primary?.configEpoch ?? 0);
    else myself.configEpoch = epochs.get(myself.id) ?? myself.configEpoch;
  };
  const failure = firstFailure({ state }, (simulation) => runSchedule(simulation, large));
  expect(failure).toContain("epoch");
}, 120_000);

test("canary: an election that does not prefer the replica with the most data is caught", () => {
  const facts: Sabotage["facts"] = (real) => ({ ...real, offset: Math.min(real.offset, 1) });
  const failure = firstFailure({ facts }, (simulation) => {
    formCluster(simulation, ["A", "A"]);
    const primary = simulation.node("A");
    simulation.network.block(primary, simulation.node("D"));
    simulation.run(1500);
    primary.crash();
    simulation.until("a replica serves", 20_000, () =>
      simulation.nodes.some((node) => node.serves(100)),
    );
    simulation.healAndAgree();
  });
  expect(failure).toContain("had confirmed; E has not failed since");
}, 120_000);

test("canary: a manual failover that does not wait for all data is caught", () => {
  const facts: Sabotage["facts"] = (real) =>
    real.linkUp ? { ...real, offset: Number.MAX_SAFE_INTEGER } : real;
  expect(firstFailure({ facts }, failOverToBusyReplica)).toContain(
    "by CLUSTER FAILOVER without write",
  );
}, 120_000);

test("gossip tells the wall clock's time, whatever the steady clocks show", () => {
  let lastPongMs = 0;
  const effects: Sabotage["effects"] = (all) => {
    for (const effect of all) {
      if (effect.kind !== "send" || effect.message.body.type !== "ping") continue;
      for (const entry of effect.message.body.gossip)
        lastPongMs = Math.max(lastPongMs, entry.pongReceivedMs);
    }
    return all;
  };
  const simulation = new Simulation({ seed: 1, sabotage: { effects } });
  formCluster(simulation, []);
  expect(simulation.nowMs - lastPongMs).toBeWithin(0, 3000);
});
