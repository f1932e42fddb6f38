import { expect, test } from "bun:test";
import { countFailure, isOverdue } from "../../../../src/cluster/failover/silence.ts";
import { a, replica, Teller, threePrimaries } from "../../../support/cluster/core.ts";

const MINUTE_MS = 60_000;

function voter({ site = {}, isDurable = true, nodeIds = ["p"] } = {}) {
  const primary = { id: "p", slotCount: 1 };
  const context = {
    nowMs: 1000,
    site,
    myself: { primary },
    options: { nodeTimeoutMs: 5000 },
    state: { activeDurableCore: isDurable ? { memberIds: ["p"] } : null },
    silentBoxes: { nodeIds, toldMs: 0, rationedUntilMs: 0 },
    log() {},
  };
  /** Returns the time from the primary's last message to its failure. The arguments also count from that message. */
  const fail = ({ pingMs = 2000, toldMs = 1 } = {}) => {
    const { nowMs: startMs } = context;
    Object.assign(primary, { dataReceivedMs: startMs, pingSentMs: startMs + pingMs });
    context.silentBoxes.toldMs = startMs + toldMs;
    while (!isOverdue(context, primary)) context.nowMs += 100;
    countFailure(context, primary);
    return context.nowMs - startMs;
  };
  return { context, fail };
}

test.each([
  ["outside a site", { site: null }, {}, 7100],
  ["in the usual mode", { isDurable: false }, {}, 6100],
  ["in the usual mode after our own stall", { isDurable: false }, { pingMs: 9000 }, 11_600],
  ["on a box that answers", { nodeIds: [] }, {}, 6100],
  ["on a silent box", {}, {}, 2500],
  ["on a silent box after our own stall", {}, { pingMs: 4000 }, 4300],
  ["on a box that was silent before", {}, { toldMs: -1 }, 6100],
])("when a primary is suspected %s", (_, state, times, expectedMs) => {
  expect(voter(state).fail(times)).toBe(expectedMs);
});

test.each([
  ["in a site, it waits for the end of the lease", {}, 1900],
  ["elsewhere it applies", null, 600],
])("a node timeout of half a second: %s", (_, site, expectedMs) => {
  const { context, fail } = voter({ site, isDurable: false });
  context.options.nodeTimeoutMs = 500;
  expect(fail({ pingMs: 0 })).toBe(expectedMs);
});

test("repeated failures get the node timeout, until there has been none for up to an hour", () => {
  const { context, fail } = voter();
  expect([fail(), fail(), fail()]).toEqual([2500, 2500, 6100]);
  for (let count = 0; count < 100; count++) {
    context.nowMs += 5 * MINUTE_MS;
    expect(fail()).toBe(6100);
  }
  context.nowMs += 60 * MINUTE_MS;
  expect([fail(), fail(), fail()]).toEqual([2500, 2500, 6100]);
});

test("a node that is cut off suspects a primary's replicas as soon as the primary", () => {
  const teller = new Teller(threePrimaries()).connect();
  teller.wait(1200);
  expect([a, replica].map((id) => teller.core.queries.node(id).isSuspected)).toEqual([true, true]);
});
