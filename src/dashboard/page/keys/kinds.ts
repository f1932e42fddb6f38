/**
 * Describes each data type for the key browser: the labels for the parts of an element, how to read the elements, and
 * the commands that change them.
 */
import { wholeValueBytesMax } from "../../../base/limits.ts";
import { bytesText, counted } from "../../../base/text/format.ts";
import { isError } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import {
  hashPage,
  type Item,
  listPage,
  type Page,
  type PageQuery,
  setPage,
  sortedSetPage,
  streamPage,
} from "./pages.ts";
import { accepted, type Change, type Check, checkThat, randomName } from "./store.ts";

export interface Input {
  readonly label: string;
  /** A `name` is bytes in one line, a `value` bytes in several; a `word` is a number or the like. */
  readonly form: "name" | "value" | "word";
  readonly preset?: string;
  readonly choices?: readonly string[];
  readonly hint?: string;
  /** Such inputs come last, and can be given many times. */
  readonly repeats?: boolean;
}

export interface Kind {
  readonly title: string;
  /** The words before the key. */
  readonly lengthCommand: Words;
  /** Where the length is, if that command replies with several fields. */
  readonly lengthField?: string;
  lengthText(length: number): string;
  readonly inputs: readonly Input[];
  /** Stores an element, and creates the key if need be. Throws if the values are invalid. */
  put(key: string, values: Words): Words;
  readonly elements?: Elements;
}

export interface Elements {
  readonly noun: string;
  /** The title of the column of `Item.id`, if that is not among the values. */
  readonly idTitle?: string;
  readonly findLabel: string;
  page(query: PageQuery): Promise<Page>;
  /** Further inputs of `add`. */
  readonly addInputs?: readonly Input[];
  add(key: string, values: Words): Change;
  change?(key: string, old: Item, values: Words): Change;
  remove(key: string, old: Item): Change;
}

export const keyIsGone = "The key no longer exists. It has expired, or someone has deleted it.";
const changed = (what: string): string =>
  `Someone has changed ${what} since it was loaded. Nothing was saved. Close this dialog to see the current value.`;

function exists(key: string): Check {
  return checkThat(["TYPE", key], ({ text }) => text !== "none", keyIsGone);
}

function isStill(command: Words, value: string | undefined, what: string): Check {
  return checkThat(command, ({ type, text }) => type !== "nil" && text === value, changed(what));
}

function isFree(command: Words, noun: string): Check {
  return checkThat(
    command,
    ({ type, text }) => type === "nil" || (type === "integer" && text === "0"),
    `This ${noun} exists already.`,
  );
}

export function changeString(key: string, old: string, value: string): Change {
  const check = isStill(["GETRANGE", key, "0", `${wholeValueBytesMax}`], old, "the value");
  return { key, checks: [exists(key), check], writes: [["SET", key, value, "KEEPTTL"]] };
}

/** JSON.SET keeps the expiry. */
export function changeDocument(key: string, old: string, text: string): Change {
  const check = isStill(["JSON.GET", key], old, "the document");
  return { key, checks: [exists(key), check], writes: [json.put(key, [text])] };
}

/** HSET removes the expiry of a field. */
function keepsExpiry(key: string, old: string, field: string): Check {
  return {
    command: ["HPEXPIRETIME", key, "FIELDS", "1", old],
    judge: (reply) => {
      if (isError(reply, /unknown command/)) return [];
      const atMs = accepted(reply).items[0]!.text;
      if (atMs === "-2") throw new Error(changed("this field"));
      return atMs === "-1" ? [] : [["HPEXPIREAT", key, atMs, "FIELDS", "1", field]];
    },
  };
}

