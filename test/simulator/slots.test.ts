/** Simulates slots that change their owner without a new epoch, as by ADDSLOTS and DELSLOTS. */
import { expect } from "bun:test";
import { coverSlots, formCluster, must } from "./layout.ts";
import { scenario } from "./scenario.ts";

const oneEach = ["A", "B", "C"];

scenario(
  "a slot moves by DELSLOTS and ADDSLOTS to a primary with a smaller epoch",
  { runs: 3 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const target = simulation.node("A");
    const source = simulation.node("C");
    must(source, { kind: "delSlots", slots: ["16000"] });
    simulation.run(3000);
    must(target, { kind: "delSlots", slots: ["16000"] });
    must(target, { kind: "addSlots", slots: ["16000"] });
    simulation.healAndAgree();
    for (const { core } of simulation.nodes) {
      expect(core.queries.endpointOfSlot(16_000, false)?.port).toBe(target.port);
    }
    // Votes compare the epochs of slots too. The new owner's replica must still be able to win.
    target.crash();
    simulation.until("D serves", 20_000, () => simulation.node("D").core.queries.isPrimary);
    simulation.healAndAgree();
  },
);

scenario("a winner leaves a slot that its primary has given away", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  const [source, target, replica] = [..."ACD"].map((name) => simulation.node(name));
  must(target, { kind: "bumpEpoch" });
  simulation.healAndAgree();
  simulation.network.block(target, replica);
  must(target, { kind: "takeSlots", slots: [1] });
  simulation.run(300);
  must(source, { kind: "bumpEpoch" });
  simulation.run(300);
  must(replica, { kind: "failover", mode: "normal" });
  simulation.until("D takes over", 20_000, () => replica.core.queries.isPrimary);
  simulation.healAndAgree();
  expect(replica.core.queries.endpointOfSlot(1, false)?.port).toBe(target.port);
});

scenario(
  "a slot that its owner claims again is protected by its epoch",
  { runs: 2 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const owner = simulation.node("A");
    for (const kind of ["delSlots", "addSlots"] as const) {
      must(owner, { kind, slots: ["1"] });
      simulation.run(3000);
    }
    expect(simulation.node("B").core["context"].state.claimantOf(1)?.id).toBe(owner.id);
  },
);

scenario("a winner takes a slot that its primary has only forgotten", { runs: 2 }, (simulation) => {
  formCluster(simulation, ["A", "A"]);
  const primary = simulation.node("A");
  must(primary, { kind: "delSlots", slots: ["1"] });
  simulation.run(3000);
  primary.crash();
  const winners = () => [..."DE"].filter((name) => simulation.node(name).core.queries.isPrimary);
  simulation.until("a replica takes over", 20_000, () => winners().length > 0);
  simulation.run(15_000);
  expect(winners()).toHaveLength(1);
  expect(simulation.node("B").core.queries.state).toBe("ok");
});

scenario("random DELSLOTS and ADDSLOTS on all primaries", { runs: 6 }, (simulation) => {
  formCluster(simulation, oneEach);
  const { prng, network } = simulation;
  for (let round = 0; round < 60; round++) {
    // A partition may have made a node a replica. Slots that ADDSLOTS gives to a replica are not announced to other
    // nodes.
    const node = prng.pick(simulation.nodes.filter(({ core }) => core.queries.isPrimary));
    const kind = prng.chance(0.5) ? "delSlots" : "addSlots";
    // The command fails if the node sees another state of the slot. Slots that are written to are left out, because
    // DELSLOTS gives up their data.
    node.admin({ kind, slots: [String(prng.below(8) * 2000 + 1)] });
    if (prng.chance(0.1)) network.block(prng.pick(simulation.nodes), prng.pick(simulation.nodes));
    if (prng.chance(0.1)) network.heal();
    simulation.run(prng.below(600));
  }
  network.heal();
  simulation.run(5000);
  coverSlots(simulation);
  simulation.healAndAgree();
});
