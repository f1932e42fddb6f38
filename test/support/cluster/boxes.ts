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
