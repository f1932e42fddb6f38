/** All machines lose power, and one does not return. Its replica has only its append-only file. */
import { expect } from "bun:test";
import { formCluster } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { Simulation } from "./simulation.ts";

const options = { runs: 4, appendOnly: true, losesUnsynced: true, isQuick: true };

function form(simulation: Simulation): void {
  formCluster(simulation, ["A", "B", "C"]);
  simulation.run(3000);
}

function start(simulation: Simulation, names: string): void {
  for (const name of names) simulation.node(name).start();
}

function losePower(simulation: Simulation): void {
  for (const node of simulation.nodes) node.crash();
  simulation.run(100_000);
}

scenario("the replica of the missing primary is elected with its file", options, (simulation) => {
  form(simulation);
  const replica = simulation.node("D");
  losePower(simulation);
  // The wait for the majority is longer than the validity factor allows.
  start(simulation, "BD");
  simulation.run(25_000);
  start(simulation, "CE");
  simulation.until("D takes over", 10_000, () => replica.owns(100));
  expect(replica.data.values.has(100)).toBe(true);
  simulation.healAndAgree();
});

scenario("a replica that failed before the others is not elected", options, (simulation) => {
  form(simulation);
  const replica = simulation.node("D");
  replica.crash();
  simulation.run(6000);
  losePower(simulation);
  start(simulation, "BCDE");
  simulation.run(8000);
  // The others no longer know that it had failed.
  replica.crash();
  replica.start();
  simulation.run(8000);
  expect(replica.owns(100)).toBe(false);
  simulation.healAndAgree();
});

scenario("nor is one that returns after its primary has failed", options, (simulation) => {
  form(simulation);
  const replica = simulation.node("D");
  replica.crash();
  simulation.run(6000);
  simulation.node("A").crash();
  simulation.run(6000);
  replica.start();
  simulation.run(8000);
  expect(replica.owns(100)).toBe(false);
  simulation.healAndAgree();
});

scenario("nor is one that had only just changed its shard", options, (simulation) => {
  form(simulation);
  const replica = simulation.node("E");
  simulation.node("D").crash();
  replica.admin({ kind: "replicate", nodeId: simulation.node("A").id, dbEmpty: false });
  while (!replica.data.linkUp) simulation.step();
  // Its file has not been rewritten yet.
  losePower(simulation);
  start(simulation, "BCE");
  simulation.run(8000);
  expect(replica.owns(100)).toBe(false);
});

scenario(
  "a replica that kept running is elected when the majority is back",
  options,
  (simulation) => {
    form(simulation);
    for (const name of "ACEF") simulation.node(name).crash();
    simulation.run(30_000);
    start(simulation, "CE");
    simulation.until("D takes over", 10_000, () => simulation.node("D").owns(100));
    simulation.healAndAgree();
  },
);

scenario(
  "a replica that could not reach its primary for long is not elected",
  options,
  (simulation) => {
    form(simulation);
    const replica = simulation.node("D");
    simulation.network.block(simulation.node("A"), replica);
    simulation.run(25_000);
    losePower(simulation);
    start(simulation, "BCDE");
    simulation.run(8000);
    expect(replica.owns(100)).toBe(false);
  },
);
