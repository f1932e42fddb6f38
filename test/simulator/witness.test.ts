/** Simulates two nodes with data and a witness: any one of the three may fail. */
import { expect } from "bun:test";
import { must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

/** A has all slots, B replicates it, and W votes. */
function formPair(simulation: Simulation): { first: SimNode; second: SimNode; witness: SimNode } {
  const first = simulation.add("A");
  const second = simulation.add("B");
  const witness = simulation.add("W", { isWitness: true });
  must(first, { kind: "addSlotsRange", bounds: ["0", "16383"] });
  for (const [i, node] of simulation.nodes.entries()) {
    must(node, { kind: "setConfigEpoch", epoch: String(i + 1) });
    if (node === first) continue;
    must(node, { kind: "meet", ip: "127.0.0.1", port: String(first.port), busPort: null });
  }
  simulation.until("all know all", 30_000, () =>
    simulation.nodes.every(({ core }) => {
      const { nodes } = core.queries.config();
      return nodes.length === 3 && nodes.every(({ flags }) => (flags & 1) !== 0);
    }),
  );
  must(second, { kind: "replicate", nodeId: first.id, dbEmpty: true });
  simulation.until("the pair is formed", 60_000, () => simulation.agreed() && second.data.linkUp);
  simulation.run(1000);
  return { first, second, witness };
}

scenario("either data node may die: the other serves all slots", { runs: 6 }, (simulation) => {
  const { first, second } = formPair(simulation);
  let primary = first;
  let replica = second;
  for (let round = 0; round < 8; round++) {
    primary.crash();
    // Detection takes the node timeout of 2 s.
    simulation.until("the replica serves", 4000, () => replica.serves(100));
    simulation.run(3000);
    primary.start();
    simulation.healAndAgree();
    const old = primary;
    simulation.until("the old primary replicates", 20_000, () => old.data.linkUp);
    simulation.run(5000);
    [primary, replica] = [replica, primary];
  }
});

scenario("a primary that is cut off refuses writes, and is replaced", { runs: 6 }, (simulation) => {
  const { first, second } = formPair(simulation);
  simulation.network.isolate([first]);
  simulation.until("the replica serves", 5000, () => second.serves(100));
  simulation.until("the old primary refuses writes", 5000, () => !first.serves(100));
  simulation.healAndAgree();
  expect(second.serves(100)).toBe(true);
});

scenario(
  "without the witness, or without the replica, the primary serves",
  { runs: 4 },
  (simulation) => {
    const { first, second, witness } = formPair(simulation);
    witness.crash();
    simulation.run(20_000);
    expect(first.core.queries.info()).toEndWith(`cluster_witnesses:${witness.id}\r\n`);
    expect(first.serves(100)).toBe(true);
    witness.start();
    simulation.healAndAgree();
    second.crash();
    simulation.run(20_000);
    expect(first.serves(100)).toBe(true);
    // Alone, it cannot know whether the others have replaced it.
    witness.crash();
    simulation.until("the primary refuses writes", 10_000, () => !first.serves(100));
  },
);

scenario("a witness takes no slots and is not replicated", { runs: 1 }, (simulation) => {
  const { first, second, witness } = formPair(simulation);
  const refusal = "ERR This node is a witness (cluster-witness): it cannot have slots";
  expect(witness.admin({ kind: "takeSlots", slots: [1] }).text).toBe(refusal);
  const action = ["IMPORTING", first.id];
  const importing = { kind: "setSlot", slot: "1", action, keysInSlot: 0 } as const;
  expect(witness.admin(importing).text).toBe(refusal);
  const replicate = { kind: "replicate", nodeId: witness.id, dbEmpty: true } as const;
  expect(second.admin(replicate).kind).toBe("error");
});
