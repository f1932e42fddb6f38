/** Clusters of one shard whose replicas vote: how they are made, and a random schedule for them. */
import { must } from "./layout.ts";
import { command } from "./operators.ts";
import { disturb } from "./schedule.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

export const asking = { directives: { asksForVotes: true } };

/** Returns a field of CLUSTER INFO. */
export function infoField({ core }: SimNode, name: string): string | undefined {
  return new RegExp(`^cluster_${name}:(\\w+)`, "m").exec(core.queries.info())?.[1];
}

/** Makes the shard as by hand: A gets all slots, and the others replicate it. Returns the nodes. */
export function formShard(simulation: Simulation, replicas: number): [SimNode, SimNode, SimNode] {
  const primary = simulation.add("A");
  must(primary, { kind: "addSlotsRange", bounds: ["0", "16383"] });
  for (let i = 0; i < replicas; i++) addReplica(simulation, primary);
  settle(simulation);
  return [...simulation.nodes] as [SimNode, SimNode, SimNode];
}

/** Adds an empty node that knows `member` and `known`. */
export function addNode(simulation: Simulation, member: SimNode, known = member): SimNode {
  const node = simulation.add(String.fromCharCode(65 + simulation.nodes.length));
  must(node, { kind: "meet", ip: "127.0.0.1", port: String(member.port), busPort: null });
  simulation.until(`${node.name} knows ${known.name}`, 30_000, () =>
    node.core.queries.config().nodes.some(({ id }) => id === known.id),
  );
  return node;
}

export function addReplica(simulation: Simulation, primary: SimNode, member = primary): SimNode {
  const node = addNode(simulation, member, primary);
  must(node, { kind: "replicate", nodeId: primary.id, dbEmpty: true });
  return node;
}

/** Repairs everything, and waits until the replicas have the data. */
export function settle(simulation: Simulation): void {
  simulation.healAndAgree();
  simulation.until("the replicas have the data", 30_000, () =>
    simulation.nodes.every(({ core, data }) => core.queries.isPrimary || data.linkUp),
  );
  simulation.run(500);
}

/** Restarts a node as another version. */
export function changeVersion(simulation: Simulation, node: SimNode, isOld: boolean): void {
  node.crash();
  node.isOld = isOld;
  node.start();
  settle(simulation);
}

export function awaitVoters(simulation: Simulation, count: number, nodes = simulation.nodes): void {
  simulation.until(`${count} nodes vote`, 10_000, () =>
    nodes.every((node) => !node.up || (infoField(node, "voters") ?? "1") === String(count)),
  );
}

/** Runs long enough for any election, and returns the names of the nodes that serve then. */
export function serversLater(simulation: Simulation): string[] {
  simulation.run(12_000);
  return servers(simulation).map(({ name }) => name);
}

function servers({ nodes }: Simulation): SimNode[] {
  return nodes.filter((node) => node.serves(100));
}

/** Waits until one of these nodes serves, and returns it. */
export function awaitServer(
  simulation: Simulation,
  limitMs: number,
  among = simulation.nodes,
): SimNode {
  const find = (): SimNode | undefined => among.find((node) => node.serves(100));
  simulation.until("a node serves", limitMs, () => find() !== undefined);
  return find() as SimNode;
}

/**
 * Random faults, while operators move the primary's role and change the voters. Partitions last long enough for the
 * simulation to notice two primaries. After each round a minority fails, and the shard must still serve.
 */
export function runShardSchedule(simulation: Simulation, replicas: number, rounds: number): void {
  const { prng, nodes } = simulation;
  formShard(simulation, replicas);
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < 8; i++) {
      if (prng.chance(0.6)) disturb(simulation);
      else operate(simulation);
      simulation.run(prng.below(prng.chance(0.5) ? 100 : 4000));
    }
    simulation.run(12_000);
    for (const node of nodes) {
      node.diskMs = 0;
      node.data.lagMs = 0;
    }
    simulation.repair();
    simulation.until("all are awake", 10_000, () => nodes.every((node) => !node.isAsleep));
    for (const node of nodes) node.configure({ asksForVotes: true });
    simulation.run(10_000);
    const primary = awaitServer(simulation, 30_000);
    for (const node of nodes) {
      if (node !== primary && node.core.queries.isPrimary) leaveOrJoin(simulation, node, primary);
    }
    settle(simulation);
    awaitVoters(simulation, nodes.length);
    simulation.run(5000);
    awaitServer(simulation, 10_000).crash();
    for (let lost = 1; lost < Math.floor((nodes.length - 1) / 2); lost++) prng.pick(nodes).crash();
    awaitServer(simulation, 6000);
    settle(simulation);
  }
}

/** A replica becomes an empty primary, or an empty primary a replica. */
function leaveOrJoin(simulation: Simulation, node: SimNode, primary: SimNode): void {
  if (node.core.queries.isPrimary) {
    command(simulation, node, { kind: "replicate", nodeId: primary.id, dbEmpty: true });
    return;
  }
  // It gives up the writes that it has confirmed. The checks allow that only to a node that has failed.
  node.crash();
  node.start();
  simulation.invariants.forget(node.id);
  command(simulation, node, { kind: "replicateNoOne" });
}

function operate(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const awake = nodes.filter((node) => node.up && !node.isAsleep);
  if (awake.length === 0) return;
  if (prng.chance(0.4)) {
    command(simulation, prng.pick(awake), { kind: "failover", mode: "normal" });
    return;
  }
  const [primary] = servers(simulation);
  const node = prng.pick(awake);
  if (primary !== undefined && node !== primary && prng.chance(0.5)) {
    leaveOrJoin(simulation, node, primary);
    return;
  }
  // The list shrinks to nothing, or grows again, one node at a time.
  const asksForVotes = prng.chance(0.4);
  simulation.note(`--- all that run ask for votes: ${asksForVotes}`);
  for (const node of awake) node.configure({ asksForVotes });
}
