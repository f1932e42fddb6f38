/** Simulates primaries that return with an epoch that no other node knows, or with a new identity. */
import { expect } from "bun:test";
import { formCluster, introduceStrangers, must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { Simulation } from "./simulation.ts";

const oneEach = ["A", "B", "C"];

/**
 * Stops A, waits until D has taken over and has served for a while, then restarts A. The writes that D has accepted
 * must not be lost.
 */
function replaceAndReturn(simulation: Simulation): void {
  const old = simulation.node("A");
  const replica = simulation.node("D");
  old.crash();
  simulation.network.heal();
  simulation.until("D serves", 20_000, () => replica.serves(100));
  simulation.run(15_000);
  old.start();
  simulation.healAndAgree();
  expect(replica.serves(100)).toBe(true);
}

scenario(
  "the replica gets the same epoch that its cut-off primary had raised: later writes are kept",
  { runs: 8 },
  (simulation) => {
    formCluster(simulation, oneEach);
    simulation.network.isolate([simulation.node("A")]);
    must(simulation.node("A"), { kind: "bumpEpoch" });
    replaceAndReturn(simulation);
  },
);

scenario(
  "a cut-off primary has raised its epoch above the replica's: later writes are kept",
  { runs: 8 },
  (simulation) => {
    formCluster(simulation, oneEach);
    simulation.network.isolate([simulation.node("A"), simulation.node("F")]);
    // A takes part in an election that no other node notices.
    must(simulation.node("F"), { kind: "failover", mode: "force" });
    simulation.run(300);
    must(simulation.node("A"), { kind: "bumpEpoch" });
    simulation.node("F").crash();
    replaceAndReturn(simulation);
  },
);

scenario(
  "an epoch raised just before a crash is not used by another node",
  { runs: 8 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    const replica = simulation.node("D");
    must(old, { kind: "bumpEpoch" });
    // What it sends in this moment arrives; the next ping would come too late.
    simulation.run(50);
    const raised = old.core.queries.claim!.configEpoch;
    old.crash();
    simulation.until("D serves", 20_000, () => replica.serves(100));
    expect(replica.core.queries.claim?.configEpoch).toBeGreaterThan(raised);
    simulation.healAndAgree();
  },
);

scenario(
  "a member with the greatest epoch: the others continue and can restart",
  { runs: 3 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const member = simulation.add("G");
    must(member, { kind: "setConfigEpoch", epoch: String(Number.MAX_SAFE_INTEGER) });
    const { port } = simulation.node("A");
    must(member, { kind: "meet", ip: "127.0.0.1", port: String(port), busPort: null });
    simulation.until("seven nodes agree", 10_000, () => simulation.agreed());
    must(simulation.node("A"), { kind: "bumpEpoch" });
    simulation.node("B").crash();
    simulation.run(10_000);
    for (const node of simulation.nodes) node.crash();
    simulation.healAndAgree();
  },
);

scenario(
  "a primary restarts at once without its files: its replica takes over",
  { runs: 8 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    const replica = simulation.node("D");
    simulation.run(15_000);
    old.crash();
    old.wipe();
    simulation.run(simulation.prng.below(1000));
    old.start();
    simulation.until("D serves", 8000, () => replica.serves(100));
    introduceStrangers(simulation);
    simulation.healAndAgree();
  },
);

scenario(
  "a primary restarts at once with nodes.conf but without data: its replica takes over",
  { runs: 8 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    const replica = simulation.node("D");
    simulation.run(5000);
    old.crash();
    old.loseData();
    simulation.run(simulation.prng.below(1000));
    old.start();
    simulation.until("D serves", simulation.node("A").options.nodeTimeoutMs, () =>
      replica.serves(100),
    );
    simulation.healAndAgree();
  },
);

scenario("a primary that serves its slots does not give them up", { runs: 1 }, (simulation) => {
  formCluster(simulation, oneEach);
  const primary = simulation.node("A");
  // A replica with another history was moved here, for example.
  primary.handle({ kind: "replicaAhead" });
  expect(primary.core.queries.isHandingOver).toBe(false);
});

scenario(
  "a primary restarts without data, and no replica may take over: it serves its slots again",
  { runs: 2 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    simulation.node("D").configure({ replicaNoFailover: true });
    simulation.run(5000);
    old.crash();
    old.loseData();
    old.start();
    simulation.until("A serves", 10_000, () => old.serves(100));
    simulation.healAndAgree();
  },
);

scenario(
  "a primary that has lost its data waits for a replica that is late",
  { runs: 2, directives: { nodeTimeoutMs: 5000 } },
  (simulation) => {
    formCluster(simulation, oneEach);
    const primary = simulation.node("A");
    const replica = simulation.node("D");
    simulation.run(1000);
    primary.crash();
    primary.loseData();
    replica.sleep(3000);
    primary.start();
    simulation.until("D serves", 20_000, () => replica.serves(100));
    simulation.healAndAgree();
  },
);

scenario(
  "a primary and its replica restart together, and the replica has more: it takes over",
  { runs: 4 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const primary = simulation.node("A");
    const replica = simulation.node("D");
    simulation.run(5000);
    primary.crash();
    replica.crash();
    primary.loseData();
    primary.start();
    replica.start();
    simulation.until("D serves", 5000, () => replica.serves(100));
    simulation.healAndAgree();
  },
);
