/**
 * Key specifications (Redis 7.0): which arguments of a command are keys, and what the command does to them. A
 * specification first finds where the keys begin, then how many there are.
 * Source: "Command key specifications" in the Redis documentation; getKeysUsingKeySpecs in db.c.
 */
import { assert } from "../base/assert.ts";
import { latin1Text } from "../base/bytes/bytes.ts";
import { memoize } from "../base/memoize.ts";
import { words } from "./flags.ts";

export type BeginSearch =
  | { readonly type: "index"; readonly index: number }
  /** The keys follow this word. The search starts at argument `startFrom`; if it is negative, it runs backwards. */
  | { readonly type: "keyword"; readonly keyword: string; readonly startFrom: number }
  /** There is no general rule. The row may have a `moreKeys` function instead. */
  | { readonly type: "unknown" };

export type FindKeys =
  /**
   * `last` counts from the first key; a negative one counts from the end of the arguments. With a `limit` above 1, only
   * the first 1/limit of the remaining arguments are keys.
   */
  | { readonly type: "range"; readonly last: number; readonly step: number; readonly limit: number }
  /** The number of keys is `countAt` arguments after the beginning, the first key `firstAt` arguments after it. */
  | {
      readonly type: "keynum";
      readonly countAt: number;
      readonly firstAt: number;
      readonly step: number;
    }
  | { readonly type: "unknown" };

export interface KeySpec {
  readonly begin: BeginSearch;
  readonly find: FindKeys;
  /** The access first (RO, RW, OW or RM), then access, update, insert, delete and the others. */
  readonly flags: readonly string[];
  readonly notes?: string;
}

/** A key found in the arguments. */
export interface FoundKey {
  /** Index in argv. */
  readonly at: number;
  readonly flags: readonly string[];
}

const flagOrder = [
  "RO",
  "RW",
  "OW",
  "RM",
  "access",
  "update",
  "insert",
  "delete",
  "not_key",
  "incomplete",
  "variable_flags",
];

const orderedFlags = memoize((flags: string): readonly string[] => {
  const named = words(flags);
  for (const flag of named) assert(flagOrder.includes(flag), `unknown key flag "${flag}"`);
  return flagOrder.filter((flag) => named.includes(flag));
});

/** One key at argument `index`. */
export function key(index: number, flags: string, notes?: string): KeySpec {
  return range(index, 0, 1, flags, notes);
}

/** Keys from argument `index` to the end: every `step`-th argument. */
export function keysFrom(index: number, flags: string, step = 1, notes?: string): KeySpec {
  return range(index, -1, step, flags, notes);
}

/** One key after a word, which is searched from argument `startFrom` on. */
export function keyAfter(keyword: string, startFrom: number, flags: string): KeySpec {
  return { ...key(0, flags), begin: { type: "keyword", keyword, startFrom } };
}

/** Keys that a specification cannot describe. */
export function unknownKeys(flags: string, notes: string): KeySpec {
  return { ...range(0, 0, 0, flags, notes), begin: { type: "unknown" }, find: { type: "unknown" } };
}

/** A number of keys at argument `index`, followed by the keys, `step` apart. */
export function countedKeys(index: number, flags: string, step = 1): KeySpec {
  const find: FindKeys = { type: "keynum", countAt: 0, firstAt: 1, step };
  return { ...key(index, flags), find };
}

export function range(
  index: number,
  last: number,
  step: number,
  flags: string,
  notes?: string,
): KeySpec {
  const spec: KeySpec = {
    begin: { type: "index", index },
    find: { type: "range", last, step, limit: 0 },
    flags: orderedFlags(flags),
  };
  return notes === undefined ? spec : { ...spec, notes };
}

/** First key, last key and step, as in COMMAND INFO before key specifications existed. */
export interface LegacyRange {
  /** Index in argv; 0: no keys. */
  readonly first: number;
  /** Index in argv. A negative one counts from the end; -1 is the last argument. */
  readonly last: number;
  readonly step: number;
  /** The range does not include all keys; use `findKeys`. */
  readonly movable: boolean;
}

