import { expect } from "bun:test";
import { scenario } from "../../../simulator/scenario.ts";
import { formBoxes, settle, siteDirectives, tell } from "../../../support/cluster/boxes.ts";

const options = { runs: 10, directives: siteDirectives, isQuick: true };

scenario("a box that is cut off loses at most two seconds of writes", options, (simulation) => {
  const [[a, f], [, d]] = formBoxes(simulation);
  simulation.network.isolate([a, f]);
  simulation.until("A holds writes back", 2000, () => !a.serves(100));
  expect(a.core.queries.state).toBe("ok");
  simulation.until("its replica takes over", 8000, () => d.serves(100));
  // A client writes ten times a second.
  expect(simulation.writes.countLost(100, d.data.values.get(100))).toBeLessThanOrEqual(20);
});

scenario("a short interruption only delays writes", options, (simulation) => {
  const [[a, f]] = formBoxes(simulation);
  simulation.network.isolate([a, f]);
  simulation.run(2200);
  expect(a.lacksLease).toBe(true);
  expect(a.core.queries.hasLostMajority).toBe(true);
  simulation.network.heal();
  simulation.until("A confirms writes again", 3000, () => {
    expect(a.core.queries.state).toBe("ok");
    return a.serves(100);
  });
});

scenario(
  "a winner that awaits its first lease has not lost the majority",
  options,
  (simulation) => {
    const [[a], [, d]] = formBoxes(simulation);
    simulation.network.delayMaxMs = 100;
    a.crash();
    simulation.until("its replica takes over", 12_000, () => {
      expect(d.core.queries.hasLostMajority).toBe(false);
      return d.serves(100);
    });
  },
);

scenario("the lease needs only one of the other boxes", options, (simulation) => {
  const [[a], second] = formBoxes(simulation);
  for (const node of second) simulation.network.block(a, node);
  for (let count = 0; count < 150; count++) {
    simulation.run(100);
    expect(a.serves(100)).toBe(true);
  }
});

scenario("a ping that is lost does not end the lease for good", options, (simulation) => {
  const [[a], [b], [c]] = formBoxes(simulation);
  for (const node of [b, c]) simulation.network.blockOneWay(node, a);
  simulation.run(900);
  simulation.network.heal();
  simulation.run(4000);
  expect(a.serves(100)).toBe(true);
});

scenario("a box with two of three primaries is no majority", options, (simulation) => {
  const [[a], [b, d], [, e]] = formBoxes(simulation);
  d.admin({ kind: "failover", mode: "normal" });
  simulation.until("the second box has two primaries", 5000, () => d.serves(100));
  simulation.until("A follows", 5000, () => a.data.linkUp);
  simulation.run(2000);
  simulation.network.isolate([b, d]);
  simulation.until("it holds writes back", 2000, () => !b.serves(6000) && !d.serves(100));
  simulation.until("the others take over", 15_000, () => a.serves(100) && e.serves(6000));
  expect([b, d].map(({ core }) => core.queries.state)).toEqual(["fail", "fail"]);
  simulation.healAndAgree();
  expect([a.owns(100), e.owns(6000)]).toEqual([true, true]);
});

scenario("a restarted node follows the boxes' votes when it is told", options, (simulation) => {
  const [[, f]] = formBoxes(simulation);
  f.admin({ kind: "failover", mode: "normal" });
  simulation.until("F is a primary", 5000, () => f.serves(12_000));
  f.crash();
  f.start();
  expect(f.core.queries.siteFacts.hasVote).toBe(true);
  tell(f, simulation);
  expect(f.core.queries.siteFacts).toMatchObject({ hasVote: false, voterCount: 3 });
});

scenario(
  "a primary that was replaced during a cut confirms nothing when that ends",
  options,
  (simulation) => {
    const [[a, f], [, d]] = formBoxes(simulation);
    // A node that is overloaded waits longer, too, before it gives up.
    a.configure({ nodeTimeoutMs: 9000 + simulation.prng.below(20_000) });
    simulation.network.isolate([a, f]);
    // Its own connections to the voters come back first.
    const { network } = simulation;
    const connect = network.connect.bind(network);
    network.connect = (source, address, ip) =>
      connect(source, address === a.address ? 0 : address, ip);
    simulation.until("its replica takes over", 8000, () => d.serves(100));
    network.heal();
    network.isolate([f]);
    network.block(a, d);
    for (let ms = 0; a.owns(100); ms++) {
      expect([a.serves(100), ms < 20_000]).toEqual([false, true]);
      simulation.run(1);
    }
    network.connect = connect;
  },
);

function cutOffWhenSettled(simulation) {
  const [[a, f], [, d]] = formBoxes(simulation);
  settle(simulation);
  simulation.network.isolate([a, f]);
  simulation.until("its replica takes over", 8000, () => d.serves(100));
  return simulation.writes.countLost(100, d.data.values.get(100));
}

scenario("the lease of a settled primary ends between two ticks", options, (simulation) => {
  expect(cutOffWhenSettled(simulation)).toBeLessThanOrEqual(18);
});

scenario(
  "the simulator catches a lease that lasts until the next tick",
  { ...options, sabotage: { skipsLeaseCheck: true } },
  (simulation) => {
    const [[a]] = formBoxes(simulation);
    // Without changed facts, nothing but its ticks reaches the core.
    a.onReplicationChanged = () => {};
    // A tick may happen to come just when the lease ends, so one cut is not always enough.
    const cutRepeatedly = () => {
      for (let cut = 0; cut < 5; cut++) {
        settle(simulation);
        simulation.network.isolate([a]);
        simulation.run(3000);
        simulation.network.heal();
      }
    };
    expect(cutRepeatedly).toThrow("after the end of its lease");
  },
);
