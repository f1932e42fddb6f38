/**
 * Simulates clusters with failures: elections, partitions, manual failovers, migration and random events. Canary tests
 * check that a broken core is detected.
 */

import { expect, test } from "bun:test";
import type { ClusterEffect } from "../../src/cluster/effects.ts";
import { runOf } from "../support/cluster/messages.ts";
import { BrokenInvariant } from "./checks.ts";
import { formCluster, must } from "./layout.ts";
import { scenario, seeds } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";
import { Simulation } from "./simulation.ts";

const oneEach = ["A", "B", "C"];

function isPrimary(node: SimNode): boolean {
  return (
    node.up &&
    node.core.queries.isPrimary &&
    (node.core.queries.claim?.slots.some(Boolean) ?? false)
  );
}

scenario("no fault: six nodes form a cluster", { runs: 3 }, (simulation) => {
  for (const name of "ABCDEF") simulation.add(name);
  const { nodes } = simulation;
  const [first] = nodes as [SimNode];
  const bounds = ["0", "5460", "5461", "10922", "10923", "16383"];
  for (const [i, node] of nodes.entries()) {
    must(node, { kind: "setConfigEpoch", epoch: String(i + 1) });
    if (i < 3) must(node, { kind: "addSlotsRange", bounds: bounds.slice(2 * i, 2 * i + 2) });
    if (node === first) continue;
    must(node, { kind: "meet", ip: "127.0.0.1", port: String(first.port), busPort: null });
  }
  simulation.until("all know all", 30_000, () =>
    nodes.every(({ core }) => {
      const known = core.queries.config().nodes;
      return known.length === 6 && known.every(({ flags }) => (flags & 1) !== 0);
    }),
  );
  for (const [i, replica] of nodes.slice(3).entries()) {
    const nodeId = (nodes[i] as SimNode).id;
    must(replica, { kind: "replicate", nodeId, dbEmpty: true });
  }
  simulation.until("the cluster is formed", 60_000, () => simulation.agreed());
  const { core } = simulation.node("A");
  expect(core.queries.size).toBe(3);
  expect(core.queries.info()).toContain("cluster_state:ok\r\ncluster_slots_assigned:16384\r\n");
});

scenario("no epochs set: collisions are resolved", { runs: 3 }, (simulation) => {
  for (const name of "ABCD") simulation.add(name);
  const [first] = simulation.nodes as [SimNode];
  const bounds = ["0", "4095", "4096", "8191", "8192", "12287", "12288", "16383"];
  for (const [i, node] of simulation.nodes.entries()) {
    must(node, { kind: "addSlotsRange", bounds: bounds.slice(2 * i, 2 * i + 2) });
    if (node === first) continue;
    must(first, { kind: "meet", ip: "127.0.0.1", port: String(node.port), busPort: null });
  }
  const epochs = (): Set<number> =>
    new Set(first.core.queries.config().nodes.map(({ configEpoch }) => configEpoch));
  simulation.until("four epochs", 30_000, () => simulation.agreed() && epochs().size === 4);
});

scenario(
  "crash primary: its replica takes over within node timeout + 2 s",
  { runs: 6 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    const replica = simulation.node("D");
    old.crash();
    const tookMs = simulation.until("D serves", 20_000, () => isPrimary(replica));
    expect(tookMs).toBeLessThanOrEqual(2000 + 2000);
    simulation.until("ok again", 2000, () =>
      simulation.nodes.every(({ up, core }) => !up || core.queries.state === "ok"),
    );
    expect(simulation.node("B").core.queries.nodes(false)).toContain(" master,fail ");
    simulation.run(3000);
    old.start();
    simulation.until("A follows D", 10_000, () => old.core.queries.primaryId === replica.id);
    simulation.healAndAgree();
    expect(isPrimary(replica)).toBe(true);
  },
);

scenario("crash replica: no slot changes its owner", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  simulation.node("E").crash();
  simulation.run(8000);
  expect(simulation.node("A").core.queries.nodes(false)).toContain(" slave,fail ");
  for (const name of oneEach) expect(isPrimary(simulation.node(name))).toBe(true);
  simulation.healAndAgree();
  for (const name of oneEach) expect(isPrimary(simulation.node(name))).toBe(true);
});