/**
 * Returns the range that describes the specifications best, as Redis does (populateCommandLegacyRangeSpec in server.c).
 * A single range is returned unchanged. Several ranges are joined if their keys are adjacent. A specification that does
 * not fit is left out, and the keys are then marked as movable.
 */
export function legacyRange(specs: readonly KeySpec[]): LegacyRange {
  let joined: LegacyRange = { first: 0, last: 0, step: 0, movable: false };
  for (const { begin, find } of specs) {
    const fits = begin.type === "index" && find.type === "range";
    if (!fits || (specs.length > 1 && find.step !== 1)) {
      joined = { ...joined, movable: true };
      continue;
    }
    const last = find.last < 0 ? find.last : begin.index + find.last;
    const isFirst = joined.first === 0;
    joined = {
      first: isFirst ? begin.index : Math.min(joined.first, begin.index),
      last: isFirst ? last : fartherEnd(joined.last, last),
      step: find.step,
      movable: joined.movable || (!isFirst && joined.last !== begin.index - 1),
    };
  }
  return joined;
}

/**
 * Returns the end that is farther to the right. A negative end counts from the last argument, so it is beyond any
 * positive one.
 */
function fartherEnd(left: number, right: number): number {
  return left >>> 0 > right >>> 0 ? left : right;
}

/** Returns the keys of a complete command line, or undefined when the arguments do not match a specification. */
export function findKeys(
  specs: readonly KeySpec[],
  argv: readonly Uint8Array[],
): FoundKey[] | undefined {
  const found: FoundKey[] = [];
  for (const spec of specs) {
    if (spec.begin.type === "unknown" || spec.find.type === "unknown") continue;
    const begin = beginOf(spec.begin, argv);
    // Without the keyword, this optional part was not given.
    if (begin === 0) continue;
    const span = spanOf(spec.find, begin, argv);
    if (span === undefined) return undefined;
    const flags = spec.flags.filter((flag) => flag !== "variable_flags");
    for (let at = span.first; at <= span.last; at += span.step) found.push({ at, flags });
  }
  return found;
}

type KnownBegin = Exclude<BeginSearch, { type: "unknown" }>;
type KnownFind = Exclude<FindKeys, { type: "unknown" }>;

/** Returns the index where the keys begin, or 0 when the keyword is missing. */
function beginOf(begin: KnownBegin, argv: readonly Uint8Array[]): number {
  if (begin.type === "index") return begin.index;
  const forwards = begin.startFrom > 0;
  const start = forwards ? begin.startFrom : argv.length + begin.startFrom;
  // As the last argument, the word is followed by no key.
  for (let at = start; at > 0 && at < argv.length - 1; at += forwards ? 1 : -1) {
    const word = argv[at];
    if (word !== undefined && latin1Text(word).toUpperCase() === begin.keyword) return at + 1;
  }
  return 0;
}

function spanOf(
  find: KnownFind,
  begin: number,
  argv: readonly Uint8Array[],
): { first: number; last: number; step: number } | undefined {
  let first = begin;
  let last: number;
  if (find.type === "range") {
    if (find.last >= 0) last = first + find.last;
    else if (find.limit <= 1) last = argv.length + find.last;
    else last = first + Math.trunc((argv.length - first) / find.limit) + find.last;
  } else {
    const countText = argv[begin + find.countAt];
    if (countText === undefined) return undefined;
    const text = latin1Text(countText);
    if (!/^(0|[1-9]\d{0,9})$/.test(text)) return undefined;
    const count = Number(text);
    first = begin + find.firstAt;
    if (count === 0) return { first, last: first - 1, step: find.step };
    last = first + (count - 1) * find.step;
  }
  if (first >= argv.length || last >= argv.length || last < first) return undefined;
  return { first, last, step: find.step };
}
