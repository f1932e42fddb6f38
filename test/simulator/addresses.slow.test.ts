/**
 * Simulates nodes that restart at other addresses. All nodes must find them, and replicas must follow their primaries.
 */
import { expect } from "bun:test";
import { formCluster, must, rotateAddresses } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { Simulation } from "./simulation.ts";

const oneEach = ["A", "B", "C"];

function rotate(simulation: Simulation, names: readonly string[], downMs: number): void {
  const movers = names.map((name) => simulation.node(name));
  rotateAddresses(simulation, movers, downMs);
}

/** Checks that all links are up and that every replica gets the data of its own primary. */
function expectWhole(simulation: Simulation): void {
  simulation.healAndAgree();
  for (const { core } of simulation.nodes) {
    expect(core.queries.nodes(false)).not.toContain("noaddr");
    expect(core.queries.nodes(false)).not.toContain("disconnected");
  }
  for (const node of simulation.nodes) {
    const primary = simulation.nodes.find(({ id }) => id === node.core.queries.primaryId);
    if (primary !== undefined) expect(node.replicatingPort).toBe(primary.port);
  }
}

scenario("two primaries restarted with swapped addresses", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  rotate(simulation, ["A", "B"], 300);
  expectWhole(simulation);
});

scenario(
  "a primary and its replica restarted with swapped addresses",
  { runs: 4 },
  (simulation) => {
    formCluster(simulation, oneEach);
    rotate(simulation, ["A", "D"], 300);
    expectWhole(simulation);
  },
);

scenario("all nodes restarted with permuted addresses", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  rotate(simulation, [..."ABCDEF"], 300);
  expectWhole(simulation);
});

scenario("a primary's new address is first reported by other nodes", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const primary = simulation.node("A");
  const replica = simulation.node("D");
  // The primary's messages do not reach its replica, which can learn the new address only by gossip.
  simulation.network.blockOneWay(primary, replica);
  primary.crash();
  simulation.run(300);
  primary.moveTo(7100);
  primary.start();
  simulation.until("D knows the new address", 20_000, () =>
    replica.core.queries.nodes(false).includes("127.0.0.1:7100@17100"),
  );
  expectWhole(simulation);
});

// All machines restart at once with new addresses, as in Kubernetes. No address in any nodes.conf is correct.
scenario("all nodes at new addresses: they are found by hostname", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const { nodes } = simulation;
  for (const node of nodes) node.configure({ announceHostname: `${node.name}.example` });
  simulation.run(5000);
  for (const node of nodes) node.crash();
  simulation.run(300);
  for (const node of nodes) node.moveTo(node.port + 200);
  for (const node of nodes) node.start();
  expectWhole(simulation);
});

scenario(
  "the new primary of a replica has no address: no other data arrives",
  { runs: 4 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const lost = simulation.node("C");
    const replica = simulation.node("D");
    const { id } = lost;
    lost.crash();
    lost.wipe();
    lost.start();
    simulation.until("D does not know where C is", 10_000, () =>
      replica.core.queries.nodes(false).includes(`${id} :0@0`),
    );
    must(replica, { kind: "replicate", nodeId: id, dbEmpty: false });
    simulation.run(500);
    expect(replica.data.linkUp).toBe(false);
  },
);

scenario("random moves, crashes and partitions", { runs: 8 }, (simulation) => {
  formCluster(simulation, oneEach);
  const { prng, network, nodes } = simulation;
  for (let round = 0; round < 12; round++) {
    const names = nodes.map(({ name }) => name).filter(() => prng.chance(0.4));
    if (names.length > 0) rotate(simulation, names, prng.below(3000));
    if (prng.chance(0.3)) network.block(prng.pick(nodes), prng.pick(nodes));
    if (prng.chance(0.3)) network.heal();
    simulation.run(prng.below(6000));
  }
  expectWhole(simulation);
});
