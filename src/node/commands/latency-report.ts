/** The report of LATENCY DOCTOR: the recorded events, what they mean, and what helps. */

import type { Commons } from "../commons.ts";
import type { LatencySeries } from "../stats/latency-monitor.ts";

/** Explains each event that `LatencyMonitor.add` is called with. */
const advice: Readonly<Record<string, string>> = {
  command: "Slow commands. SLOWLOG GET shows which ones.",
  "fast-command":
    "Commands that need only microseconds had to wait: the machine is overloaded, or it is swapping.",
  "command-unblocking":
    "Replies to clients that were blocked took long. Check the size of the values.",
  "expire-cycle": "Deleting expired keys took long. Spread expiry times, or raise 'hz'.",
  "eviction-cycle":
    "Many keys were evicted at once, after 'maxmemory' was lowered or after large writes. Leave more memory free.",
  snapshot:
    "Saving, rewriting the append-only file or a full synchronization took long. Check the disk.",
  "aof-write": "Writing to the append-only file took long. Use a faster disk, or a dedicated one.",
  "aof-write-pending-fsync": "The disk was still busy with the previous sync.",
  "aof-write-active-child": "A snapshot was using the disk at the same time.",
  "aof-write-alone":
    "A write to the append-only file was slow, although no sync or snapshot was running.",
  "aof-fsync-always":
    "Each reply waits for the disk. 'appendfsync everysec' is faster, but may lose a second of writes.",
};

export function latencyReport(node: Commons): string {
  const { events, thresholdMs } = node.diagnostics.latencyMonitor;
  if (events.size === 0) {
    return thresholdMs === 0
      ? "Latency monitoring is off. CONFIG SET latency-monitor-threshold <milliseconds> starts it.\n"
      : `No event has taken ${thresholdMs} ms or more.\n`;
  }
  const nowSeconds = node.clock.nowMs() / 1000;
  const lines = [...events].map(([event, series], index) => {
    return `${index + 1}. ${event}: ${figures(series, nowSeconds)}\n   ${advice[event]}\n`;
  });
  if (events.has("command") && node.diagnostics.slowlog.threshold > thresholdMs * 1000) {
    lines.push(
      "SLOWLOG does not have all of these commands. " +
        `CONFIG SET slowlog-log-slower-than ${thresholdMs * 1000} changes that.\n`,
    );
  }
  return lines.join("\n");
}

function figures({ samples, worst }: LatencySeries, nowSeconds: number): string {
  const count = samples.length;
  const mean = samples.reduce((sum, sample) => sum + sample.milliseconds, 0) / count;
  const oldest = samples[0]?.seconds ?? nowSeconds;
  const period = Math.max(1, Math.floor(nowSeconds - oldest)) / count;
  return (
    `${count} spikes, ${mean.toFixed(0)} ms on average, one every ${period.toFixed(1)} s; ` +
    `the worst took ${worst} ms.`
  );
}