scenario("crash two of three primaries: no majority, no promotion", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  simulation.node("A").crash();
  simulation.node("B").crash();
  simulation.run(20_000);
  expect(simulation.node("C").core.queries.state).toBe("fail");
  expect([isPrimary(simulation.node("D")), isPrimary(simulation.node("E"))]).toEqual([
    false,
    false,
  ]);
  simulation.healAndAgree();
});

scenario(
  "crash all nodes: the cluster is the same after the restart",
  { runs: 3 },
  (simulation) => {
    formCluster(simulation, oneEach);
    for (const node of simulation.nodes) node.crash();
    simulation.run(5000);
    simulation.healAndAgree();
    for (const name of oneEach) expect(isPrimary(simulation.node(name))).toBe(true);
  },
);

scenario("partition, isolate primary, symmetric", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const alone = simulation.node("A");
  simulation.network.isolate([alone]);
  simulation.until("D serves", 20_000, () => isPrimary(simulation.node("D")));
  simulation.until("A stops", 10_000, () => alone.core.queries.state === "fail");
  simulation.healAndAgree();
  expect(alone.core.queries.primaryId).toBe(simulation.node("D").id);
});

scenario("partition, primary sends but does not receive, asymmetric", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const deaf = simulation.node("A");
  for (const node of simulation.nodes)
    if (node !== deaf) simulation.network.blockOneWay(node, deaf);
  simulation.run(15_000);
  simulation.healAndAgree();
});

scenario("partition, primary receives but does not send, asymmetric", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const mute = simulation.node("B");
  for (const node of simulation.nodes)
    if (node !== mute) simulation.network.blockOneWay(mute, node);
  simulation.run(15_000);
  simulation.healAndAgree();
});

scenario(
  "partition 2-4: a primary and a foreign replica in the minority",
  { runs: 4 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const minority = ["A", "E"].map((name) => simulation.node(name));
    simulation.network.isolate(minority);
    simulation.until("D serves", 20_000, () => isPrimary(simulation.node("D")));
    expect(isPrimary(simulation.node("E"))).toBe(false);
    simulation.healAndAgree();
  },
);

scenario("partition, a primary from two primaries without slots", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  const primary = simulation.node("A");
  const idle = ["X", "Y"].map((name) => simulation.add(name));
  for (const { port } of idle) {
    must(primary, { kind: "meet", ip: "127.0.0.1", port: String(port), busPort: null });
  }
  simulation.until("eight nodes agree", 10_000, () => simulation.agreed());
  for (const node of idle) simulation.network.block(node, primary);
  simulation.run(15_000);
  // They cannot reach it, but the nodes that vote can.
  expect(simulation.node("B").core.queries.nodes(false)).not.toContain(",fail ");
  expect(isPrimary(primary)).toBe(true);
  simulation.healAndAgree();
});

scenario("partition, two of three primaries from each other only", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  simulation.network.block(simulation.node("A"), simulation.node("B"));
  simulation.run(20_000);
  simulation.healAndAgree();
});

scenario("loss of one message in ten, delays up to 200 ms", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  simulation.network.loss = 0.1;
  simulation.network.delayMaxMs = 200;
  simulation.run(10_000);
  simulation.node("C").crash();
  simulation.run(20_000);
  simulation.healAndAgree();
});

scenario("primary comes back on another port", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  const mover = simulation.node("B");
  mover.crash();
  simulation.run(500);
  mover.moveTo(7100);
  mover.start();
  simulation.healAndAgree();
  expect(simulation.node("E").core.queries.nodes(false)).toContain("127.0.0.1:7100@17100");
});

scenario("CLUSTER FAILOVER: no write is lost, nobody else moves", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const old = simulation.node("A");
  const replica = simulation.node("D");
  must(replica, { kind: "failover", mode: "normal" });
  simulation.until("D serves", 3000, () => isPrimary(replica));
  expect(replica.data.values.get(100)?.atMs).toBeGreaterThanOrEqual(
    old.data.values.get(100)?.atMs ?? 0,
  );
  simulation.until("A follows", 3000, () => old.core.queries.primaryId === replica.id);
  expect(old.paused).toBe(false);
  simulation.healAndAgree();
});

