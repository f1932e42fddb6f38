/** The durable mode with the real cores of cluster and replication, and the real append-only file, in simulated time. */

import { must } from "../layout.ts";
import { addReplica } from "../one-shard.ts";
import { command } from "../operators.ts";
import { attempt, type SeedResult } from "../random.ts";
import { disturb, scheduleOptions } from "../schedule.ts";
import { firstPort, type Sabotage, type SimNode } from "../sim-node.ts";
import { Simulation } from "../simulation.ts";

export const durableOptions = {
  ...scheduleOptions,
  appendOnly: true,
  losesUnsynced: true,
  directives: { isDurable: true },
};

export function runDurableSeed(seed: number, sabotage: Sabotage = {}): SeedResult {
  const isQuick = seed % 31 !== 0;
  const readsFresh = [0, 4].includes(seed % 5);
  const simulation = new Simulation({ ...durableOptions, seed, isQuick, sabotage, readsFresh });
  return attempt(simulation, () => runSchedule(simulation));
}

export function formDurable(simulation: Simulation, count = 3): [SimNode, SimNode, SimNode] {
  const primary = simulation.add("A");
  must(primary, { kind: "addSlotsRange", bounds: ["0", "16383"] });
  for (let i = 1; i < count; i++) addReplica(simulation, primary);
  awaitWhole(simulation);
  return [...simulation.nodes] as [SimNode, SimNode, SimNode];
}

/** Waits until a write from now on is confirmed, and returns the node that has done so. */
export function awaitConfirmed(simulation: Simulation, limitMs: number): SimNode {
  const { nowMs, writes } = simulation;
  simulation.until("a write is confirmed", limitMs, () => (writes.lastSeen?.atMs ?? 0) > nowMs);
  return simulation.node(writes.lastSeen!.writer);
}

/** Makes the empty nodes replicas, as a keeper would, until all are members with the data. */
export function awaitWhole(simulation: Simulation): SimNode {
  const { nodes } = simulation;
  simulation.until("all are members", 60_000, () => {
    const primary = nodes.find((node) => node.serves(100));
    if (primary === undefined) {
      // A spare copy may leave at the moment in which it becomes a member. Beside a lost disk, writes wait for its return.
      const owner = nodes.find((node) => node.up && node.owns(100));
      const members = owner?.core.durable?.core.memberIds ?? [];
      for (const node of nodes) if (members.includes(node.id)) join(node, owner!);
      return false;
    }
    for (const node of nodes) join(node, primary);
    const { core } = primary.core.durable!;
    return core.memberIds.length === nodes.length && core.holders(0).length === nodes.length;
  });
  return awaitConfirmed(simulation, 30_000);
}

export function join(node: SimNode, primary: SimNode): void {
  const { queries } = node.core;
  if (!node.up || node.isAsleep || !queries.isPrimary || node.owns(100)) return;
  if (queries.node(primary.id) === null || primary.core.queries.node(node.id) === null)
    node.admin({ kind: "meet", ip: "127.0.0.1", port: String(primary.port), busPort: null });
  else node.admin({ kind: "replicate", nodeId: primary.id, dbEmpty: true });
}

export function runSchedule(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  formDurable(simulation, prng.pick([3, 3, 4]));
  const lossAt = prng.below(12);
  for (let step = 0; step < 8; step++) {
    if (step === lossAt) loseDisk(simulation);
    else if (prng.chance(0.6)) disturb(simulation);
    else operate(simulation);
    simulation.run(prng.below(prng.chance(0.5) ? 200 : 4000));
  }
  for (const node of nodes) node.diskMs = node.data.lagMs = 0;
  simulation.repair();
  simulation.until("all are awake", 20_000, () => nodes.every((node) => !node.isAsleep));
  // As in Redis, nodes whose addresses have changed at once must be introduced.
  const moved = nodes.filter(({ port }) => port >= firstPort + nodes.length);
  for (const { port } of moved.length > 1 ? moved : [])
    for (const node of nodes)
      node.admin({ kind: "meet", ip: "127.0.0.1", port: String(port), busPort: null });
  awaitWhole(simulation);
}

function loseDisk(simulation: Simulation): void {
  const node = simulation.prng.pick(simulation.nodes);
  const isWhole = simulation.prng.chance(0.5);
  simulation.note(`--- ${node.name} loses its ${isWhole ? "disk" : "data files"}`);
  node.crash();
  if (isWhole) node.wipe();
  else node.loseData();
  node.start();
}

function operate(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const node = prng.pick(nodes);
  const primary = nodes.find((each) => each.serves(100));
  const kind = prng.pick(["power", "normal", "force", "takeover", "leave", "join"] as const);
  if (kind === "power") {
    simulation.note("--- all lose power");
    for (const each of nodes) each.crash();
    for (const each of nodes) if (prng.chance(0.8)) each.start();
  } else if (kind === "join") for (const each of primary ? nodes : []) join(each, primary!);
  else if (kind === "leave") {
    for (let tries = 0; tries < 2; tries++) {
      simulation.invariants.forget(node.id);
      // A node that loads refuses this command.
      if (!node.isAsleep && !node.data.facts.loading)
        command(simulation, node, { kind: "replicateNoOne" });
      simulation.run(300);
    }
  } else if (!node.isAsleep) command(simulation, node, { kind: "failover", mode: kind });
}
