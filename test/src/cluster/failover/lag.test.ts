import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { isTooFarBehind, noteOffset } from "../../../../src/cluster/failover/lag.ts";
import { scenario } from "../../../simulator/scenario.ts";
import { formBoxes, siteDirectives } from "../../../support/cluster/boxes.ts";
import { runOf } from "../../../support/cluster/messages.ts";

const options = { runs: 10, directives: siteDirectives, isQuick: true };

scenario("a primary names only its current replicas", options, (simulation) => {
  const [[a], [, d]] = formBoxes(simulation);
  const isNamed = () => a.core.queries.siteFacts.currentIds.includes(d.id);
  expect(isNamed()).toBe(true);
  // Its link stays up, and it answers on the bus.
  d.data.lagMs = 4000;
  simulation.until("the slow replica is not current", 3000, () => !isNamed());
  d.data.lagMs = 0;
  simulation.until("it has caught up", 6000, isNamed);
  simulation.network.block(a, d);
  simulation.until("the silent replica is not current", 2500, () => !isNamed());
});

scenario(
  "a replica whose link has stalled connects again within seconds",
  options,
  (simulation) => {
    const [[a], [, d]] = formBoxes(simulation);
    for (const { socket } of a.data.clients.values()) socket.send = () => {};
    const isCurrent = () => a.core.queries.siteFacts.currentIds.includes(d.id);
    simulation.until("the replica is behind", 3000, () => !isCurrent());
    simulation.until("it is current again", 4000, isCurrent);
  },
);

test.each([
  ["at any time", (prng) => 1 + prng.below(600), 2900],
  ["about once a second", (prng) => 980 + prng.below(40), 2100],
])("a voter always has a limit for the lag, if messages come %s", (_, nextGapMs, refusedMs) => {
  const prng = new Prng(1);
  const context = { site: {}, nowMs: 0, options: { replicaValidityFactor: 10 } };
  const primary = { isPrimary: true, offsetSamples: [] };
  // The primary writes one byte each millisecond.
  const isRefused = (lagMs) => isTooFarBehind(context, primary, context.nowMs - lagMs);
  for (; context.nowMs < 300_000; context.nowMs += nextGapMs(prng)) {
    noteOffset(context, primary, context.nowMs, true);
    if (context.nowMs > 4000)
      expect([isRefused(1800), isRefused(refusedMs)]).toEqual([false, true]);
  }
});

scenario(
  "a settled replica takes neither a sample nor a sign of life from a published message",
  { ...options, runs: 1 },
  (simulation) => {
    const [[a], [, d]] = formBoxes(simulation);
    simulation.until("the replica is settled", 120_000, () => d.core.isSettled);
    const { context } = d.core;
    const { primary } = context.myself;
    const messages = [a.core.context.message(runOf("publish", ["news", ""]))];
    const nowMs = context.nowMs + 300;
    const isNoted = () => {
      d.core.handle({ kind: "messages", linkId: primary.link.id, messages }, nowMs);
      return [primary.dataReceivedMs === nowMs, primary.offsetSamples.at(-1).atMs === nowMs];
    };
    expect(isNoted()).toEqual([false, false]);
    context.unsettle();
    expect(isNoted()).toEqual([true, true]);
  },
);

function fallBehind(simulation) {
  const [[a], [b, d]] = formBoxes(simulation);
  // Only the third box knows how far A has got.
  for (const node of [b, d]) simulation.network.block(a, node);
  simulation.run(10_000);
  a.crash();
  simulation.run(20_000);
  return { a, d };
}

scenario("a replica that is behind waits for the newest data", options, (simulation) => {
  const { a, d } = fallBehind(simulation);
  expect(d.core.queries.isPrimary).toBe(false);
  simulation.healAndAgree();
  expect(simulation.writes.countLost(100, a.data.values.get(100))).toBeLessThanOrEqual(20);
});

scenario("a primary that only tries to start does not end that wait", options, (simulation) => {
  const { a, d } = fallBehind(simulation);
  Object.defineProperty(a.data, "facts", {
    value: { offset: 0, lastContactMs: 0, linkUp: false, loading: true },
  });
  a.start();
  simulation.run(1000);
  a.crash();
  simulation.run(35_000);
  expect(d.core.queries.isPrimary).toBe(false);
});

scenario("a primary that returns without its data does", options, (simulation) => {
  const { a, d } = fallBehind(simulation);
  const kept = d.data.values.get(100);
  a.loseData();
  simulation.repair();
  simulation.until("the replica takes over", 40_000, () => d.serves(100));
  expect(simulation.writes.countLost(100, d.data.values.get(100))).toBeLessThanOrEqual(
    simulation.writes.countLost(100, kept),
  );
});

scenario("an operator can end that wait", options, (simulation) => {
  const { d } = fallBehind(simulation);
  d.admin({ kind: "failover", mode: "force" });
  simulation.until("the replica takes over", 3000, () => d.serves(100));
});

scenario(
  "with the validity factor 0, old data is better than none",
  {
    ...options,
    directives: { ...siteDirectives, replicaValidityFactor: 0, replicaPingPeriodMs: 30_000 },
  },
  (simulation) => expect(fallBehind(simulation).d.serves(100)).toBe(true),
);
