/**
 * A random schedule of work on a healthy cluster. Other schedules only require that the cluster recovers in the end. Here
 * nothing else goes wrong, so each step has an exact outcome, which is checked.
 */
import { BrokenInvariant } from "./checks.ts";
import { watchedSlots } from "./dataset.ts";
import { formCluster, must, rotateAddresses } from "./layout.ts";
import { sourceOf } from "./operators.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

/** The longest time that CLUSTER FAILOVER may take. */
const handOverMaxMs = 1500;
const settleMaxMs = 30_000;

function ownersOf({ nodes }: Simulation): SimNode[] {
  return nodes.filter((node) => watchedSlots.some((slot) => node.owns(slot)));
}

/** Waits until all nodes agree and every replica gets the writes of its primary. */
function settle(simulation: Simulation): void {
  simulation.repair();
  simulation.until(
    "all agree and replicate",
    settleMaxMs,
    () =>
      simulation.nodes.every(({ core, data }) => core.queries.isPrimary || data.linkUp) &&
      simulation.agreed(),
  );
}

/** Adds a primary without slots. */
function addSpare(simulation: Simulation, epoch = 0): void {
  const { port } = simulation.node("A");
  const spare = simulation.add(`S${simulation.nodes.length}`);
  if (epoch > 0) must(spare, { kind: "setConfigEpoch", epoch: String(epoch) });
  must(spare, { kind: "meet", ip: "127.0.0.1", port: String(port), busPort: null });
  settle(simulation);
}

const steps: Readonly<Record<string, (simulation: Simulation, owner: SimNode) => void>> = {
  "manual failovers": (simulation, first) => {
    const { prng, nodes } = simulation;
    let owner = first;
    for (let left = 1 + prng.below(3); left > 0; left--) {
      const next = nodes.find((node) => sourceOf(simulation, node) === owner);
      if (next === undefined) return;
      must(next, { kind: "failover", mode: "normal" });
      simulation.until(
        `${next.name} has taken over`,
        handOverMaxMs,
        () => next.core.queries.isPrimary,
      );
      owner = next;
      settle(simulation);
    }
  },
  "cut off from nodes without a vote": (simulation, owner) => {
    const { prng, network, nodes } = simulation;
    const voters = ownersOf(simulation);
    for (const node of nodes) {
      if (!voters.includes(node) && prng.chance(0.7)) network.block(node, owner);
    }
    simulation.run(prng.below(8000));
    if (voters.every(({ core }) => core.queries.state === "ok" && core.queries.isPrimary)) return;
    throw new BrokenInvariant(`${owner.name} has failed although all voters reach it`);
  },
  "nodes swap addresses": (simulation, owner) => {
    const { prng, nodes } = simulation;
    const movers = nodes.filter((node) => node === owner || prng.chance(0.3));
    rotateAddresses(simulation, movers, prng.below(1000));
  },
  "a new address, which one node learns from others": (simulation, owner) => {
    const { prng, network, nodes } = simulation;
    network.blockOneWay(owner, prng.pick(nodes));
    owner.crash();
    owner.moveTo(owner.port + 100);
    owner.start();
    simulation.run(prng.below(5000));
  },
};

/** Mistakes after which a cluster needs repair. The rules of every step must still hold. */
const mistakes: Readonly<Record<string, (simulation: Simulation, owner: SimNode) => void>> = {
  "a node with one of the greatest epochs joins": (simulation, owner) => {
    addSpare(simulation, Number.MAX_SAFE_INTEGER - simulation.prng.below(3));
    must(owner, { kind: "bumpEpoch" });
    simulation.run(500);
    owner.crash();
    owner.start();
  },
  "a replica is given to a primary that was replaced by an empty machine": (simulation, owner) => {
    const { prng, nodes } = simulation;
    const { id } = owner;
    owner.crash();
    owner.wipe();
    owner.start();
    simulation.run(prng.below(1500));
    prng.pick(nodes).admin({ kind: "replicate", nodeId: id, dbEmpty: false });
    simulation.run(500);
  },
};

export function runMaintenance(simulation: Simulation, stepCount: number): void {
  const { prng } = simulation;
  const runOneOf = (choices: typeof steps): void => {
    const [name, step] = prng.pick(Object.entries(choices));
    const owner = prng.pick(ownersOf(simulation));
    simulation.note(`--- ${owner.name}: ${name}`);
    step(simulation, owner);
  };
  formCluster(simulation, ["A", "B", "C"]);
  for (let left = prng.below(3); left > 0; left--) addSpare(simulation);
  for (let i = 0; i < stepCount; i++) {
    runOneOf(steps);
    simulation.healAndAgree(settleMaxMs);
    settle(simulation);
  }
  runOneOf(mistakes);
}
