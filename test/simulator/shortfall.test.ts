/** Simulates replicas that cannot load the data of their primary. */
import { expect } from "bun:test";
import { formCluster, must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

/** No limit for the age of a replica's data hides the rule that is tested. */
const options = { runs: 2, directives: { replicaValidityFactor: 0 } };

/** Returns A and its replica D, which has just failed to load the data of A. */
function failToLoad(simulation: Simulation): readonly [SimNode, SimNode] {
  formCluster(simulation, ["A", "B", "C"]);
  const primary = simulation.node("A");
  const replica = simulation.node("D");
  simulation.run(2000);
  replica.data.loadFault = "no such type";
  replica.data.breakStream();
  simulation.run(3000);
  return [primary, replica];
}

scenario(
  "a replica that cannot load is not elected, even after a restart",
  options,
  (simulation) => {
    const [primary, replica] = failToLoad(simulation);
    expect(replica.admin({ kind: "failover", mode: "normal" }).text).toContain("no such type");
    primary.crash();
    simulation.run(12_000);
    expect(simulation.transcript()).toContain("unable to failover: This replica lacks data");
    replica.crash();
    replica.start();
    simulation.run(8000);
    expect(replica.core.queries.isPrimary).toBe(false);

    replica.data.loadFault = undefined;
    simulation.healAndAgree();
    simulation.until("D is in sync", 5000, () => replica.data.linkUp);
    primary.crash();
    simulation.until("D serves", 10_000, () => replica.serves(100));
  },
);

scenario(
  "an operator can promote a replica that lacks data",
  { ...options, runs: 1 },
  (simulation) => {
    const [, replica] = failToLoad(simulation);
    must(replica, { kind: "failover", mode: "force" });
    simulation.until("D is the primary", 2000, () => replica.owns(100));
    expect(simulation.transcript()).toContain("Becoming a master that lacks data");
  },
);

scenario(
  "a replica with the file of another shard is not elected",
  { ...options, runs: 1 },
  (simulation) => {
    formCluster(simulation, ["A", "B", "C"]);
    const replica = simulation.node("D");
    simulation.run(2000);
    simulation.node("A").crash();
    replica.crash();
    replica.start();
    replica.handle({ kind: "dataLoaded", slotsWithKeys: [6000] });
    simulation.run(8000);
    expect(replica.core.queries.isPrimary).toBe(false);
  },
);
