/**
 * A random schedule of everything that can happen to a cluster: faults of the network, the machines, their disks and
 * their clocks, while operators move slots, replicas and roles. It has rounds. After each one everything is repaired,
 * and the cluster must converge. Then a minority fails, and all slots must still be served.
 */
import { exportPauseMsMax } from "../../src/base/limits.ts";
import { NodeFlag } from "../../src/cluster/bus/message.ts";
import { watchedSlots } from "./dataset.ts";
import { coverSlots, formCluster } from "./layout.ts";
import { command, sourceOf } from "./operators.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

/** The longest time until all nodes agree after everything is repaired: 15 node timeouts. */
const convergenceMaxMs = 30_000;
/** The longest time until all slots are served after a minority has failed: enough for two elections. */
const takeoverMaxMs = 15_000;
/** Slots below this have no keys. */
const emptySlotsEnd = 50;
const pauseMaxMs = 3000;

export const scheduleOptions = { losesUnsynced: true };

export interface ScheduleSize {
  /** Three of them are primaries. */
  readonly nodes: number;
  readonly rounds: number;
  /** Faults and commands in each round. */
  readonly events: number;
}

export function runSchedule(simulation: Simulation, { nodes, rounds, events }: ScheduleSize): void {
  const replicaOf = Array.from({ length: nodes - 3 }, (_, i) => "ABC"[i % 3] as string);
  formCluster(simulation, replicaOf);
  const { prng } = simulation;
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < events; i++) {
      if (prng.chance(0.6)) disturb(simulation);
      else operate(simulation);
      simulation.run(prng.below(pauseMaxMs));
    }
    repair(simulation);
    if (prng.chance(0.5)) continue;
    loseMinority(simulation);
    repair(simulation);
  }
}

function repair(simulation: Simulation): void {
  for (const node of simulation.nodes) {
    node.diskMs = 0;
    node.data.lagMs = 0;
  }
  simulation.repair();
  // SETSLOT NODE on a primary that is being replaced may leave a slot without an owner, as in Redis.
  for (let i = 0; i < 20 && !simulation.agreed(); i++) simulation.run(100);
  coverSlots(simulation, emptySlotsEnd);
  simulation.healAndAgree(convergenceMaxMs);
}

type Fault = (simulation: Simulation, node: SimNode) => void;

const faults: Readonly<Record<string, Fault>> = {
  crash: (_, node) => node.crash(),
  "crash and restart": (simulation, node) => {
    node.crash();
    restart(simulation, node);
  },
  "restart all that are down": (simulation) => {
    for (const node of simulation.nodes) if (!node.up) restart(simulation, node);
  },
  sleep: ({ prng }, node) => node.sleep(prng.below(8000)),
  "slow disk": ({ prng }, node) => {
    node.diskMs = prng.below(1000);
  },
  "busy replica": ({ prng }, node) => {
    node.data.lagMs = prng.below(1000);
  },
  "cut off from one": ({ prng, network, nodes }, node) => network.block(node, prng.pick(nodes)),
  "not heard by one": ({ prng, network, nodes }, node) =>
    network.blockOneWay(node, prng.pick(nodes)),
  "not heard by any": ({ network, nodes }, node) => {
    for (const other of nodes) network.blockOneWay(node, other);
  },
  partition: ({ prng, network, nodes }, node) =>
    network.isolate([node, ...nodes.filter((other) => other !== node && prng.chance(0.3))]),
  "loss and delay": ({ prng, network }) => {
    network.heal();
    network.loss = prng.below(10) / 100;
    network.delayMaxMs = 20 + prng.below(200);
  },
};

export function disturb(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const [name, fault] = prng.pick(Object.entries(faults));
  const node = prng.pick(nodes);
  simulation.note(`--- ${node.name}: ${name}`);
  fault(simulation, node);
}

/** The machine may have got another address, and its clock another time. */
function restart({ prng }: Simulation, node: SimNode): void {
  if (prng.chance(0.2)) node.moveTo(node.port + 100);
  if (prng.chance(0.2)) node.clockErrorMs = prng.below(7_200_000) - 3_600_000;
  node.start();
}

function operate(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const node = prng.pick(nodes);
  if (!node.up || node.isAsleep) return;
  switch (prng.below(6)) {
    case 0:
    case 1:
      command(simulation, node, { kind: "failover", mode: "normal" });
      return;
    case 2:
      moveEmptySlot(simulation);
      return;
    case 3:
    case 4:
      migrateSlot(simulation, prng.pick(watchedSlots));
      return;
    default:
      if (node.core.queries.isPrimary) return;
      command(simulation, node, {
        kind: "replicate",
        nodeId: prng.pick(nodes).id,
        dbEmpty: false,
      });
  }
}

