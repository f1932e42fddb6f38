/** Simulates one primary whose replicas vote, without a witness. The node timeout is 2 s. */
import { expect } from "bun:test";
import { must } from "./layout.ts";
import {
  asking,
  awaitServer,
  awaitVoters,
  formShard,
  infoField,
  runShardSchedule,
  serversLater,
  settle,
} from "./one-shard.ts";
import { scenario } from "./scenario.ts";

const few = { runs: 10, isQuick: true, ...asking };

for (const replicas of [2, 3, 4, 5]) {
  scenario(`one primary after another dies, with ${replicas} replicas`, few, (simulation) => {
    formShard(simulation, replicas);
    for (let round = 0; round < 3; round++) {
      awaitVoters(simulation, replicas + 1);
      for (const node of simulation.nodes) expect(infoField(node, "automatic_failover")).toBe("1");
      awaitServer(simulation, 0).crash();
      awaitServer(simulation, 3000);
      simulation.run(1000);
      settle(simulation);
    }
  });

  scenario(
    `random faults and changes of voters, with ${replicas} replicas`,
    { ...few, runs: 30, losesUnsynced: true },
    (simulation) => runShardSchedule(simulation, replicas, 2),
  );
}

scenario(
  "a primary that is cut off stops, and is replaced",
  { ...few, isQuick: false },
  (simulation) => {
    const [a, b, c] = formShard(simulation, 2);
    simulation.network.isolate([a]);
    const next = awaitServer(simulation, 5000, [b, c]);
    simulation.until("A stops", 2000, () => !a.serves(100));
    settle(simulation);
    expect(serversLater(simulation)).toEqual([next.name]);
  },
);

scenario("the replica with the most data wins", { ...few, runs: 20 }, (simulation) => {
  const [a, ...replicas] = formShard(simulation, 2);
  const behind = simulation.prng.pick(replicas);
  simulation.network.block(a, behind);
  simulation.run(1000);
  a.crash();
  expect(awaitServer(simulation, 3000).name).not.toBe(behind.name);
});

scenario("the former primary votes as soon as it returns", few, (simulation) => {
  const [a] = formShard(simulation, 2);
  a.crash();
  const second = awaitServer(simulation, 3000);
  simulation.run(5000);
  expect(infoField(second, "automatic_failover")).toBe("0");
  // The second primary must not take itself for one with a single replica, which needs no majority.
  simulation.network.isolate([second]);
  a.start();
  const others = simulation.nodes.filter((node) => node !== second);
  const third = awaitServer(simulation, 10_000, others);
  expect(serversLater(simulation)).toEqual([third.name]);
  settle(simulation);
});

scenario("all lose power: the primary serves with one replica, not alone", few, (simulation) => {
  const [a, b] = formShard(simulation, 2);
  for (const node of simulation.nodes) node.crash();
  a.start();
  simulation.run(12_000);
  expect(a.serves(100)).toBe(false);
  b.start();
  awaitServer(simulation, 12_000);
  settle(simulation);
  awaitServer(simulation, 0).crash();
  awaitServer(simulation, 3000);
});

scenario("manual failovers work while a node is down", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  c.crash();
  must(b, { kind: "failover", mode: "normal" });
  awaitServer(simulation, 1000, [b]);
  settle(simulation);
  b.crash();
  must(a, { kind: "failover", mode: "force" });
  awaitServer(simulation, 1000, [a]);
  settle(simulation);
  awaitVoters(simulation, 3);
});

scenario("the last node serves after TAKEOVER, and all vote again later", few, (simulation) => {
  const [a, b, c] = formShard(simulation, 2);
  a.crash();
  b.crash();
  simulation.run(6000);
  expect(c.serves(100)).toBe(false);
  must(c, { kind: "failover", mode: "takeover" });
  awaitServer(simulation, 3000, [c]);
  settle(simulation);
  awaitVoters(simulation, 3);
});
