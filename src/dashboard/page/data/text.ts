/**
 * Converts between Unicode and byte strings. The page holds keys, values and names as strings with one character per
 * byte.
 */
import { escapeByte } from "../../../base/text/characters.ts";

/** Of the arguments of one call. */
const chunkLength = 8192;

const lenientDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function byteText(bytes: Uint8Array): string {
  // Most replies are ASCII, which the browser decodes many times faster. Its "latin1" would change some other bytes.
  const ascii = lenientDecoder.decode(bytes);
  if (ascii.length === bytes.length && !ascii.includes("\ufffd")) return ascii;
  let text = "";
  for (let at = 0; at < bytes.length; at += chunkLength)
    text += String.fromCharCode(...bytes.subarray(at, at + chunkLength));
  return text;
}

export function bytesOf(text: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Returns the UTF-8 of what the user has typed. */
export function fromTyped(text: string): string {
  return byteText(new TextEncoder().encode(text));
}

const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns undefined if the bytes are not UTF-8. */
export function unicodeOf(bytes: string): string | undefined {
  try {
    return strictDecoder.decode(bytesOf(bytes));
  } catch {
    return undefined;
  }
}

const shortEscapes: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

function escaped(bytes: string): string {
  const one = (byte: string): string => shortEscapes[byte] ?? escapeByte(byte);
  return [...bytes].map(one).join("");
}

/** A sequence that has the form of one character in UTF-8, or else one byte. */
const notAscii =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]/g;

/**
 * Returns bytes as one line for the screen. What is not UTF-8 becomes `\xff`, and so do characters that are invisible
 * or change the direction of the text: with these one key could pose as another.
 */
export function shown(bytes: string, lengthMax = 200): string {
  const text = bytes.slice(0, lengthMax).replace(notAscii, (found) => {
    // Each failure of the decoder is an exception, which is too slow for a large binary value.
    const character = found.length === 1 ? undefined : unicodeOf(found);
    return character === undefined || /[\p{C}\p{Z}]/u.test(character) ? escaped(found) : character;
  });
  return bytes.length > lengthMax ? `${text}…` : text;
}
