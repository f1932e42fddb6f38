/** Simulates changes of the voters of one shard, and the clusters in which replicas must not vote. */
import { expect } from "bun:test";
import { must } from "./layout.ts";
import {
  addNode,
  addReplica,
  asking,
  awaitServer,
  awaitVoters,
  changeVersion,
  formShard,
  infoField,
  serversLater,
  settle,
} from "./one-shard.ts";
import { scenario } from "./scenario.ts";

const unasked = { runs: 10, isQuick: true };
const few = { ...unasked, ...asking };

scenario("a primary with one replica serves without it", few, (simulation) => {
  const [a, b] = formShard(simulation, 1);
  expect(infoField(a, "replicas_vote")).toBe("0");
  b.crash();
  expect(serversLater(simulation)).toEqual(["A"]);
});

scenario("unless a node asks, replicas do not vote", unasked, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  expect(infoField(a, "replicas_vote")).toBeUndefined();
  simulation.network.isolate([b, c]);
  expect(serversLater(simulation)).toEqual(["A"]);
});

for (const name of ["A", "B"]) {
  scenario(`it is enough that ${name} asks, also while it is down`, unasked, (simulation) => {
    const [a] = formShard(simulation, 2);
    simulation.node(name).configure({ asksForVotes: true });
    awaitVoters(simulation, 3);
    simulation.run(2000);
    a.crash();
    const next = awaitServer(simulation, 3000);
    simulation.run(5000);
    expect(infoField(next, "voters")).toBe("3");
  });
}

scenario("when no node asks any more, the primary serves alone again", few, (simulation) => {
  const [, b, c] = formShard(simulation, 2);
  for (const node of simulation.nodes) node.configure({ asksForVotes: false });
  awaitVoters(simulation, 1);
  simulation.network.isolate([b, c]);
  expect(serversLater(simulation)).toEqual(["A"]);
});

scenario("a primary that is cut off cannot end the voting", unasked, (simulation) => {
  const [a] = formShard(simulation, 2);
  a.configure({ asksForVotes: true });
  awaitVoters(simulation, 3);
  simulation.network.isolate([a]);
  a.configure({ asksForVotes: false });
  expect(serversLater(simulation)).toEqual([expect.stringMatching(/B|C/)]);
  settle(simulation);
});

scenario("replicas that the primary does not know are no majority", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  const added = [addNode(simulation, c, a), addNode(simulation, c, a)];
  settle(simulation);
  simulation.network.isolate([a, b]);
  for (const node of added) must(node, { kind: "replicate", nodeId: a.id, dbEmpty: true });
  expect(serversLater(simulation)).toEqual(["A"]);
  settle(simulation);
  awaitVoters(simulation, 5);
});

scenario(
  "a replica that has missed new voters learns of them, and is elected",
  few,
  (simulation) => {
    const [a, b, c] = formShard(simulation, 2);
    c.crash();
    const added = [addReplica(simulation, a), addReplica(simulation, a)];
    simulation.run(5000);
    for (const node of [b, ...added]) node.configure({ replicaNoFailover: true });
    // It has no contact with the primary after its start, so the age of its data is unknown.
    c.options = { ...c.options, replicaValidityFactor: 0 };
    simulation.network.block(a, c);
    c.start();
    a.crash();
    awaitServer(simulation, 10_000, [c]);
  },
);

scenario("lost replicas that are replaced do not become the majority", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  for (const lost of [b, c]) {
    lost.crash();
    addReplica(simulation, a);
    expect(serversLater(simulation)).toEqual(["A"]);
    expect(infoField(a, "voters")).toBe("3");
  }
  a.crash();
  awaitServer(simulation, 3000);
});

scenario("a primary serves again when it forgets both lost replicas", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  b.crash();
  c.crash();
  expect(serversLater(simulation)).toEqual([]);
  must(a, { kind: "forget", nodeId: b.id });
  expect(serversLater(simulation)).toEqual([]);
  must(a, { kind: "forget", nodeId: c.id });
  awaitServer(simulation, 3000, [a]);
});

