/**
 * A random schedule with several changes and faults in one shard within two node timeouts. So the votes, epochs and
 * synchronizations of one change of primary still exist at the next change. After each burst, the cluster recovers.
 */
import { watchedSlots } from "./dataset.ts";
import { formCluster } from "./layout.ts";
import { command, failover, sourceOf } from "./operators.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

const strikesMax = 4;
const pauseRandomMs = 1500;
/** Longest time that the new primary serves before the lost nodes return. */
const quietRandomMs = 20_000;

/** Raises the epoch of a primary that at most one other node can hear. */
function raiseUnheard(simulation: Simulation, owner: SimNode): void {
  const { prng, network, nodes } = simulation;
  // A forced failover promotes a replica even if its data is not complete, so only a synchronized one is used.
  const candidates = nodes.filter((node) => sourceOf(simulation, node) !== undefined);
  const other = candidates.length > 0 && prng.chance(0.5) ? prng.pick(candidates) : undefined;
  network.isolate(other === undefined ? [owner] : [owner, other]);
  // The other node's election raises the epoch too.
  if (other !== undefined) command(simulation, other, { kind: "failover", mode: "force" });
  simulation.run(prng.below(300));
  command(simulation, owner, { kind: "bumpEpoch" });
}

/** Moves a replica of another shard to this one. It keeps its old data and offset until it has synchronized. */
function join(simulation: Simulation, owner: SimNode): void {
  const { prng, nodes } = simulation;
  const strangers = nodes.filter(
    (node) => node.up && !node.core.queries.isPrimary && sourceOf(simulation, node) !== owner,
  );
  if (strangers.length === 0) return;
  command(simulation, prng.pick(strangers), {
    kind: "replicate",
    nodeId: owner.id,
    dbEmpty: false,
  });
}

/**
 * A primary that is cut off cannot know of an election. If the winner fails before anybody has heard of its victory, it
 * takes the slots when it returns, as in Redis. So such a winner gets the time to announce itself.
 */
function crash(simulation: Simulation, node: SimNode | undefined, slot: number): void {
  if (node === undefined) return;
  const others = simulation.nodes.filter((other) => other.up && other !== node);
  const hasDeafRival = others.some(
    (other) =>
      other.owns(slot) &&
      !simulation.network.connected(other, node) &&
      other.core["context"].candidate?.node.id !== node.id,
  );
  const isHeard = others.some(({ core }) => core.queries.ownerOf(slot) === node.id);
  if (node.owns(slot) && hasDeafRival && !isHeard) simulation.run(50);
  node.crash();
}

/** Applies one random change or fault to the shard that serves this slot. */
function strike(simulation: Simulation, slot: number): void {
  const { prng, nodes } = simulation;
  const owner = nodes.find((node) => node.serves(slot));
  if (owner === undefined) return;
  const replicas = nodes.filter((node) => sourceOf(simulation, node) === owner);
  switch (prng.below(6)) {
    case 0:
    case 1:
    case 2:
      if (replicas.length > 0) failover(simulation, prng.pick(replicas));
      if (prng.chance(0.5)) return;
      // The old primary takes its slots back.
      simulation.run(prng.below(800));
      if (!owner.core.queries.isPrimary) failover(simulation, owner);
      return;
    case 3:
      raiseUnheard(simulation, owner);
      return;
    case 4:
      join(simulation, owner);
      return;
    default:
      crash(simulation, prng.pick(nodes), slot);
      for (const node of nodes) if (!node.up && prng.chance(0.5)) node.start();
  }
}

/** Replicas that lost their primary for about five seconds are not elected. */
export const burstOptions = { directives: { replicaValidityFactor: 1 } };

export function runBursts(simulation: Simulation, rounds = 8): void {
  formCluster(simulation, ["A", "B", "C"]);
  const { prng, network, nodes } = simulation;
  for (let round = 0; round < rounds; round++) {
    const slot = prng.pick(watchedSlots);
    for (let i = 1 + prng.below(strikesMax); i > 0; i--) {
      strike(simulation, slot);
      simulation.run(prng.below(pauseRandomMs));
    }
    // Each burst ends with the loss of the primary.
    const owner = nodes.find((node) => node.serves(slot));
    crash(simulation, owner, slot);
    network.heal();
    simulation.run(prng.below(quietRandomMs));
    simulation.healAndAgree();
  }
}
