/** Simulates slots that change their owner without a new epoch, as by ADDSLOTS and DELSLOTS. */
import { expect } from "bun:test";
import { coverSlots, formCluster, must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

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

/** C takes slot 1 from A without a new epoch and unheard by `deaf`. Then A raises its epoch. */
function moveUnheard(simulation: Simulation, deaf: string, meanwhile = () => {}): void {
  const target = simulation.node("C");
  must(target, { kind: "bumpEpoch" });
  simulation.healAndAgree();
  for (const name of deaf) simulation.network.block(target, simulation.node(name));
  must(target, { kind: "takeSlots", slots: [1] });
  simulation.run(100);
  meanwhile();
  must(simulation.node("A"), { kind: "bumpEpoch" });
}

function expectWinnerLeavesSlot(simulation: Simulation, winner: SimNode): void {
  simulation.run(1500);
  must(winner, { kind: "failover", mode: "normal" });
  simulation.until("the replica takes over", 20_000, () => winner.core.queries.isPrimary);
  simulation.healAndAgree();
  expect(winner.core.queries.endpointOfSlot(1, false)?.port).toBe(simulation.node("C").port);
}

scenario("a winner leaves a slot that its primary has given away", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  moveUnheard(simulation, "D");
  expectWinnerLeavesSlot(simulation, simulation.node("D"));
});

scenario("a winner leaves a slot that moved before it joined", { runs: 2 }, (simulation) => {
  formCluster(simulation, [...oneEach, "B"]);
  moveUnheard(simulation, "G");
  simulation.run(300);
  must(simulation.node("G"), { kind: "replicate", nodeId: simulation.node("A").id });
  expectWinnerLeavesSlot(simulation, simulation.node("G"));
});

scenario("a winner leaves a slot of whose move a voter tells it", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  const [source, target, replica] = [..."ACD"].map((name) => simulation.node(name));
  moveUnheard(simulation, "BDEF", () => simulation.network.block(source, replica));
  const epochAt = (node: SimNode) => node.core["context"].state.find(source.id).configEpoch;
  simulation.run(100);
  must(replica, { kind: "failover", mode: "force" });
  simulation.until("an UPDATE arrives", 3000, () => epochAt(replica) === epochAt(source));
  simulation.network.heal();
  simulation.network.block(target, replica);
  expectWinnerLeavesSlot(simulation, replica);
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

scenario(
  "a replica whose link was stalled while its primary got a slot is not elected without its keys",
  { runs: 3 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const [source, target, replica] = [..."ABE"].map((name) => simulation.node(name));
    simulation.run(1000);
    // The connection stays open, but delivers nothing more. The cluster bus still works.
    simulation.network.slowReplication(replica, Infinity);
    source.leaving.add(100);
    target.data.restore(100, source.data.values.get(100));
    must(target, { kind: "takeSlots", slots: [100] });
    simulation.writes.noteOwner(100, target.name, false);
    simulation.until(
      "the replica learns of the slot",
      5000,
      () => replica.core.queries.ownerOf(100) === target.id,
    );
    expect([replica.data.linkUp, replica.data.values.has(100)]).toEqual([true, false]);
    target.crash();
    simulation.run(20_000);
    expect(replica.core.queries.isPrimary).toBe(false);

    simulation.healAndAgree();
    simulation.until("the replica has the keys", 10_000, () => replica.data.values.has(100));
    target.crash();
    simulation.until("the replica serves the slot", 20_000, () => replica.serves(100));
  },
);
