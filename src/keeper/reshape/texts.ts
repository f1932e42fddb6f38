/** Describes sizes and unfinished changes, for `atoll reshape` and `atoll status`. */
import type { ReshapeProgress, SiteSize } from "./preview.ts";

export const WAY_BACK = "To take the change back, run atoll reshape with the old numbers";

export function sizeText({ shards, replicas }: SiteSize): string {
  const primaries = shards === 1 ? "1 shard" : `${shards} shards`;
  if (replicas === 0) return `${primaries} without replicas`;
  const copies = replicas === 1 ? "1 replica" : `${replicas} replicas`;
  return `${primaries} with ${copies}${shards === 1 ? "" : " each"}`;
}

export function postponedText({ target }: ReshapeProgress): string {
  return (
    `the change to ${sizeText(target)} is postponed until the site has enough boxes for it, and at least three; ` +
    "start empty boxes with a running box in --join"
  );
}

export function reshapingLines(progress: ReshapeProgress | undefined): string[] {
  if (progress === undefined) return [];
  if (progress.isPostponed) return [`Reshaping        ${postponedText(progress)}`];
  return [
    `Reshaping        to ${sizeText(progress.target)}; slots left to move: ${progress.slotsLeft}`,
    `                 ${WAY_BACK}`,
  ];
}
