import { expect, spyOn } from "bun:test";
import * as savedLag from "../../../../src/cluster/failover/saved-lag.ts";
import { durableOptions, formDurable } from "../../../simulator/durable/schedules.ts";
import { scenario } from "../../../simulator/scenario.ts";
import { countEvents, formBoxes, settle, siteDirectives } from "../../../support/cluster/boxes.ts";

const options = { runs: 10, directives: siteDirectives, isQuick: true };

scenario("a settled node ticks once a second, and keeps its lease", options, (simulation) => {
  const [[a, f]] = formBoxes(simulation);
  settle(simulation);
  // A voter's question about a replica's lag (`watchLag`) may be under way at a tick, which causes an early one.
  using _noQuestions = spyOn(savedLag, "reviewLag").mockReturnValue([]);
  simulation.run(1000);
  for (const node of [a, f]) expect(countEvents(simulation, node, 20_000).tick).toBe(20);
  for (let count = 0; count < 50; count++) {
    simulation.run(100);
    expect([a.serves(100), a.core.queries.siteFacts.currentIds.length]).toEqual([true, 1]);
  }
});

const changes = {
  "a directive": (node) => node.configure({ announceHostname: "other" }),
  "a command": (node) => node.admin({ kind: "failover", mode: "normal" }),
  "a closed link": (node) => node.onClosed([...node["sockets"].values()][0], "reset"),
};
for (const [name, change] of Object.entries(changes)) {
  scenario(`${name} brings back ten ticks a second at once`, options, (simulation) => {
    const [[, f]] = formBoxes(simulation);
    settle(simulation);
    change(f);
    expect(f.core.isSettled).toBe(false);
    expect(countEvents(simulation, f, 3000).tick).toBe(30);
  });
}

scenario(
  "a sleep counts towards the wait of a durable write",
  { ...durableOptions, runs: 10, directives: { isDurable: true, nodeTimeoutMs: 5000 } },
  (simulation) => {
    const [primary] = formDurable(simulation);
    settle(simulation);
    while (countEvents(simulation, primary, 1).tick === 0);
    simulation.run(90);
    simulation.network.isolate([primary]);
    // The next tick is as late as it may be.
    primary["nextTickMs"] = simulation.nowMs + 900;
    simulation.run(1250);
    expect(primary.core.durable.service).toBe("waiting");
  },
);

scenario("a node with slow links does not settle", options, (simulation) => {
  const [[a]] = formBoxes(simulation);
  settle(simulation);
  simulation.network.delayMinMs = 200;
  simulation.network.delayMaxMs = 210;
  simulation.run(2000);
  expect(countEvents(simulation, a, 20_000).tick).toBe(200);
});

scenario(
  "the voters of a settled site soon ping a silent primary",
  { ...options, directives: { nodeTimeoutMs: 15_000 } },
  (simulation) => {
    const [[a, f], [b, d], [c]] = formBoxes(simulation);
    settle(simulation);
    simulation.network.isolate([a, f]);
    const hasPinged = ({ core }) => core["context"].state.find(a.id).pingSentMs !== 0;
    simulation.run(2200);
    expect([b, c, d].map(hasPinged)).toEqual([true, true, true]);
    simulation.run(1000);
    expect(d.core.tickSlackMs).toBe(0);
  },
);
