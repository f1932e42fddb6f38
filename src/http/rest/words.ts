/**
 * Parses a command from the URL of a REST request, and defines `Words`, the argument list that represents a command in
 * this folder.
 */
import { latin1Text, toByteText } from "../../base/bytes/bytes.ts";
import { badRequest, type RestRefusal } from "./refusal.ts";

/** A command and its arguments, with one character for each byte. */
export type Words = readonly string[];

/** Any other character takes two bytes or more in UTF-8. Counting bytes is much faster than matching a pattern. */
function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}

/** Bytes that are not UTF-8 become U+FFFD. A byte-order mark stays. */
export function unicode(word: string): string {
  return isAscii(word) ? word : Buffer.from(word, "latin1").toString();
}

export function wordOf(value: string | number | bigint | boolean | Uint8Array): string {
  if (typeof value === "string") return isAscii(value) ? value : toByteText(value);
  return typeof value === "object" ? latin1Text(value) : String(value);
}

/** The parts of a URL, still encoded. */
export interface Target {
  /** Without the first slash. */
  readonly path: string;
  /** Without `_token`. */
  readonly parameters: readonly string[];
  /** The value of `_token`, decoded. */
  readonly token: string | undefined;
}

/** The URL is split as text, because `..` and `\` are arguments like any other. */
export function targetOf(url: string): Target {
  const start = url.indexOf("/", url.indexOf("//") + 2) + 1;
  const mark = url.indexOf("?", start);
  if (mark < 0) return { path: url.slice(start), parameters: [], token: undefined };
  const all = url.slice(mark + 1).split("&");
  const isToken = (parameter: string): boolean => /^_token(?:=|$)/.test(parameter);
  const token = all.find(isToken)?.slice("_token=".length);
  return {
    path: url.slice(start, mark),
    parameters: all.filter((parameter) => parameter !== "" && !isToken(parameter)),
    token: token === undefined ? undefined : decode(token),
  };
}

/** Returns the segments of the path, then the body unless it is empty, then the names and values of the query. */
export function wordsInUrl({ path, parameters }: Target, body = ""): Words | RestRefusal {
  if ([path, ...parameters].some((part) => /%(?![\da-f]{2})/i.test(part)))
    return badRequest(
      "a '%' in the URL needs two hexadecimal digits: write %25 for a literal percent sign",
    );
  const words = path.split("/").map(decode);
  if (body !== "") words.push(body);
  for (const parameter of parameters) {
    const [name = "", ...rest] = parameter.replaceAll("+", " ").split("=");
    const value = rest.join("=");
    words.push(decode(name));
    if (value !== "") words.push(decode(value));
  }
  return words;
}

/** Unlike `decodeURIComponent`, this accepts bytes that are not UTF-8. */
function decode(part: string): string {
  const word = wordOf(part);
  if (!word.includes("%")) return word;
  return word.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}