scenario("CLUSTER FAILOVER to and fro: nobody waits for votes", { runs: 4 }, (simulation) => {
  formCluster(simulation, oneEach);
  const pair = [simulation.node("A"), simulation.node("D")] as const;
  for (let round = 0; round < 4; round++) {
    const [from, to] = round % 2 === 0 ? pair : [pair[1], pair[0]];
    must(to, { kind: "failover", mode: "normal" });
    simulation.until(`${to.name} serves`, 1500, () => isPrimary(to));
    simulation.until("the other follows", 1000, () => from.core.queries.primaryId === to.id);
  }
  simulation.healAndAgree();
});

scenario(
  "a primary takes its slots back and dies: new votes are needed",
  { runs: 4 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    const replica = simulation.node("D");
    must(replica, { kind: "failover", mode: "normal" });
    simulation.until("D serves", 3000, () => isPrimary(replica));
    simulation.until("A follows", 3000, () => old.core.queries.primaryId === replica.id);
    must(old, { kind: "failover", mode: "force" });
    simulation.until("A serves again", 3000, () => isPrimary(old));
    simulation.until("D follows", 3000, () => replica.core.queries.primaryId === old.id);
    simulation.until("D has its data", 3000, () => replica.data.linkUp);
    old.crash();
    simulation.until("D serves", 20_000, () => isPrimary(replica));
    simulation.until("all follow D", 1000, () =>
      simulation.nodes.every(
        ({ up, core }) => !up || core.queries.endpointOfSlot(0, false)?.port === replica.port,
      ),
    );
    simulation.healAndAgree();
  },
);

scenario(
  "CLUSTER FAILOVER while the primary is unreachable gives up",
  { runs: 2 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const primary = simulation.node("A");
    const replica = simulation.node("D");
    simulation.network.block(primary, replica);
    must(replica, { kind: "failover", mode: "normal" });
    simulation.run(6000);
    expect(isPrimary(replica)).toBe(false);
    expect(simulation.lines.some((line) => line.endsWith("D Manual failover timed out."))).toBe(
      true,
    );
    simulation.healAndAgree();
  },
);

scenario("CLUSTER FAILOVER FORCE with the primary just dead", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  simulation.node("A").crash();
  simulation.run(300);
  must(simulation.node("D"), { kind: "failover", mode: "force" });
  simulation.until("D serves", 1500, () => isPrimary(simulation.node("D")));
  simulation.healAndAgree();
});

scenario("CLUSTER FAILOVER TAKEOVER without a majority", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  for (const name of oneEach) simulation.node(name).crash();
  simulation.run(3000);
  for (const name of "DEF") must(simulation.node(name), { kind: "failover", mode: "takeover" });
  simulation.until("three new primaries", 20_000, () =>
    [..."DEF"].every((name) => simulation.node(name).core.queries.state === "ok"),
  );
  simulation.healAndAgree();
  for (const name of "DEF") expect(isPrimary(simulation.node(name))).toBe(true);
});

scenario(
  "CLUSTER FAILOVER TAKEOVER by a replica that has restarted: all follow it",
  { runs: 3 },
  (simulation) => {
    formCluster(simulation, oneEach);
    const old = simulation.node("A");
    const replica = simulation.node("D");
    must(old, { kind: "bumpEpoch" });
    simulation.run(3000);
    replica.crash();
    replica.start();
    simulation.until("D has its data", 10_000, () => replica.data.linkUp);
    old.crash();
    must(replica, { kind: "failover", mode: "takeover" });
    simulation.until("all follow D", 1000, () =>
      simulation.nodes.every(
        ({ up, core }) => !up || core.queries.endpointOfSlot(0, false)?.port === replica.port,
      ),
    );
    simulation.healAndAgree();
  },
);

scenario(
  "primary dies during a new replica's first synchronization: the replica with the data wins",
  { runs: 4 },
  (simulation) => {
    formCluster(simulation, ["A", "B"]);
    const [busy, primary, fresh, replica] = [..."ABDE"].map((name) => simulation.node(name)) as [
      SimNode,
      SimNode,
      SimNode,
      SimNode,
    ];
    // The stream of the other shard is far ahead of this one's.
    busy.data.fill(1_000_000);
    simulation.run(500);
    must(fresh, { kind: "replicate", nodeId: primary.id, dbEmpty: false });
    simulation.run(200);
    primary.crash();
    simulation.until("a replica of B serves", 20_000, () => isPrimary(fresh) || isPrimary(replica));
    expect(isPrimary(replica)).toBe(true);
    simulation.healAndAgree();
  },
);

