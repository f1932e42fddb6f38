/**
 * Normalizes text files, however an editor or shell has saved them, to the form that all our parsers expect: UTF-8
 * without byte order marks, with a line feed after each line. Strings have one character per byte.
 */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { latin1, toByteText } from "../bytes/bytes.ts";
import { trimEnd } from "./characters.ts";

/** True for formats in which quotes enclose an argument, as in redis.conf. In ACL files they do not. */
export interface TextFormat {
  readonly hasQuotes: boolean;
}

/** Returns the clean form of a whole file. Bytes that are not UTF-8 stay as they are: passwords may have any. */
export function cleanText(saved: string, format: TextFormat = { hasQuotes: true }): string {
  const text = utf16Decoder(saved)?.(saved, true) ?? saved;
  if (text.endsWith("\n") && !/\r|\xef\xbb\xbf/.test(text)) return text;
  const lines = text.split("\n");
  if (lines.at(-1) === "") lines.pop();
  const clean = lines.flatMap((line) => {
    const bare = withoutMark(line);
    return returnsEndLines(bare, format) ? splitAtReturns(bare) : trimEnd(bare, "\r");
  });
  return clean.map((line) => `${line}\n`).join("");
}

function splitAtReturns(text: string): string[] {
  return text.replace(/\r$/, "").split("\r").map(withoutMark);
}

/** Removes the byte order mark of UTF-8. Files that were joined have one at the start of each part. */
export function withoutMark(line: string): string {
  return line.replace(/^(?:\xef\xbb\xbf)+/, "");
}

/**
 * Returns true if the carriage returns in a text without line feeds end lines. Scripts also leave them in lines, when
 * they insert values from files with CRLF: `replicaof host\r 6379`, `requirepass "secret\r"`. Those do not count.
 */
export function returnsEndLines(text: string, { hasQuotes }: TextFormat): boolean {
  if (!text.includes("\r")) return false;
  // A comment must never hide the lines after it.
  if (/^\s*#/.test(text)) return /\r/.test(trimEnd(text, "\r"));
  return /\r[^ \t\r]/.test(hasQuotes ? outsideQuotes(text) : text);
}

/**
 * Returns the line without what is in straight quotes: `a "b c" d` becomes `a "" d`. An open quote lasts to the end.
 */
export function outsideQuotes(line: string): string {
  const quotes = /["']/g;
  let outside = "";
  let at = 0;
  for (let found = quotes.exec(line); found !== null; found = quotes.exec(line)) {
    const [quote] = found;
    outside += `${line.slice(at, found.index)}""`;
    for (at = found.index + 1; at < line.length && line[at] !== quote; at++) {
      if (line[at] === "\\" && (quote === '"' || line[at + 1] === "'")) at++;
    }
    quotes.lastIndex = ++at;
  }
  return outside + line.slice(at);
}

/** Converts the next piece of a text to UTF-8. */
export type Decoder = (piece: string, isLast: boolean) => string;

/** Returns a decoder if `head` starts with a byte order mark of UTF-16. Any other text keeps its bytes. */
export function utf16Decoder(head: string): Decoder | undefined {
  const encoding = getBOMEncoding(latin1(head.slice(0, 2)));
  if (encoding === null) return undefined;
  const decoder = new TextDecoder(encoding as Bun.Encoding);
  return (piece, isLast) => toByteText(decoder.decode(latin1(piece), { stream: !isLast }));
}

/** Returns the reason to refuse a text whose first characters alternate with zero bytes. No parser could use it. */
export function encodingProblem(saved: string): string | undefined {
  if (!/^\0?[^\0]\0[^\0]\0/.test(saved)) return undefined;
  return "the text seems to be UTF-16 without a byte order mark. Save it as UTF-8";
}
