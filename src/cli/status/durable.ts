/** Formats the lines of `atoll status` that say whether writes are durable, and how much they wear the disks. */
import { bytesText, microsecondsText } from "../../base/text/format.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import type { DurableReport } from "../../keeper/report.ts";
import { totalsOf } from "../../resp/durable-info.ts";

export const NOT_DURABLE = "off, so a power failure or a failover can lose the last writes";

/** Above this amount a day, the status names the switch. That is about 4 TB a year. */
const WEARING_BYTES = 10 * 2 ** 30;

const NO_PRIMARY = "no primary in durable mode answers";

/** What a box knows about its site. */
interface SiteFacts {
  readonly isDown?: boolean;
  /** True if the site's record asks for durable writes. */
  readonly isDurable?: boolean | undefined;
}

/** Takes the facts of all nodes that answer. Returns undefined if neither they nor the site have the mode. */
export function durableText(
  nodes: readonly (DurableReport | undefined)[],
  { isDown, isDurable }: SiteFacts = {},
): string | undefined {
  const all = nodes.filter((facts) => facts !== undefined);
  if (all.length === 0 && !isDurable) return undefined;
  if (nodes.length === 0) return `not confirming: ${NO_PRIMARY}`;
  if (all.every(isOutsideShards))
    return "not in force yet: the primary and its replicas must be in durable mode";
  const leaders = all.filter(({ state }) => state === "confirming");
  const stalled = all.filter((node) => !isOutsideShards(node) && !isLedBy(leaders, node));
  if (stalled.length > 0) {
    const reason = stalled.find(({ trouble }) => trouble)?.trouble ?? NO_PRIMARY;
    return `not confirming${leaders.length > 0 ? " in every shard" : ""}: ${reason}`;
  }
  // The copies can be current while a primary refuses all clients, as without its bus. Or a whole shard is missing.
  if (isDown) return "not confirming, because the site is down";
  const { currentCount, memberCount, waitUs } = totalsOf(leaders);
  const wait = waitUs > 0 ? `, a write waits ${microsecondsText(waitUs)}` : "";
  const reads = leaders.every(({ hasFreshReads }) => hasFreshReads)
    ? ""
    : "; reads may be stale: cluster-durable-stale-reads is on";
  return `confirming, ${currentCount} of ${memberCount} copies are current${wait}${reads}`;
}

function isOutsideShards({ state, memberIds }: DurableReport): boolean {
  return state === "none" && memberIds.length === 0;
}

/**
 * Returns true unless this node shows that its shard has none of these primaries. The lists of one shard overlap, even
 * if one is outdated. A node without slots or trouble shows nothing, because it may only vote for the shard it lists.
 */
function isLedBy(leaders: readonly DurableReport[], node: DurableReport): boolean {
  const isQuiet = node.state === "none" && node.trouble === "";
  return leaders.some(
    (leader) =>
      isQuiet || leader === node || leader.memberIds.some((id) => node.memberIds.includes(id)),
  );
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