scenario(
  "primary dies during its only replica's first synchronization: its slots wait for it",
  { runs: 4, directives: { nodeTimeoutMs: 2000, replicaValidityFactor: 0 } },
  (simulation) => {
    formCluster(simulation, ["A"]);
    const primary = simulation.node("B");
    const fresh = simulation.node("D");
    must(fresh, { kind: "replicate", nodeId: primary.id, dbEmpty: false });
    simulation.run(200);
    primary.crash();
    simulation.run(10_000);
    fresh.crash();
    simulation.run(500);
    // The data and the information whose data it is are on disk.
    fresh.start();
    simulation.run(10_000);
    expect(isPrimary(fresh)).toBe(false);
    simulation.healAndAgree();
    expect(isPrimary(primary)).toBe(true);
  },
);

scenario(
  "the winner of an election dies before its sibling has synchronized: the sibling takes over",
  { runs: 4, directives: { allowReplicaMigration: false } },
  (simulation) => {
    formCluster(simulation, ["A", "A"]);
    const rivals = [..."DE"].map((name) => simulation.node(name)) as [SimNode, SimNode];
    simulation.network.block(...rivals);
    simulation.node("A").crash();
    simulation.until("one serves", 20_000, () => rivals.some(isPrimary));
    const [winner, sibling] = isPrimary(rivals[0]) ? rivals : [rivals[1], rivals[0]];
    simulation.until("the other follows", 5000, () => sibling.core.queries.primaryId === winner.id);
    winner.crash();
    simulation.until("the other serves", 20_000, () => isPrimary(sibling));
    simulation.healAndAgree();
  },
);

scenario("orphaned primary: a spare replica migrates to it", { runs: 3 }, (simulation) => {
  // C has a replica, too: without one it could be the first to get the spare.
  formCluster(simulation, ["A", "A", "B", "C"]);
  simulation.node("F").crash();
  simulation.until("B has a replica again", 30_000, () =>
    [..."DE"].some(
      (name) => simulation.node(name).core.queries.primaryId === simulation.node("B").id,
    ),
  );
  simulation.healAndAgree();
});

scenario("slot moved by SETSLOT while a primary crashes", { runs: 3 }, (simulation) => {
  formCluster(simulation, oneEach);
  const source = simulation.node("A");
  const target = simulation.node("B");
  const set = (node: SimNode, ...action: string[]): void =>
    must(node, { kind: "setSlot", slot: "101", action, keysInSlot: 0 });
  set(target, "IMPORTING", source.id);
  set(source, "MIGRATING", target.id);
  simulation.node("C").crash();
  simulation.run(1500);
  set(target, "NODE", target.id);
  set(source, "NODE", target.id);
  simulation.healAndAgree();
  for (const { core } of simulation.nodes) {
    expect(core.queries.endpointOfSlot(101, false)?.port).toBe(target.port);
  }
});

scenario("forgotten node stays away for a minute", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  const gone = simulation.node("F");
  gone.crash();
  const others = simulation.nodes.filter((node) => node !== gone);
  for (const node of others) must(node, { kind: "forget", nodeId: gone.id });
  simulation.run(50_000);
  for (const { core } of others) expect(core.queries.config().nodes.length).toBe(5);
});

scenario("a node that is forgotten by one node is forgotten by all", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  const gone = simulation.node("F");
  gone.crash();
  const others = simulation.nodes.filter((node) => node !== gone);
  must(simulation.node("B"), { kind: "forget", nodeId: gone.id });
  simulation.run(1000);
  for (const { core } of others) expect(core.queries.config().nodes.length).toBe(5);
  // Tools send the command to every node.
  must(simulation.node("A"), { kind: "forget", nodeId: gone.id });
  simulation.run(50_000);
  for (const { core } of others) expect(core.queries.config().nodes.length).toBe(5);
});

