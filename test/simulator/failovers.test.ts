/** Simulates failovers that overlap, or whose messages arrive in an unlucky order. */
import { expect } from "bun:test";
import { NodeFlag } from "../../src/cluster/bus/message.ts";
import { formCluster, must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";

const oneEach = ["A", "B", "C"];
const isPrimary = (node: SimNode): boolean => node.core.queries.isPrimary;

scenario("CLUSTER FAILOVER in all shards at once: all succeed", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const replicas = simulation.nodes.slice(3);
  for (const replica of replicas) must(replica, { kind: "failover", mode: "normal" });
  simulation.until("all have taken over", 2000, () => replicas.every(isPrimary));
  simulation.healAndAgree();
});

scenario(
  "two primaries fail together, and each replica needs all votes that are left",
  { runs: 8, isQuick: true },
  (simulation) => {
    formCluster(simulation, oneEach);
    for (const name of "GH") {
      const port = String(simulation.add(name, { isWitness: true }).port);
      must(simulation.node("C"), { kind: "meet", ip: "127.0.0.1", port, busPort: null });
    }
    simulation.healAndAgree();
    // Requests that take long to arrive are more likely to cross.
    simulation.network.delayMaxMs = 100;
    for (const name of "AB") simulation.node(name).crash();
    const replicas = [simulation.node("D"), simulation.node("E")];
    simulation.until("both have taken over", 6000, () => replicas.every(isPrimary));
    simulation.healAndAgree();
  },
);

scenario("CLUSTER FAILOVER before the voters know the new replica", { runs: 3 }, (simulation) => {
  formCluster(simulation, []);
  const primary = simulation.node("A");
  const added = simulation.add("D");
  const others = [simulation.node("B"), simulation.node("C")];
  // The gossip about it is late.
  for (const { core } of others)
    core["context"].state.blacklist.set(added.id, Number.POSITIVE_INFINITY);
  must(added, { kind: "meet", ip: "127.0.0.1", port: String(primary.port), busPort: null });
  simulation.run(3000);
  must(added, { kind: "replicate", nodeId: primary.id, dbEmpty: true });
  simulation.until("D has the data", 5000, () => added.data.linkUp);
  must(added, { kind: "failover", mode: "normal" });
  simulation.run(300);
  for (const { core } of others) core["context"].state.blacklist.clear();
  simulation.until("D takes over", 4000, () => isPrimary(added));
  simulation.healAndAgree();
});

scenario("a replica wins a manual failover unheard, and fails", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  const [primary, replica] = [simulation.node("A"), simulation.node("D")];
  must(replica, { kind: "failover", mode: "normal" });
  while (primary.core["context"].manual.replica === null) simulation.step();
  simulation.network.blockOneWay(replica, primary);
  while (!isPrimary(replica)) simulation.step();
  replica.crash();
  simulation.run(20_000);
  simulation.healAndAgree();
  expect([primary, replica].map(isPrimary)).toEqual([true, false]);
});

scenario("a suspicion ends although its ping was lost", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  const node = simulation.node("D");
  const peer = node.core["context"].state.find(simulation.node("B").id);
  while (peer.pingSentMs !== 0) simulation.step();
  peer.pingSentMs = node.clockMs;
  peer.flags |= NodeFlag.pfail;
  simulation.until("the peer is trusted again", 10_000, () => {
    // The peer's own messages keep arriving, so the link does not look silent.
    peer.dataReceivedMs = node.clockMs;
    return !peer.isSuspected;
  });
});

scenario("all voters forget a failed primary before its election", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  const failed = simulation.node("A");
  const successor = simulation.node("D");
  failed.crash();
  while (successor.core.queries.node(failed.id)?.isFailed !== true) simulation.step();
  for (const name of "BC") must(simulation.node(name), { kind: "forget", nodeId: failed.id });
  simulation.until("D takes over", 2000, () => isPrimary(successor));
});

scenario("a replaced primary is heard before its successor", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  const successor = simulation.node("D");
  const observer = simulation.node("C");
  simulation.network.blockOneWay(successor, observer);
  must(successor, { kind: "failover", mode: "normal" });
  simulation.run(500);
  expect(observer.core.queries.ownerOf(0)).toBe(successor.id);
  expect(observer.core.queries.state).toBe("ok");
  simulation.healAndAgree();
});

scenario("a replica has missed its dead primary's last config epoch", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const failed = simulation.node("A");
  const successor = simulation.node("D");
  const epochAt = (name: string) =>
    simulation.node(name).core["context"].state.find(failed.id).configEpoch;
  simulation.network.block(failed, successor);
  must(failed, { kind: "bumpEpoch" });
  simulation.until("the voters know it", 2000, () =>
    ["B", "C"].every((name) => epochAt(name) > epochAt("D")),
  );
  failed.crash();
  simulation.until("D takes over", 20_000, () => isPrimary(successor));
  simulation.healAndAgree();
});

scenario("a primary dies while CLUSTER FAILOVER waits for its data", { runs: 4 }, (simulation) => {
  formCluster(simulation, ["A", "A"]);
  const [failed, behind, best] = [..."ADE"].map((name) => simulation.node(name));
  simulation.network.block(failed, behind);
  simulation.run(200);
  must(behind, { kind: "failover", mode: "normal" });
  failed.crash();
  simulation.until("one takes over", 10_000, () => [behind, best].some(isPrimary));
  expect(isPrimary(best)).toBe(true);
  simulation.healAndAgree();
});