/** The score stays text. It is checked here, because a transaction would go on after the server has refused it. */
function validScore(text: string): string {
  const score = text.trim();
  const digits = /^[+-]?(\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.exec(score)?.[1];
  const value = Number(score);
  const fits = digits && Number.isFinite(value) && (value !== 0 || !/[1-9]/.test(digits));
  if (fits || /^[+-]?inf$/i.test(score)) return score;
  throw new Error("A score is a number such as 12, -0.5 or 1e-17, or inf or -inf.");
}

/** For the types whose elements have names: `has` asks for one, `put` stores it, and `drop` removes it. */
function named(
  noun: string,
  [has, drop]: readonly [string, string],
  put: Kind["put"],
  isUnchanged: (key: string, old: Item, name: string) => Check[],
): Required<Pick<Elements, "noun" | "findLabel" | "add" | "change" | "remove">> {
  return {
    noun,
    findLabel: `Find a ${noun}`,
    add: (key, values) => ({
      key,
      checks: [exists(key), isFree([has, key, values[0]!], noun)],
      writes: [put(key, values)],
    }),
    change: (key, old, values) => {
      const name = values[0]!;
      const checks = [exists(key), ...isUnchanged(key, old, name)];
      if (name === old.id) return { key, checks, writes: [put(key, values)] };
      // In the other order, a key with one element would vanish for a moment, and lose its expiry.
      const writes = [put(key, values), [drop, key, old.id]];
      return { key, checks: [...checks, isFree([has, key, name], noun)], writes };
    },
    remove: (key, { id }) => ({ key, checks: [], writes: [[drop, key, id]] }),
  };
}

const putField: Kind["put"] = (key, values) => ["HSET", key, ...values];
const putMember: Kind["put"] = (key, values) => ["SADD", key, ...values];
const putScore: Kind["put"] = (key, [member, score]) => ["ZADD", key, validScore(score!), member!];

function isInPlace(key: string, { around }: Item): Check[] {
  const { first = 0, values = [], length = 0 } = around ?? {};
  const range = checkThat(
    ["LRANGE", key, `${first}`, `${first + values.length - 1}`],
    ({ items }) => values.every((value, at) => items[at]?.text === value),
    changed("the list"),
  );
  return [exists(key), isStill(["LLEN", key], `${length}`, "the list"), range];
}

const value: Input = { label: "Value", form: "value" };
const field: Input = { label: "Field", form: "name" };
const member: Input = { label: "Member", form: "value" };

const string: Kind = {
  title: "String",
  lengthCommand: ["STRLEN"],
  lengthText: bytesText,
  inputs: [value],
  put: (key, values) => ["SET", key, ...values],
};

const hash: Kind = {
  title: "Hash",
  lengthCommand: ["HLEN"],
  lengthText: (length) => counted(length, "field"),
  inputs: [field, value],
  put: putField,
  elements: {
    page: hashPage,
    ...named("field", ["HEXISTS", "HDEL"], putField, (key, { id, values }, name) => [
      isStill(["HGET", key, id], values[1], "this field"),
      keepsExpiry(key, id, name),
    ]),
  },
};

const list: Kind = {
  title: "List",
  lengthCommand: ["LLEN"],
  lengthText: (length) => counted(length, "element"),
  inputs: [value],
  put: (key, values) => ["RPUSH", key, ...values],
  elements: {
    noun: "element",
    idTitle: "Index",
    findLabel: "Start at index",
    page: listPage,
    addInputs: [{ label: "Position", form: "word", preset: "Last", choices: ["Last", "First"] }],
    add: (key, [element, end]) => ({
      key,
      checks: [],
      writes: [[end === "First" ? "LPUSHX" : "RPUSHX", key, element!]],
      ifNothing: keyIsGone,
    }),
    change: (key, old, values) => ({
      key,
      checks: isInPlace(key, old),
      writes: [["LSET", key, old.id, ...values]],
    }),
    remove: (key, old) => {
      // No command removes by index, so the element first gets a value that no other has.
      const mark = randomName();
      const fromEnd = Number(old.id) * 2 > (old.around?.length ?? 0) ? "-1" : "1";
      const writes = [
        ["LSET", key, old.id, mark],
        ["LREM", key, fromEnd, mark],
      ];
      return { key, checks: isInPlace(key, old), writes };
    },
  },
};

const set: Kind = {
  title: "Set",
  lengthCommand: ["SCARD"],
  lengthText: (length) => counted(length, "member"),
  inputs: [member],
  put: putMember,
  elements: {
    page: setPage,
    ...named("member", ["SISMEMBER", "SREM"], putMember, (key, { id }) => [
      isStill(["SISMEMBER", key, id], "1", "this member"),
    ]),
  },
};

const zset: Kind = {
  title: "Sorted set",
  lengthCommand: ["ZCARD"],
  lengthText: (length) => counted(length, "member"),
  inputs: [member, { label: "Score", form: "word", preset: "0" }],
  put: putScore,
  elements: {
    page: sortedSetPage,
    ...named("member", ["ZSCORE", "ZREM"], putScore, (key, { id, values: [, score] }) => [
      checkThat(
        ["ZSCORE", key, id],
        // ZSCAN may write the same score with other digits.
        ({ type, text }) => type !== "nil" && (text === score || Number(text) === Number(score)),
        changed("this member"),
      ),
    ]),
  },
};

const stream: Kind = {
  title: "Stream",
  lengthCommand: ["XLEN"],
  lengthText: (length) => counted(length, "entry", "entries"),
  inputs: [
    { label: "ID", form: "word", preset: "*", hint: "Enter * to let the server choose the ID." },
    { ...field, repeats: true },
    { ...value, repeats: true },
  ],
  put: (key, [id, ...pairs]) => ["XADD", key, validId(id!), ...pairs],
  elements: {
    noun: "entry",
    idTitle: "ID",
    findLabel: "Start at ID",
    page: streamPage,
    add: (key, [id, ...pairs]) => ({
      key,
      checks: [],
      writes: [["XADD", key, "NOMKSTREAM", validId(id!), ...pairs]],
      ifNothing: keyIsGone,
    }),
    remove: (key, { id }) => ({ key, checks: [], writes: [["XDEL", key, id]] }),
  },
};

/** XADD would take a word such as MAXLEN for an option. */
function validId(text: string): string {
  if (/^(\*|\d+(-(\d+|\*))?)$/.test(text.trim())) return text.trim();
  throw new Error("An ID looks like 1700000000000-0. Enter * to let the server choose the ID.");
}

/** A document stays text, which the server checks: JavaScript would round long integers, and turn 3.0 into 3. */
export const json: Kind = {
  title: "JSON",
  lengthCommand: ["JSON.DEBUG", "MEMORY"],
  lengthText: bytesText,
  inputs: [{ label: "Document", form: "value", preset: "{}" }],
  put: (key, values) => ["JSON.SET", key, "$", ...values],
};

export const series: Kind = {
  title: "Time series",
  lengthCommand: ["TS.INFO"],
  lengthField: "totalSamples",
  lengthText: (length) => counted(length, "sample"),
  inputs: [
    { label: "Time", form: "word", preset: "*", hint: "Milliseconds since 1970, or * for now." },
    { label: "Number", form: "word", preset: "0" },
  ],
  put: (key, values) => ["TS.ADD", key, ...values],
};

export const bloom: Kind = {
  title: "Bloom filter",
  lengthCommand: ["BF.CARD"],
  lengthText: (length) => counted(length, "item"),
  inputs: [
    { label: "Error rate", form: "word", preset: "0.01" },
    { label: "Capacity", form: "word", preset: "1000" },
  ],
  put: (key, values) => ["BF.RESERVE", key, ...values],
};

const ofModules = { "ReJSON-RL": json, "TSDB-TYPE": series, "MBbloom--": bloom };

/** By the reply of TYPE. */
export const kinds: ReadonlyMap<string, Kind> = new Map(
  Object.entries({ string, hash, list, set, zset, stream, ...ofModules }),
);

export function sampleOf(inputs: readonly Input[]): string[] {
  return inputs.map(({ preset = "" }) => preset);
}
