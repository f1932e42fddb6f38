/**
 * Escapes user-supplied bytes for line-based output: the log, INFO, the pages of the HTTP port, and the tools. The
 * escaped text cannot start a new line or send control sequences to the reader's terminal. Strings have one character
 * per byte.
 */
import { fromByteText, toByteText } from "../bytes/bytes.ts";
import { escapeByte } from "./characters.ts";

/** A character of two, three or four bytes in valid UTF-8 (RFC 3629, section 4). */
const sequences = [
  /[\xc2-\xdf][\x80-\xbf]/,
  /(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]/,
  /(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}/,
];
const notPlain = /[^ -~]/;
const sequenceOrByte = new RegExp(`${sequences.map(({ source }) => source).join("|")}|[^ -~]`, "g");

/** The controls U+0080 to U+009F, the separators of lines and paragraphs, and what reverses the direction of text. */
const unicodeControl = /^(?:\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]|\xe2\x81[\xa6-\xa9])/;

/** Replaces each control character, and each byte that is not valid UTF-8. `at` is its position in `bytes`. */
export function printable(
  bytes: string,
  replace = (found: string, _at: number): string => "_".repeat(found.length),
): string {
  if (!notPlain.test(bytes)) return bytes;
  return bytes.replace(sequenceOrByte, (found, at: number) =>
    found.length > 1 && !unicodeControl.test(found) ? found : replace(found, at),
  );
}

/** Does the same and decodes the result, for functions of the runtime that encode their text in UTF-8. */
export function printableUnicode(bytes: string): string {
  return notPlain.test(bytes) ? fromByteText(printable(bytes)) : bytes;
}

const shortEscapes: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Shows the bytes that are not printable as `\n` or `\x1b`. */
export function logText(text: string): string {
  // Messages of the runtime are UTF-16. The lower byte of such a code unit might be a control character.
  const bytes = text.replace(/[\u0100-\uffff]+/g, toByteText);
  return printable(bytes, (found) =>
    Array.from(found, (byte) => shortEscapes[byte] ?? escapeByte(byte)).join(""),
  );
}
