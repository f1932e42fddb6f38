/**
 * The key browser's operations that apply to keys of every type: reading a summary, creating, renaming, deleting, and
 * setting an expiry.
 */
import { keyListedNameBytesMax, wholeValueBytesMax } from "../../../base/limits.ts";
import { exactDurationText, parseDuration } from "../../../base/text/duration.ts";
import { fieldsOf, isError, type Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import { json, type Kind, keyIsGone, kinds } from "./kinds.ts";
import { accepted, type Change, checkThat, type Store } from "./store.ts";

export interface Summary {
  /** `none` if the key does not exist. */
  readonly type: string;
  /** By the browser's clock; Infinity if never. The numbers are undefined if the user may not ask for them. */
  readonly expiresAtMs: number | undefined;
  readonly length: number | undefined;
  readonly memoryBytes?: number | undefined;
}

function numberIn(reply: Reply | undefined): number | undefined {
  return reply?.type === "integer" ? Number(reply.text) : undefined;
}

function summaryOf(type: Reply, ttl: Reply | undefined, length: Reply | undefined): Summary {
  const ttlMs = numberIn(ttl);
  const expiresAtMs = ttlMs === undefined ? undefined : ttlMs < 0 ? Infinity : Date.now() + ttlMs;
  const field = kinds.get(type.text)?.lengthField;
  const count = length && field ? fieldsOf(length).get(field) : length;
  return { type: type.text, expiresAtMs, length: numberIn(count) };
}

export async function summarize(store: Store, key: string): Promise<Summary> {
  const [type, ttl, memory] = await store.ask([
    ["TYPE", key],
    ["PTTL", key],
    ["MEMORY", "USAGE", key],
  ]);
  const kind = kinds.get(accepted(type!).text);
  const [length] = await store.ask(kind ? [[...kind.lengthCommand, key]] : []);
  return { ...summaryOf(type!, ttl, length), memoryBytes: numberIn(memory) };
}

/** For the rows of the list. Keys with very long names are left out. */
export async function summarizeAll(
  store: Store,
  names: readonly string[],
): Promise<Map<string, Summary | "no access" | "unavailable">> {
  const keys = names.filter(({ length }) => length <= keyListedNameBytesMax);
  const replies = await store.ask(
    ["TYPE", "PTTL"].flatMap((name) => keys.map((key) => [name, key])),
  );
  const lengthCommands = keys.flatMap((key, at) => {
    const kind = kinds.get(replies[at]!.text);
    return kind ? [[...kind.lengthCommand, key]] : [];
  });
  const lengthReplies = await store.ask(lengthCommands);
  const lengths = new Map(lengthCommands.map((words, at) => [words.at(-1), lengthReplies[at]]));
  return new Map(
    keys.map((key, at) => {
      const type = replies[at]!;
      const lack = isError(type, /^NOPERM/) ? "no access" : "unavailable";
      const summary = summaryOf(type, replies[keys.length + at], lengths.get(key));
      return [key, type.type === "error" ? lack : summary];
    }),
  );
}

export async function readRange(
  store: Store,
  key: string,
  first: number,
  last: number,
): Promise<string> {
  return (await store.read(["GETRANGE", key, `${first}`, `${last}`])).text;
}

/** Returns all bytes, or of a large string only the first. Never GET: the string may have grown since STRLEN. */
export async function readString(
  store: Store,
  key: string,
): Promise<{ bytes: string; length: number }> {
  const length = Number((await store.read(["STRLEN", key])).text);
  if (length > wholeValueBytesMax) return { bytes: await readRange(store, key, 0, 255), length };
  const bytes = await readRange(store, key, 0, wholeValueBytesMax);
  return bytes.length > wholeValueBytesMax
    ? readString(store, key)
    : { bytes, length: bytes.length };
}

/** Returns the text of a document, unless that is large: no command reads a range of the text. */
export async function readDocument(store: Store, key: string): Promise<{ text?: string }> {
  const size = await store.read([...json.lengthCommand, key]);
  if (Number(size.text) > wholeValueBytesMax) return {};
  const { type, text } = await store.read(["JSON.GET", key]);
  if (type === "nil") throw new Error(keyIsGone);
  return { text };
}

const nameIsTaken = "A key of this name exists already. Choose another name, or delete that key.";

export function createKey(key: string, kind: Kind, values: Words, ttlMs?: number): Change {
  const checks = [checkThat(["TYPE", key], ({ text }) => text === "none", nameIsTaken)];
  const expiry = ttlMs === undefined ? [] : expire(key, undefined, ttlMs).writes;
  return { key, checks, writes: [kind.put(key, values), ...expiry] };
}

export function renameKey(key: string, name: string): Change {
  return { key, checks: [], writes: [["RENAMENX", key, name]], ifNothing: nameIsTaken };
}

/** UNLINK frees a large value without holding up the node. */
export function deleteKey(key: string, command: "UNLINK" | "DEL"): Change {
  return { key, checks: [], writes: [[command, key]] };
}

/** Sets the time to live of a key or of one field. Undefined removes it. */
export function expire(key: string, field: string | undefined, ttlMs: number | undefined): Change {
  const [name, ...time] = ttlMs === undefined ? ["PERSIST"] : ["PEXPIRE", `${ttlMs}`];
  const command =
    field === undefined ? [name!, key, ...time] : [`H${name}`, key, ...time, "FIELDS", "1", field];
  const ifNothing =
    ttlMs === undefined
      ? "There is no expiry to remove. The key or field may have expired already."
      : field === undefined
        ? keyIsGone
        : "The field no longer exists.";
  return { key, checks: [], writes: [command], ifNothing };
}

/** Takes `90`, which is seconds, `15 min` or `1 d 12 h`. Nothing means no expiry. Zero would delete, and is refused. */
export function ttlMsOf(typed: string): number | undefined {
  const text = typed.trim();
  if (text === "") return undefined;
  const ttlMs = parseDuration(text, "s");
  if (ttlMs !== undefined && ttlMs > 0) return ttlMs;
  throw new Error(
    "A time to live must be greater than zero, such as 90 s, 15 min, 2 h or 1 d 12 h.",
  );
}

/** `1 d 2 h 5 s`, as `ttlMsOf` takes it. */
export function exactTtlText(ttlMs: number): string {
  return exactDurationText(Math.max(1000, Math.round(ttlMs / 1000) * 1000));
}
