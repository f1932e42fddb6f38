/** Formats the lines of `atoll status` that say whether writes are durable, and how much they wear the disks. */
import { bytesText, microsecondsText } from "../../base/text/format.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import type { DurableReport } from "../../keeper/report.ts";

export const NOT_DURABLE = "off, so a power failure or a failover can lose the last writes";

/** Above this amount a day, the status names the switch. That is about 4 TB a year. */
const WEARING_BYTES = 10 * 2 ** 30;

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

/** Describes the box that writes the most. Returns undefined if no node reports what it has written. */
export function wearText(boxes: readonly BoxLine[]): string | undefined {
  const bytesOf = ({ nodes }: BoxLine): number =>
    nodes.reduce((sum, { dailyWrittenBytes = 0 }) => sum + dailyWrittenBytes, 0);
  const [busiest] = boxes.toSorted((left, right) => bytesOf(right) - bytesOf(left));
  if (busiest === undefined || bytesOf(busiest) === 0) return undefined;
  const text = `about ${bytesText(bytesOf(busiest))} in the last 24 hours on ${busiest.name}`;
  const isWearing =
    bytesOf(busiest) > WEARING_BYTES && busiest.nodes.some(({ durable }) => durable);
  return isWearing ? `${text}; if that is an SD card, atoll durable --off can spare it` : text;
}