scenario("PUBLISH reaches every node once", { runs: 2 }, (simulation) => {
  formCluster(simulation, oneEach);
  const bytes = new TextEncoder().encode("news");
  simulation.node("D").handle({ kind: "publish", body: runOf("publish", [bytes, bytes]) });
  simulation.node("D").handle({ kind: "publish", body: runOf("publishShard", [bytes, bytes]) });
  simulation.run(500);
  const counts = simulation.nodes.map(({ published }) => published.length);
  // SPUBLISH is sent only within D's shard, which is A and D.
  expect(counts).toEqual([2, 1, 1, 0, 1, 1]);
});

/** Causes random crashes, restarts, partitions and loss. Every step is checked. */
function chaos(simulation: Simulation, rounds: number): void {
  const { prng, network, nodes } = simulation;
  for (let round = 0; round < rounds; round++) {
    switch (prng.below(6)) {
      case 0:
        prng.pick(nodes).crash();
        break;
      case 1:
        for (const node of nodes) if (!node.up) node.start();
        break;
      case 2:
        network.block(prng.pick(nodes), prng.pick(nodes));
        break;
      case 3:
        network.blockOneWay(prng.pick(nodes), prng.pick(nodes));
        break;
      case 4:
        network.isolate([prng.pick(nodes)]);
        break;
      default:
        network.heal();
        network.loss = prng.below(20) / 100;
        network.delayMaxMs = 20 + prng.below(400);
    }
    simulation.run(300 + prng.below(4000));
  }
}

scenario("chaos: crashes, partitions, loss", { runs: 12 }, (simulation) => {
  formCluster(simulation, oneEach);
  chaos(simulation, 25);
  simulation.healAndAgree(120_000);
});

scenario("chaos: three replicas of one primary", { runs: 6 }, (simulation) => {
  formCluster(simulation, ["A", "A", "A"]);
  chaos(simulation, 25);
  simulation.healAndAgree(120_000);
});

scenario("chaos: crashes between two effects of one event", { runs: 6 }, (simulation) => {
  formCluster(simulation, oneEach);
  simulation.crashBetweenEffects = 0.002;
  for (let round = 0; round < 10; round++) {
    chaos(simulation, 2);
    for (const node of simulation.nodes) if (!node.up) node.start();
  }
  simulation.healAndAgree(120_000);
});

/** Lets voters crash right after each vote, while the candidates do not learn of each other's epochs. */
function voteAndDie(simulation: Simulation): void {
  formCluster(simulation, ["A", "A", "A"]);
  const rivals = [..."DEF"].map((name) => simulation.node(name));
  simulation.onVote = (voter) => {
    voter.crash();
    simulation.after(5, () => voter.start());
  };
  for (const left of rivals)
    for (const right of rivals) simulation.network.blockOneWay(left, right);
  simulation.network.delayMaxMs = 10;
  simulation.node("A").crash();
  simulation.run(15_000);
  simulation.healAndAgree(120_000);
}

scenario(
  "voters crash after each vote, candidates cannot reach each other",
  { runs: 12 },
  voteAndDie,
);

const isVote = (effect: ClusterEffect): boolean =>
  effect.kind === "send" && effect.message.body.type === "failoverAuthAck";

test("canary: votes that are not saved are caught", () => {
  const effects = (all: readonly ClusterEffect[]): readonly ClusterEffect[] =>
    all.some(isVote) ? all.filter(({ kind }) => kind !== "saveConfig") : all;
  const caught = seeds(40).some((seed) =>
    brokenBy(new Simulation({ seed, sabotage: { effects } }), voteAndDie),
  );
  expect(caught).toBe(true);
});

test("canary: votes that are sent before they are saved are caught", () => {
  const effects = (all: readonly ClusterEffect[]): readonly ClusterEffect[] => [
    ...all.filter(({ kind }) => kind !== "saveConfig"),
    ...all.filter(({ kind }) => kind === "saveConfig"),
  ];
  const caught = seeds(40).some((seed) =>
    brokenBy(new Simulation({ seed, sabotage: { effects } }), voteAndDie),
  );
  expect(caught).toBe(true);
});

function brokenBy(simulation: Simulation, body: (simulation: Simulation) => void): boolean {
  try {
    body(simulation);
    return false;
  } catch (error) {
    if (error instanceof BrokenInvariant && !error.message.startsWith("after")) return true;
    throw error;
  }
}
