import { expect, test } from "bun:test";
import { exportPauseMsMax, exportSilenceNodeTimeouts } from "../../../../src/base/limits.ts";
import { HandOver } from "../../../support/cluster/hand-over.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { elapse } from "../../../support/run/time.ts";
import { untilBlocked } from "../../../support/servers/barriers.ts";
import { until } from "../../../support/servers/server.ts";

test("a source that wakes up after the hand-over redirects the write that has waited", async () => {
  // As the only primary with slots, the source is never in a minority.
  const nodeTimeoutMs = scaled(3000);
  const handOver = await HandOver.start(2, 1, nodeTimeoutMs);
  const { source, target } = handOver;
  try {
    const writer = await source.running.connect();
    const held = await handOver.offerSlotOf("b");
    const reply = writer.call("SET", "b", "late");
    await untilBlocked(source, 1);
    // The target's news is a pong. Without it, the source learns of the new owner only some time after it wakes up.
    await source.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", 1);
    source.pause();
    held.deliver();
    await until(async () => (await target.call("GET", "b")) === null);
    target.pause();
    await elapse(Math.max(exportPauseMsMax, exportSilenceNodeTimeouts * nodeTimeoutMs) + 500);
    source.resume();
    await elapse(1000);
    await source.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
    target.resume();
    const refusal = String(await reply.finally(() => writer.close()));
    // If a ping was unanswered when the source stopped, it rightly takes the stopped target for failed for a while.
    expect(refusal).toMatch(source.log.includes("as failing") ? /MOVED|CLUSTERDOWN/ : /MOVED/);
    await until(
      async () => String(await source.call("SET", "b", "late")).includes("MOVED"),
      60_000,
    );
  } finally {
    await handOver.stop();
  }
}, 120_000);
