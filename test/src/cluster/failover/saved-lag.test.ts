import { describe, expect } from "bun:test";
import { must } from "../../../simulator/layout.ts";
import { awaitVoters, formShard } from "../../../simulator/one-shard.ts";
import { scenario } from "../../../simulator/scenario.ts";
import { formBoxes, settle, siteDirectives, tell } from "../../../support/cluster/boxes.ts";

const options = {
  runs: 10,
  directives: siteDirectives,
  appendOnly: true,
  losesUnsynced: true,
  isQuick: true,
};
const listed = { ...options, directives: { ...siteDirectives, asksForVotes: true } };

/** Returns the means to disturb a site in which A is the primary of slot 100. */
function siteOf(simulation, order) {
  const primary = simulation.node("A");
  const others = simulation.nodes.filter((node) => node !== primary);
  for (const node of simulation.nodes) order(node);
  settle(simulation);
  const start = (...nodes) => {
    for (const node of nodes) {
      node.start();
      order(node);
    }
  };
  const isReplaced = () => others.some((node) => node.up && node.owns(100));
  return {
    primary,
    replicas: others.filter(({ core }) => core.queries.primaryId === primary.id),
    start,
    /** All nodes lose power, and the primary stays off. Returns true if another node takes over. */
    electsAfterOutage() {
      for (const node of simulation.nodes) if (node.up) node.crash();
      simulation.network.heal();
      simulation.run(1000);
      start(...others);
      simulation.run(12_000);
      return isReplaced();
    },
  };
}

const orderOneShard = (node) => node.handle({ kind: "site", voterIds: null, isUnfit: false });

function threeShards(simulation) {
  formBoxes(simulation);
  return siteOf(simulation, (node) => tell(node, simulation));
}

function oneShard(simulation) {
  formShard(simulation, 2);
  awaitVoters(simulation, 3);
  return siteOf(simulation, orderOneShard);
}

function withWitness(simulation) {
  const [primary] = formShard(simulation, 1);
  const witness = simulation.add("W", { isWitness: true });
  must(witness, { kind: "meet", ip: "127.0.0.1", port: String(primary.port), busPort: null });
  simulation.healAndAgree();
  return siteOf(simulation, orderOneShard);
}

const recordsOf = ({ disk }) => / lagging (\S+)/.exec(Buffer.from(disk()).toString())?.[1] ?? "";

/** Returns the largest number of times that any node saves nodes.conf during `run`. */
function countSaves({ nodes }, run) {
  const counts = nodes.map(() => 0);
  for (const [index, node] of nodes.entries()) {
    const { save } = node;
    node.save = (...args) => {
      counts[index]++;
      save.apply(node, args);
    };
  }
  run();
  return Math.max(...counts);
}

describe.each([
  ["three shards", threeShards, options],
  ["one shard", oneShard, listed],
  ["a witness", withWitness, options],
])("after a power failure in a site with %s", (_, form, settings) => {
  scenario("a replica with a slow link waits for its primary", settings, (simulation) => {
    const { primary, replicas, start, electsAfterOutage } = form(simulation);
    for (const replica of replicas) simulation.network.slowReplication(replica, 300);
    expect(countSaves(simulation, () => simulation.run(15_000))).toBeLessThanOrEqual(6);
    expect(electsAfterOutage()).toBe(false);
    start(primary);
    simulation.healAndAgree();
    expect(simulation.writes.countLost(100, primary.data.values.get(100))).toBeLessThanOrEqual(20);
  });

  scenario("a replica that lost power 4 s earlier is not elected", settings, (simulation) => {
    const { replicas, electsAfterOutage } = form(simulation);
    const [early, other] = replicas;
    if (other !== undefined) other.options = { ...other.options, replicaNoFailover: true };
    early.crash();
    simulation.run(4000);
    expect(electsAfterOutage()).toBe(false);
    must(early, { kind: "failover", mode: "force" });
    simulation.until("an operator has promoted it", 3000, () => early.owns(100));
  });

  scenario("a replica that has caught up is elected", settings, (simulation) => {
    const { replicas, electsAfterOutage } = form(simulation);
    expect(countSaves(simulation, () => simulation.run(10_000))).toBe(0);
    for (const replica of replicas) simulation.network.slowReplication(replica, 300);
    simulation.run(6000);
    expect(recordsOf(replicas[0])).toContain(replicas[0].id);
    simulation.network.heal();
    simulation.run(2500);
    expect(simulation.nodes.map(recordsOf).join("")).toBe("");
    expect(electsAfterOutage()).toBe(true);
  });
});

