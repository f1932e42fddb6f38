/** Formats the line of `atoll status` that says whether durable writes are being confirmed. */
import { microsecondsText } from "../../base/text/format.ts";
import type { DurableReport } from "../../keeper/report.ts";

/** Takes the facts of all nodes. Returns undefined if none has the mode. `isDown`: the site's verdict says so. */
export function durableText(
  nodes: readonly (DurableReport | undefined)[],
  isDown = false,
): string | undefined {
  const all = nodes.filter((facts) => facts !== undefined);
  if (all.length === 0) return undefined;
  const leader = all.find(({ state }) => state === "confirming");
  if (all.every(({ state, memberIds }) => state === "none" && memberIds.length === 0))
    return "not in force yet: the primary and its replicas must be in durable mode";
  if (leader === undefined)
    return `not confirming: ${all.find(({ trouble }) => trouble)?.trouble ?? "no primary in durable mode answers"}`;
  // The copies can be current while the primary refuses all clients, as without its bus.
  if (isDown) return "not confirming, because the site is down";
  const { currentIds, memberIds, waitUs, hasFreshReads } = leader;
  const wait = waitUs > 0 ? `, a write waits ${microsecondsText(waitUs)}` : "";
  const reads = hasFreshReads ? "" : "; reads may be stale: cluster-durable-stale-reads is on";
  return `confirming, ${currentIds.length} of ${memberIds.length} copies are current${wait}${reads}`;
}
