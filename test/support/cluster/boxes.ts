/** A simulated cluster as a site runs it: boxes (A, F), (B, D) and (C, E), each with a primary and another one's replica. */
import { formCluster } from "../../simulator/layout.ts";
import type { SimNode } from "../../simulator/sim-node.ts";
import type { Simulation } from "../../simulator/simulation.ts";

export const siteDirectives = { nodeTimeoutMs: 5000, replicaValidityFactor: 10 };

/** D, E and F replicate A, B and C. The first node of each box votes. */
export function formBoxes(simulation: Simulation): [SimNode, SimNode][] {
  formCluster(simulation, ["A", "B", "C"]);
  const boxes = ["AF", "BD", "CE"].map((names) => [...names].map((name) => simulation.node(name)));
  for (const node of simulation.nodes) tell(node, simulation);
  simulation.run(3000);
  return boxes as [SimNode, SimNode][];
}

export function tell(node: SimNode, simulation: Simulation): void {
  const voterIds = [..."ABC"].map((name) => simulation.node(name).id);
  node.handle({ kind: "site", voterIds, isUnfit: false });
}

/** Waits until the nodes are settled and have agreed on short pings, and then for a random part of a second. */
export function settle(simulation: Simulation): void {
  const isSettled = () => simulation.nodes.every(({ core }) => core.isSettled);
  simulation.until("all nodes are settled", 30_000, isSettled);
  simulation.run(6000 + simulation.prng.below(1000));
}

/** Runs the simulation, and returns how often the node's core got each kind of event meanwhile. */
export function countEvents(simulation: Simulation, node: SimNode, durationMs: number) {
  const counts = { tick: 0, messages: 0, shortPing: 0 };
  const { handle } = node;
  node.handle = (event) => {
    counts[event.kind]++;
    handle.call(node, event);
  };
  simulation.run(durationMs);
  node.handle = handle;
  return counts;
}
