/** Describes sizes and unfinished changes, for `atoll reshape` and `atoll status`. */
import type { ReshapeProgress, SiteSize } from "./preview.ts";

export const WAY_BACK = "To take the change back, run atoll reshape with the old numbers";

export function sizeText({ shards, replicas }: SiteSize): string {
  const primaries = shards === 1 ? "1 shard" : `${shards} shards`;
  if (replicas === 0) return `${primaries} without replicas`;
  const copies = replicas === 1 ? "1 replica" : `${replicas} replicas`;
  return `${primaries} with ${copies}${shards === 1 ? "" : " each"}`;
}

export function reshapingLines(progress: ReshapeProgress | undefined): string[] {
  if (progress === undefined) return [];
  return [
    `Reshaping        to ${sizeText(progress.target)}; slots left to move: ${progress.slotsLeft}`,
    `                 ${WAY_BACK}`,
  ];
}
