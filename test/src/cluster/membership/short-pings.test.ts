import { expect } from "bun:test";
import { scenario } from "../../../simulator/scenario.ts";
import { countEvents, formBoxes, settle, siteDirectives } from "../../../support/cluster/boxes.ts";

const options = { runs: 10, directives: siteDirectives };
const viewOf = (node, other) => node.core["context"].state.find(other.id);

/** Gives the core a short ping, and returns what it sends. */
function answersTo(node, link, type) {
  const event = { kind: "shortPing", linkId: link.id, ping: { type, offset: 1 }, ownOffset: 1 };
  return node.core
    .handle(event, node.clockMs)
    .filter(({ linkId }) => linkId === link.id)
    .map(({ ping, message }) => (ping ? `short ${ping.type}` : `full ${message.body.type}`));
}

scenario(
  "rules 1 and 5: most pings are short, and each link still gets full ones",
  options,
  (simulation) => {
    const [[a], [, d]] = formBoxes(simulation);
    settle(simulation);
    const { messages, shortPing } = countEvents(simulation, a, 64_000);
    // A has ten links, and D never needs its own for a lease.
    expect(messages).toBeWithin(10, 3 * 10);
    expect(d.clockMs - viewOf(d, a).answeredMs).toBeLessThan(31_100);
    expect(shortPing).toBeGreaterThan(5 * 60);
    const { offset } = a.data.facts;
    simulation.run(1200);
    expect(viewOf(a, d).replicationOffset).toBeGreaterThanOrEqual(offset);
    expect(viewOf(d, a).replicationOffset).toBeGreaterThanOrEqual(offset);
  },
);

scenario(
  "rule 1: a replica that offers no short pings gets two full pings a second",
  options,
  (simulation) => {
    const [[a], [, d]] = formBoxes(simulation);
    d.isOld = true;
    settle(simulation);
    expect(countEvents(simulation, d, 20_000).shortPing).toBe(0);
    for (let count = 0; count < 50; count++) {
      simulation.run(100);
      expect(a.clockMs - viewOf(a, d).answeredMs).toBeLessThan(600);
    }
  },
);

scenario("rule 2: a change reaches all nodes with the next pings", options, (simulation) => {
  const [[, f]] = formBoxes(simulation);
  settle(simulation);
  f.configure({ announceHostname: "other" });
  simulation.until("all know the name, long before a full ping is due", 9000, () =>
    simulation.nodes.every((node) => viewOf(node, f).hostname === "other"),
  );
});

scenario(
  "rule 3: a voter that has seen a change renews no lease without a full ping",
  options,
  (simulation) => {
    const [[a], [b]] = formBoxes(simulation);
    settle(simulation);
    const { inboundLink } = viewOf(b, a);
    expect(answersTo(b, inboundLink, "ping")).toEqual(["short pong"]);
    b.configure({});
    expect(answersTo(b, inboundLink, "ping")).toEqual(["short retry"]);
  },
);

for (const type of ["retry", "pong"]) {
  scenario(
    `rules 3 and 4: a short ${type} without an agreement is no answer`,
    options,
    (simulation) => {
      const [[a], [b]] = formBoxes(simulation);
      settle(simulation);
      simulation.network.block(a, b);
      simulation.run(1000);
      const voter = viewOf(a, b);
      const { pingSentMs, answeredMs } = voter;
      if (type === "pong") a.configure({});
      expect(answersTo(a, voter.link, type)).toEqual(["full ping"]);
      expect([voter.pingSentMs, voter.answeredMs]).toEqual([pingSentMs, answeredMs]);
    },
  );
}
