/** Tests that the write path ends the lease and samples the offset, without any tick. */
import { expect, spyOn, test } from "bun:test";
import { ClusterRouter } from "../../../../src/node/cluster/router.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";

/** A node with a simulated clock, whose lease ends at 1800 ms. */
function withLease() {
  const node = wholeNode();
  const time = { nowMs: 0 };
  node.clock.monotonicMs = () => time.nowMs;
  const core = { leaseEndMs: 1800, sampleOffset() {} };
  const router = new ClusterRouter(node, core, ({ kind }) => {
    expect(kind).toBe("leaseEnded");
    core.leaseEndMs = Number.POSITIVE_INFINITY;
    node.pauses.begin("lease", "write", Number.MAX_SAFE_INTEGER);
  });
  router.updateDeadline();
  node.execution.routeWith(router);
  return { node, time, core, say: linkClient(node).say };
}

test("a write waits from the moment at which the lease ends", () => {
  const { node, time, say } = withLease();
  time.nowMs = 1799;
  say("SET early 1");
  time.nowMs = 1800;
  say("SET late 1");
  expect(node.engine.keyCount(0)).toBe(1);
  node.pauses.end("lease");
  expect(node.engine.keyCount(0)).toBe(2);
});

test("so does a write that arrived in time, but was held up", () => {
  const { node, time, say } = withLease();
  node.pauses.begin("client", "write", Number.MAX_SAFE_INTEGER);
  say("SET held 1");
  time.nowMs = 1800;
  node.pauses.end("client");
  expect(node.engine.keyCount(0)).toBe(0);
});

test("the offset is sampled four times a second while clients write", () => {
  const { time, core, say } = withLease();
  const sample = spyOn(core, "sampleOffset");
  for (time.nowMs = 0; time.nowMs < 1000; time.nowMs += 10) say("INCR count");
  expect(sample.mock.calls.map(([, nowMs]) => nowMs)).toEqual([0, 250, 500, 750]);
});
