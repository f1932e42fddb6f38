/** Formats the plan and the progress of `atoll reshape`. */
import { megabytes } from "../../base/text/megabytes.ts";
import { outlookText } from "../../box/output.ts";
import type { Outlook } from "../../keeper/effects.ts";
import type { ReshapePreview, ReshapeProgress, SiteSize } from "../../keeper/reshape/preview.ts";

export function sizeText({ shards, replicas }: SiteSize): string {
  const primaries = shards === 1 ? "1 shard" : `${shards} shards`;
  if (replicas === 0) return `${primaries} without replicas`;
  const copies = replicas === 1 ? "1 replica" : `${replicas} replicas`;
  return `${primaries} with ${copies}${shards === 1 ? "" : " each"}`;
}

export function planText(preview: ReshapePreview, warnings: readonly string[]): string {
  const room = (bytes: number): string =>
    Number.isFinite(bytes) ? `, and room for ${megabytes(bytes)}` : "";
  return [
    `Now          ${sizeText(preview.present)}${room(preview.capacityBeforeBytes)}`,
    `Afterwards   ${sizeText(preview.target)}${room(preview.capacityAfterBytes)}`,
    `Data         ${megabytes(preview.usedBytes)}; about ${megabytes(preview.movedBytes)} will be copied between nodes`,
    ...(warnings.length > 0 ? ["", "What to expect:"] : []),
    ...warnings.map((warning) => `  - ${warning}`),
    "\n",
  ].join("\n");
}

export function progressText({ slotsLeft }: ReshapeProgress, outlook: Outlook): string {
  const slots = slotsLeft > 0 ? `slots left to move: ${slotsLeft} | ` : "";
  return slots + outlookText(outlook);
}
