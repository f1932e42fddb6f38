/** Creates standard clusters: primaries A, B and C with a third of the slots each, and replicas. */
import { latin1 } from "../../src/base/bytes/bytes.ts";
import { firstPort, type SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

const ranges = ["0-5460", "5461-10922", "10923-16383"];

/**
 * Starts a complete cluster from files, as after a power failure of all machines. `replicaOf` has, for each replica
 * (named D, E, F, ...), the name of its primary.
 */
export function formCluster(simulation: Simulation, replicaOf: readonly string[]): void {
  const names = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"].slice(0, 3 + replicaOf.length);
  const ids = names.map(() => simulation.prng.hex(40));
  const lines = names.map((_, i) => {
    const place = `127.0.0.1:${firstPort + i}@${firstPort + i + 10_000}`;
    const primary = replicaOf[i - 3];
    const role = primary === undefined ? "master" : "slave";
    const primaryId = primary === undefined ? "-" : ids[names.indexOf(primary)];
    return `${ids[i]} ${place} ${role} ${primaryId} 0 1 ${i + 1} connected ${ranges[i] ?? ""}`;
  });
  for (const [i, name] of names.entries()) {
    const own = lines.map((line, other) =>
      other === i ? line.replace(/ (master|slave) /, " myself,$1 ") : line,
    );
    const vars = `vars currentEpoch ${names.length} lastVoteEpoch 0`;
    simulation.add(name, {}, latin1([...own, vars, ""].join("\n")));
  }
  const replicas = simulation.nodes.slice(3);
  simulation.until("the cluster is ready", 20_000, () => {
    return replicas.every(({ data }) => data.linkUp) && simulation.agreed();
  });
  // Each slot gets its first writes.
  simulation.run(500);
}

/**
 * Does what an operator does after machines have come back without their files: forgets their old IDs and introduces
 * the new ones.
 */
export function introduceStrangers(simulation: Simulation): void {
  const { nodes } = simulation;
  const ids = new Set(nodes.map(({ id }) => id));
  const knows = (node: SimNode): number => node.core.queries.config().nodes.length;
  const [member] = [...nodes].sort((left, right) => knows(right) - knows(left)) as [SimNode];
  for (const node of nodes) {
    for (const { id } of node.core.queries.config().nodes) {
      if (!ids.has(id)) node.admin({ kind: "forget", nodeId: id });
    }
    // After a crash or a lost reply, only one of two nodes may know the other. MEET is then repeated.
    const isKnown = member.core.queries.config().nodes.some(({ id }) => id === node.id);
    if (isKnown && knows(node) > 1) continue;
    must(member, { kind: "meet", ip: "127.0.0.1", port: String(node.port), busPort: null });
  }
}

/** Gives the slots below `end` that have no owner to one primary, as `redis-cli --cluster fix` does. */
export function coverSlots(simulation: Simulation, end = 16_384): void {
  const first = simulation.nodes.find(({ core }) => core.queries.isPrimary) as SimNode;
  for (let slot = 0; slot < end; slot++) {
    if (simulation.nodes.some((node) => node.owns(slot))) continue;
    const slots = [String(slot)];
    if (first.core.queries.slot(slot).owner !== "none") must(first, { kind: "delSlots", slots });
    must(first, { kind: "addSlots", slots });
  }
}

/** Restarts the nodes so that each has the old ports of the next one in the list. */
export function rotateAddresses(
  simulation: Simulation,
  movers: readonly SimNode[],
  downMs: number,
): void {
  const ports = movers.map(({ port }) => port);
  for (const mover of movers) mover.crash();
  simulation.run(downMs);
  for (const [i, mover] of movers.entries()) mover.moveTo(ports[(i + 1) % ports.length] as number);
  for (const mover of movers) mover.start();
}

export function must(node: SimNode, command: Parameters<SimNode["admin"]>[0]): void {
  const reply = node.admin(command);
  if (reply.kind === "error") throw new Error(`${node.name}: ${reply.text}`);
}
