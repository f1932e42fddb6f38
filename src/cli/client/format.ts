/** Shows replies in the output formats of redis-cli 7.0. */
import { quote } from "../../config/quoting.ts";
import type { Reply } from "../../resp/reply.ts";

export type OutputFormat = "standard" | "raw" | "csv" | "json" | "quoted-json";

export interface Delimiters {
  /** Between the elements of a list, in the raw format. */
  readonly element: string;
  /** After each reply, in the raw format. */
  readonly reply: string;
}

export function formatReply(reply: Reply, format: OutputFormat, delimiters: Delimiters): string {
  switch (format) {
    case "standard":
      return formatStandard(reply, "");
    case "raw":
      return formatRaw(reply, delimiters.element) + delimiters.reply;
    case "csv":
      return `${formatCsv(reply)}\n`;
    case "json":
      return `${formatJson(reply, jsonQuote)}\n`;
    case "quoted-json":
      return `${formatJson(reply, asciiQuote)}\n`;
  }
}

/** The format for people: with types, quotes and numbered elements. `indent` is for all lines but the first. */
function formatStandard(reply: Reply, indent: string): string {
  switch (reply.type) {
    case "error":
      return `(error) ${reply.text}\n`;
    case "integer":
      return `(integer) ${reply.text}\n`;
    case "double":
      return `(double) ${reply.text}\n`;
    case "bool":
      return `(${reply.text})\n`;
    case "string":
      return `${quote(reply.text)}\n`;
    case "status":
    case "verbatim":
    case "number":
      return `${reply.text}\n`;
    case "nil":
      return "(nil)\n";
    default:
      return reply.items.length === 0
        ? `(empty ${reply.type === "map" ? "hash" : reply.type})\n`
        : formatList(reply, indent);
  }
}

function formatList({ type, items }: Reply, indent: string): string {
  const isMap = type === "map";
  const mark = type === "set" ? "~" : isMap ? "#" : ")";
  const step = isMap ? 2 : 1;
  const width = String(items.length / step).length;
  const inner = indent + " ".repeat(width + 2);
  const lines: string[] = [];
  for (let at = 0; at < items.length; at += step) {
    const number = String(at / step + 1).padStart(width);
    const start = `${at === 0 ? "" : indent}${number}${mark} `;
    const first = formatStandard(items[at]!, inner);
    lines.push(isMap ? `${start}${formatPair(first, items[at + 1]!, inner)}` : start + first);
  }
  return lines.join("");
}

function formatPair(key: string, value: Reply, indent: string): string {
  const separator = hasManyLines(value) ? ` => \n${indent}` : " => ";
  return key.slice(0, -1) + separator + formatStandard(value, indent);
}

function hasManyLines({ type, items }: Reply): boolean {
  const ownItems = type === "map" ? 2 : 1;
  if (items.length === 0) return false;
  return items.length > ownItems || hasManyLines(items[ownItems - 1]!);
}

/** The format for other programs: only the values. */
export function formatRaw({ type, text, items }: Reply, delimiter: string): string {
  switch (type) {
    case "nil":
      return "";
    case "error":
      return `${text}\n`;
    case "bool":
      return `(${text})`;
    case "map": {
      const pairs: string[] = [];
      for (let at = 0; at < items.length; at += 2) {
        const value = formatRaw(items[at + 1]!, delimiter);
        pairs.push(`${formatRaw(items[at]!, delimiter)} ${value}`);
      }
      return pairs.join(delimiter);
    }
    case "array":
    case "set":
    case "push":
      return items.map((item) => formatRaw(item, delimiter)).join(delimiter);
    default:
      return text;
  }
}

function formatCsv({ type, text, items }: Reply): string {
  switch (type) {
    case "error":
      return `ERROR,${quote(text)}`;
    case "status":
    case "string":
    case "verbatim":
      return quote(text);
    case "nil":
      return "NULL";
    case "array":
    case "set":
    case "push":
    case "map":
      return items.map(formatCsv).join(",");
    default:
      return text;
  }
}

type Quote = (text: string) => string;

function formatJson({ type, text, items }: Reply, quoteText: Quote): string {
  switch (type) {
    case "error":
      return `error:${quoteText(text)}`;
    case "status":
    case "string":
    case "verbatim":
      return quoteText(text);
    case "nil":
      return "null";
    case "array":
    case "set":
    case "push":
      return `[${items.map((item) => formatJson(item, quoteText)).join()}]`;
    case "map": {
      const pairs: string[] = [];
      for (let at = 0; at < items.length; at += 2) {
        pairs.push(`${jsonKey(items[at]!, quoteText)}:${formatJson(items[at + 1]!, quoteText)}`);
      }
      return `{${pairs.join()}}`;
    }
    default:
      return text;
  }
}

/** Keys of JSON objects must be strings; in RESP3 they can have any type. */
function jsonKey(key: Reply, quoteText: Quote): string {
  const text = formatJson(key, quoteText);
  return text.startsWith('"') || key.type === "error" ? text : `"${text}"`;
}

const jsonEscapes: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  '"': '\\"',
  "\n": "\\n",
  "\f": "\\f",
  "\r": "\\r",
  "\t": "\\t",
  "\b": "\\b",
};

/** Bytes above 127 stay as they are: UTF-8 in, UTF-8 out. */
function jsonQuote(text: string): string {
  const escaped = text.replace(
    // biome-ignore lint/suspicious/noControlCharactersInRegex: JSON escapes exactly these
    /[\\"\x00-\x1f]/g,
    (char) => jsonEscapes[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `"${escaped}"`;
}

/** The quotes of `redis-cli`, with each backslash doubled so that JSON keeps it. */
function asciiQuote(text: string): string {
  return quote(text).replaceAll("\\", "\\\\");
}
