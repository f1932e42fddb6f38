/**
 * Adds a checksum to a small file and verifies it, to detect truncation or corruption. A file without a checksum comes
 * from an earlier release or from another program.
 *
 * The first line of a text file announces the checksum, so that a truncated file is not mistaken for one that never had
 * a checksum. `prefix` must make other programs ignore the line.
 *
 *   <prefix> hasChecksum 1
 *   ...
 *   <prefix> checksum <CRC-32 of all earlier lines>
 */
import { latin1, utf8 } from "../bytes/bytes.ts";
import { cleanText } from "../text/saved-text.ts";
import { crc32 } from "./crc32.ts";

export type Wholeness = "whole" | "cut" | "changed" | "unproven";

export function crcDigits(crc: number): string {
  return crc.toString(16).padStart(8, "0");
}

/** `text` has one character for each byte, and ends with a line feed. */
export function withChecksum(text: string, prefix: string): string {
  const lines = `${prefix} hasChecksum 1\n${text}`;
  return `${lines}${prefix} checksum ${crcDigits(crc32(latin1(lines), 0))}\n`;
}

/** Takes the file as it was saved. Blanks at its end do not count: a file that is overwritten in place has some. */
export function wholenessOf(saved: string, prefix: string): Wholeness {
  const text = `${cleanText(saved).replace(/[\s\0]+$/, "")}\n`;
  const head = `${prefix} hasChecksum 1\n`;
  const last = new RegExp(`^${prefix} checksum [0-9a-f]{8}`, "m").exec(text);
  if (last === null) return text.includes(head) ? "cut" : "unproven";
  return text === withChecksum(text.slice(head.length, last.index), prefix) ? "whole" : "changed";
}

/** JSON needs no announcement, because no cut leaves it valid. */
export function withJsonChecksum<Value extends object>(value: Value): Value & { checksum: string } {
  return { ...value, checksum: crcDigits(crc32(utf8(JSON.stringify(value)), 0)) };
}

/** Takes the result of `JSON.parse`. */
export function hasChangedJson(parsed: unknown): boolean {
  const { checksum, ...value } = Object(parsed);
  return checksum !== undefined && checksum !== withJsonChecksum(value).checksum;
}