scenario("the only voter that knows of the lag restarts alone", options, (simulation) => {
  const { primary, replicas, start } = threeShards(simulation);
  for (const name of "BD") simulation.network.block(primary, simulation.node(name));
  simulation.run(4500);
  primary.crash();
  simulation.node("C").crash();
  start(simulation.node("C"));
  simulation.run(15_000);
  expect(replicas[0].owns(100)).toBe(false);
});

scenario("a voter that was off while a replica caught up votes for it", options, (simulation) => {
  const { replicas, start, electsAfterOutage } = threeShards(simulation);
  const [replica] = replicas;
  const voter = simulation.node("C");
  replica.crash();
  simulation.until("the lag is saved", 3200, () => recordsOf(voter).includes(replica.id));
  voter.crash();
  start(replica);
  simulation.run(4000);
  expect(electsAfterOutage()).toBe(true);
});

scenario("a replica that has never been current is not elected", options, (simulation) => {
  const { primary, replicas, electsAfterOutage } = threeShards(simulation);
  const newcomer = simulation.node("E");
  replicas[0].crash();
  simulation.network.slowReplication(newcomer, 300);
  must(newcomer, { kind: "replicate", nodeId: primary.id, dbEmpty: false });
  simulation.run(20_000);
  expect(newcomer.data.values.has(100)).toBe(true);
  expect(electsAfterOutage()).toBe(false);
});

scenario("a replica that has missed a change of primary is not elected", listed, (simulation) => {
  const { primary, replicas, start } = oneShard(simulation);
  const [absent, successor] = replicas;
  simulation.network.isolate([absent]);
  must(successor, { kind: "failover", mode: "normal" });
  simulation.run(4500);
  expect(successor.serves(100)).toBe(true);
  expect(recordsOf(primary)).toContain(absent.id);
  successor.crash();
  primary.crash();
  primary.options = { ...primary.options, replicaNoFailover: true };
  simulation.network.heal();
  start(primary);
  simulation.run(15_000);
  expect(absent.owns(100)).toBe(false);
});

scenario("a flapping replica causes few writes, and can still take over", options, (simulation) => {
  const { primary, replicas } = withWitness(simulation);
  const [replica] = replicas;
  const flapForMinute = () => {
    for (let round = 0; round < 8; round++) {
      simulation.network.slowReplication(replica, 500);
      simulation.run(5000);
      expect(recordsOf(simulation.node("W"))).toContain(replica.id);
      simulation.network.heal();
      simulation.run(2500);
    }
  };
  flapForMinute();
  expect(countSaves(simulation, flapForMinute)).toBeLessThanOrEqual(4);
  primary.crash();
  simulation.until("the replica takes over", 10_000, () => replica.serves(100));
});

scenario(
  "a primary that hands over does not clear the way for a replica with less data",
  options,
  (simulation) => {
    const { primary, replicas } = threeShards(simulation);
    simulation.network.slowReplication(replicas[0], 500);
    simulation.run(6000);
    primary.core["context"].handOver.isPossible = true;
    expect(primary.onReplicaAhead()).toBe(true);
    simulation.run(3000);
    expect(replicas[0].owns(100)).toBe(false);
  },
);

scenario(
  "a new voter does not elect a replica whose primary it never heard",
  options,
  (simulation) => {
    const { primary, replicas } = threeShards(simulation);
    const [replica] = replicas;
    simulation.network.isolate([replica]);
    simulation.run(4500);
    primary.crash();
    const newcomer = simulation.add("N");
    must(newcomer, { kind: "meet", ip: "127.0.0.1", port: String(replica.port), busPort: null });
    simulation.network.heal();
    const voterIds = [newcomer.id, replica.id, simulation.node("C").id];
    for (const node of simulation.nodes) node.handle({ kind: "site", voterIds, isUnfit: false });
    simulation.until("the replica is refused", 30_000, () =>
      simulation.transcript().includes("never seen its master serve"),
    );
    expect(replica.owns(100)).toBe(false);
  },
);
