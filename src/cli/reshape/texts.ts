/** Formats the plan and the progress of `atoll reshape`. */
import { megabytes } from "../../base/text/megabytes.ts";
import { outlookText } from "../../box/output.ts";
import type { Outlook } from "../../keeper/effects.ts";
import type { ReshapePreview, ReshapeProgress } from "../../keeper/reshape/preview.ts";
import { sizeText } from "../../keeper/reshape/texts.ts";

const OF_FIXED_SHARDS =
  "A new box will no longer get a shard of its own until you run atoll reshape again, " +
  "even if you take this change back.";

export function unchangedText({ target, replacesDefault }: ReshapePreview): string {
  const more = replacesDefault ? " Nothing was changed, so each new box still adds a shard." : "";
  return `The site is already set to ${sizeText(target)}.${more}`;
}

export function planText(preview: ReshapePreview, findings: readonly string[]): string {
  const warnings = [...findings, ...(preview.replacesDefault ? [OF_FIXED_SHARDS] : [])];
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
