/** A random schedule of operators' commands and machine failures, which may overlap. */
import type { AdminCommand } from "../../src/cluster/events.ts";
import { watchedSlots } from "./dataset.ts";
import { formCluster, introduceStrangers } from "./layout.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

/** Returns the node that this one currently replicates. */
export function sourceOf({ nodes }: Simulation, { up, data }: SimNode): SimNode | undefined {
  if (!up || !data.linkUp) return undefined;
  return nodes.find(({ id }) => id === data.upstream?.nodeId);
}

/** Returns true when no other node accepts writes for this primary's slots, so that its replica has all data. */
function leadsAlone({ nodes }: Simulation, primary: SimNode): boolean {
  const own = watchedSlots.filter((slot) => primary.serves(slot));
  const others = nodes.filter((node) => node !== primary);
  return own.length > 0 && !own.some((slot) => others.some((node) => node.serves(slot)));
}

/** Sends a command. An error reply is accepted: operators do not always know the state of a node. */
export function command(simulation: Simulation, node: SimNode, order: AdminCommand): void {
  if (!node.up) return;
  const reply = node.admin(order);
  simulation.note(`${node.name} ${JSON.stringify(order)}: ${reply.text}`);
}

/** Sends CLUSTER FAILOVER in a random mode. */
export function failover(simulation: Simulation, node: SimNode): void {
  const mode = simulation.prng.pick(["normal", "force", "takeover"] as const);
  const source = sourceOf(simulation, node);
  // FORCE and TAKEOVER use whatever data the replica has. Operators are responsible for that, so they are used only
  // when nothing can be lost.
  if (mode !== "normal" && (source === undefined || !leadsAlone(simulation, source))) return;
  // The link of a replica that is cut off counts as up until it times out.
  if (mode === "takeover" && source && !simulation.network.connected(node, source)) return;
  command(simulation, node, { kind: "failover", mode });
  // If a node crashed before others hear of its TAKEOVER, it would take the slots back from their owner when it returns.
  if (mode === "takeover") simulation.run(50);
}

function replicate(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const node = prng.pick(nodes);
  const target = prng.pick(nodes);
  const dbEmpty = node.data.values.size === 0;
  command(simulation, node, { kind: "replicate", nodeId: target.id, dbEmpty });
}

/** Replaces a machine, or only its data, by an empty one. A node with a copy of its data must take over. */
function replaceMachine(simulation: Simulation): void {
  const { prng, network, nodes } = simulation;
  const lost = prng.pick(nodes);
  const slots = watchedSlots.filter((slot) => lost.serves(slot));
  const copies = nodes.filter((node) => sourceOf(simulation, node) === lost);
  const { isPrimary, claim } = lost.core.queries;
  if (!lost.up || (isPrimary && copies.length === 0)) return;
  if (claim?.slots.some(Boolean) === true && !leadsAlone(simulation, lost)) return;
  lost.crash();
  if (prng.chance(0.5)) lost.wipe();
  else lost.loseData();
  network.heal();
  for (const node of nodes) if (!node.up && node !== lost) node.start();
  simulation.run(prng.below(4000));
  lost.start();
  simulation.until("the lost machine's slots are served", 60_000, () =>
    slots.every((slot) => nodes.some((node) => node.serves(slot))),
  );
  introduceStrangers(simulation);
}

/** Gives another primary to the replicas of a lost machine that had no slots. No election would ever replace it. */
function adoptOrphans(simulation: Simulation): void {
  const { nodes } = simulation;
  const target = nodes.find((node) => node.serves(watchedSlots[0] as number));
  for (const node of nodes) {
    const { primaryId } = node.core.queries;
    const primary = node.core.queries.config().nodes.find(({ id }) => id === primaryId);
    const lost = primary !== undefined && nodes.every(({ id }) => id !== primary.id);
    if (!lost || primary.slots.some(Boolean) || target === undefined) continue;
    command(simulation, node, { kind: "replicate", nodeId: target.id, dbEmpty: false });
  }
}

function disturb(simulation: Simulation): void {
  const { prng, network, nodes } = simulation;
  switch (prng.below(4)) {
    case 0:
      network.block(prng.pick(nodes), prng.pick(nodes));
      return;
    case 1:
      network.isolate([prng.pick(nodes)]);
      return;
    default:
      network.heal();
      network.loss = prng.below(10) / 100;
      network.delayMaxMs = 20 + prng.below(200);
  }
}

function act(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  switch (prng.below(12)) {
    case 0:
    case 1:
      prng.pick(nodes).crash();
      return;
    case 2:
    case 3:
      for (const node of nodes) if (!node.up) node.start();
      return;
    case 4:
    case 5:
    case 6:
      failover(simulation, prng.pick(nodes));
      return;
    case 7:
    case 8:
      replicate(simulation);
      return;
    case 9:
      command(simulation, prng.pick(nodes), { kind: "bumpEpoch" });
      return;
    case 10:
      replaceMachine(simulation);
      return;
    default:
      disturb(simulation);
  }
}

/**
 * Runs seven nodes, of which two replicate A. At the end everything is repaired, and all acknowledged writes must
 * exist.
 */
export function runOperators(simulation: Simulation, rounds = 25): void {
  formCluster(simulation, ["A", "B", "C", "A"]);
  const { prng, network, nodes } = simulation;
  for (let round = 0; round < rounds; round++) {
    act(simulation);
    simulation.run(prng.chance(0.4) ? prng.below(600) : prng.below(8000));
  }
  network.heal();
  for (const node of nodes) if (!node.up) node.start();
  // A replica forgets its lost primary only after it has got another one.
  for (let i = 0; i < 5; i++) {
    simulation.run(3000);
    introduceStrangers(simulation);
    adoptOrphans(simulation);
  }
  simulation.healAndAgree(120_000);
}