function pickPrimary({ prng, nodes }: Simulation, other: SimNode): SimNode | undefined {
  const primaries = nodes.filter(
    (node) => node !== other && node.up && !node.isAsleep && node.core.queries.isPrimary,
  );
  return primaries.length === 0 ? undefined : prng.pick(primaries);
}

/** Moves a slot without keys by CLUSTER SETSLOT, as `redis-cli --cluster reshard` does. */
function moveEmptySlot(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const slot = prng.below(emptySlotsEnd);
  const source = nodes.find((node) => node.owns(slot) && !node.isAsleep);
  const target = source && pickPrimary(simulation, source);
  if (source === undefined || target === undefined) return;
  const set = (node: SimNode, ...action: string[]): void => {
    if (node.isAsleep) return;
    command(simulation, node, { kind: "setSlot", slot: String(slot), action, keysInSlot: 0 });
  };
  set(target, "IMPORTING", source.id);
  set(source, "MIGRATING", target.id);
  simulation.run(prng.below(500));
  set(target, "NODE", target.id);
  simulation.run(prng.below(100));
  set(source, "NODE", target.id);
  // Otherwise an operator would have to close the slot after a failure.
  while (target.isAsleep) simulation.run(100);
  set(target, "STABLE");
}

/**
 * Moves a slot with its keys, as CLUSTER MIGRATESLOTS does: the data, then the last writes while the source accepts no
 * more, then the slot. The target must have passed on the data to its replicas before.
 */
function migrateSlot(simulation: Simulation, slot: number): void {
  const { prng, network, nodes, writes } = simulation;
  const source = nodes.find((node) => node.serves(slot));
  const target = source && pickPrimary(simulation, source);
  const value = source?.data.values.get(slot);
  if (source === undefined || target === undefined || value === undefined) return;
  // As in `SlotImport`, a target that does not serve clients yet takes no data.
  if (!network.connected(source, target) || target.core.queries.state !== "ok") return;
  target.data.restore(slot, value);
  simulation.run(500 + prng.below(1000));
  const last = source.data.values.get(slot);
  const mayTakeOver =
    source.serves(slot) &&
    target.up &&
    !target.isAsleep &&
    network.connected(source, target) &&
    target.core.queries.isPrimary &&
    last !== undefined &&
    replicasOf(simulation, target).every(({ data }) => data.values.get(slot) === value);
  if (!mayTakeOver) {
    if (target.up && !target.owns(slot)) target.data.delete(slot);
    return;
  }
  simulation.note(`slot ${slot} moves from ${source.name} to ${target.name}`);
  source.leaving.add(slot);
  target.data.restore(slot, last);
  command(simulation, target, { kind: "takeSlots", slots: [slot] });
  writes.noteOwner(slot, target.owns(slot) ? target.name : source.name, false);
  simulation.after(exportPauseMsMax, () => source.leaving.delete(slot));
}

/**
 * Returns the replicas that must have a slot's keys before this primary takes it. A failed one that still runs may not
 * notice what it has missed, so the operator follows the manual and waits for it.
 */
function replicasOf({ nodes }: Simulation, primary: SimNode): SimNode[] {
  const { nodes: records } = primary.core.queries.config();
  const replicas = records.filter(({ primaryId }) => primaryId === primary.id);
  return nodes.filter(({ id, up }) =>
    replicas.some((record) => record.id === id && (up || (record.flags & NodeFlag.fail) === 0)),
  );
}

/**
 * Stops fewer than half of the primaries, and some replicas. One node that has the data remains for each slot. Then all
 * slots must be served again.
 */
function loseMinority(simulation: Simulation): void {
  const { prng, nodes } = simulation;
  const primaries = nodes.filter(({ core }) => core.queries.claim?.slots.some(Boolean));
  let mayFail = Math.floor((primaries.length - 1) / 2);
  for (const primary of primaries) {
    const replicas = nodes.filter((node) => sourceOf(simulation, node) === primary);
    const survivor = prng.pick([primary, ...replicas]);
    if (survivor !== primary && mayFail-- <= 0) continue;
    for (const node of [primary, ...replicas]) {
      if (node !== survivor && (node === primary || prng.chance(0.3))) node.crash();
    }
  }
  simulation.until("all slots are served without the lost nodes", takeoverMaxMs, () =>
    watchedSlots.every((slot) => nodes.some((node) => node.serves(slot))),
  );
}
