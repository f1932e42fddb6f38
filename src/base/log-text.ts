/** Makes any text safe for the log: it cannot start another line, or give commands to the terminal of a reader. */

const plainText = /^[ -~]*$/;

/** A character of two, three or four bytes in valid UTF-8 (RFC 3629, section 4). */
const sequences = [
  /[\xc2-\xdf][\x80-\xbf]/,
  /(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]/,
  /(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}/,
];
const notPlain = new RegExp(`${sequences.map(({ source }) => source).join("|")}|[^ -~]`, "g");

/** The controls U+0080 to U+009F, the separators of lines and paragraphs, and what reverses the direction of text. */
const unicodeControl = /^(?:\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]|\xe2\x81[\xa6-\xa9])/;

const shortEscapes: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * Returns valid UTF-8 without control characters. Those, and bytes that are not UTF-8, become `\n` or `\x1b`. The text
 * and the result are bytes, one per code unit.
 */
export function logText(text: string): string {
  if (plainText.test(text)) return text;
  // Messages of the runtime are UTF-16. The lower byte of such a code unit might be a control character.
  const bytes = text.replace(/[\u0100-\uffff]+/g, (wide) => Buffer.from(wide).toString("latin1"));
  return bytes.replace(notPlain, (found) =>
    found.length > 1 && !unicodeControl.test(found) ? found : [...found].map(escapeByte).join(""),
  );
}

function escapeByte(byte: string): string {
  return shortEscapes[byte] ?? `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
}