scenario("after one of two replicas is forgotten, the other may die", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  c.crash();
  must(b, { kind: "forget", nodeId: c.id });
  awaitVoters(simulation, 1);
  b.crash();
  expect(serversLater(simulation)).toEqual([a.name]);
});

scenario(
  "a replica that is reset leaves the voters, while the other is down",
  few,
  (simulation) => {
    const [, b, c] = formShard(simulation, 2);
    b.crash();
    must(c, { kind: "reset", hard: false, dbEmpty: true });
    expect(serversLater(simulation)).toEqual(["A"]);
  },
);

scenario(
  "with a second shard the primaries vote, and without it the replicas",
  few,
  (simulation) => {
    const [a, b, c] = formShard(simulation, 2);
    const second = addNode(simulation, a);
    settle(simulation);
    must(second, { kind: "takeSlots", slots: [1] });
    settle(simulation);
    simulation.network.isolate([b, c]);
    expect(serversLater(simulation)).toEqual(["A"]);
    settle(simulation);
    must(a, { kind: "takeSlots", slots: [1] });
    settle(simulation);
    awaitVoters(simulation, 4);
    a.crash();
    awaitServer(simulation, 3000);
  },
);

scenario("a second shard that the replicas have not heard of stops, too", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  const second = addNode(simulation, a);
  settle(simulation);
  simulation.network.isolate([b, c]);
  must(second, { kind: "takeSlots", slots: [1] });
  expect(serversLater(simulation)).toEqual([expect.stringMatching(/B|C/)]);
  expect(simulation.nodes.filter((node) => node.serves(1)).length).toBe(1);
  simulation.repair();
  simulation.until("A gives up its slots", 30_000, () => !a.owns(100));
});

scenario("a replica that left and returns does not vote by the old list", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  simulation.run(2000);
  simulation.network.block(a, b);
  must(c, { kind: "replicateNoOne" });
  awaitVoters(simulation, 1, [a]);
  simulation.network.block(a, c);
  must(c, { kind: "replicate", nodeId: a.id, dbEmpty: true });
  expect(serversLater(simulation)).toEqual(["A"]);
});

scenario("a witness joins the voters, and leaves them", few, (simulation) => {
  const [a] = formShard(simulation, 2);
  const witness = simulation.add("W", { isWitness: true });
  must(witness, { kind: "meet", ip: "127.0.0.1", port: String(a.port), busPort: null });
  settle(simulation);
  awaitVoters(simulation, 4);
  a.crash();
  const next = awaitServer(simulation, 5000);
  settle(simulation);
  witness.crash();
  must(next, { kind: "forget", nodeId: witness.id });
  awaitVoters(simulation, 3);
  next.crash();
  awaitServer(simulation, 3000);
});

scenario(
  "replicas vote only while the primary and two of them are new enough",
  few,
  (simulation) => {
    const [a, b, c] = formShard(simulation, 2);
    for (const old of [b, a]) {
      changeVersion(simulation, old, true);
      const [primary] = serversLater(simulation);
      simulation.network.isolate([simulation.node(primary as string)]);
      expect(serversLater(simulation)).toEqual([primary as string]);
      settle(simulation);
      changeVersion(simulation, old, false);
      awaitVoters(simulation, 3);
    }
    expect(infoField(c, "automatic_failover")).toBe("1");
  },
);

scenario("an old replica is elected only at an operator's command", few, (simulation) => {
  const [a, old] = formShard(simulation, 3);
  changeVersion(simulation, old, true);
  awaitVoters(simulation, 3, [a]);
  a.crash();
  expect(awaitServer(simulation, 3500).name).not.toBe(old.name);
  settle(simulation);
  must(old, { kind: "failover", mode: "normal" });
  awaitServer(simulation, 2000, [old]);
  settle(simulation);
  // It does not stop in a minority, so nobody may replace it.
  simulation.network.isolate([old]);
  expect(serversLater(simulation)).toEqual([old.name]);
});
