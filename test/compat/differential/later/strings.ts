/** Random string and bitmap commands of the later servers. */
import { expiryOptions, optional } from "../commands.ts";
import type { Source, Weighted } from "../source.ts";

/** Returns one of a few keys and values in most cases, so that conditions often hold. */
function key({ prng, values: v }: Source): string {
  return prng.chance(0.6) ? prng.pick(["{t}1", "{t}2"]) : v.key();
}

function value({ prng, values: v }: Source): string {
  // XXH3 has other steps for up to 3, 8, 16, 128 and 240 bytes, and for each block of 1024.
  if (prng.chance(0.1)) return v.text(prng.below(prng.chance(0.8) ? 260 : 2200));
  return prng.chance(0.75) ? prng.pick(["one", "10", ""]) : v.value();
}

function digest(source: Source): string {
  const { prng, values: v } = source;
  if (prng.chance(0.1))
    return prng.pick(["", "abc", "0".repeat(15), "0".repeat(17), "z".repeat(16)]);
  const hash = Bun.hash.xxHash3(Buffer.from(value(source), "latin1"));
  return v.word(hash.toString(16).padStart(16, "0"));
}

function condition(source: Source, names: readonly string[]): string[] {
  const name = source.prng.pick(names);
  return [source.values.word(name), name.startsWith("ifd") ? digest(source) : value(source)];
}

export function words({ values: v }: Source, ...names: string[]): (() => string[])[] {
  return names.map((name) => () => [v.word(name)]);
}

function setIf(source: Source, names: readonly string[]): string[] {
  const choices = [
    ...expiryOptions(source),
    ...words(source, "get", "get", "get", "keepttl", "nx", "xx"),
    () => condition(source, names),
  ];
  const options = [
    optional(source, choices, 1),
    condition(source, names),
    optional(source, choices, 1),
  ];
  return [source.values.word("set"), key(source), value(source), ...options.flat()];
}

const conditions = ["ifeq", "ifne", "ifdeq", "ifdne"];

function delEx(source: Source): string[] {
  const count = source.prng.pick([0, 1, 1, 1, 1, 1, 1, 2]);
  const options = Array.from({ length: count }, () => condition(source, conditions));
  return [source.values.word("delex"), key(source), ...options.flat()];
}

/** Returns the number that precedes a list, and sometimes a wrong one. */
export function counted({ prng, values: v }: Source, count: number): string {
  if (prng.chance(0.93)) return String(count);
  return prng.pick([String(count + 1), String(count - 1), v.integer()]);
}

function mSetEx(source: Source): string[] {
  const { values: v } = source;
  const keys = v.keyList(3);
  const choices = [...expiryOptions(source), ...words(source, "nx", "xx", "keepttl")];
  const pairs = keys.flatMap((name) => [name, value(source)]);
  return [
    v.word("msetex"),
    counted(source, keys.length),
    ...pairs,
    ...optional(source, choices, 3),
  ];
}

function incrEx(source: Source): string[] {
  const { prng, values: v } = source;
  const isFloat = prng.chance(0.4);
  const number = (): string => (isFloat || prng.chance(0.05) ? v.decimal() : v.integer());
  const by = (): string[] => [v.word(isFloat ? "byfloat" : "byint"), number()];
  const parts = [
    isFloat || prng.chance(0.7) ? by() : [],
    prng.chance(0.35) ? [v.word("lbound"), number()] : [],
    prng.chance(0.35) ? [v.word("ubound"), number()] : [],
    prng.chance(0.4) ? [v.word("saturate")] : [],
    optional(source, [...expiryOptions(source), ...words(source, "persist")], 1),
    prng.chance(0.2) ? [v.word("enx")] : [],
  ];
  if (prng.chance(0.1)) parts.push(prng.pick([...parts, [v.word("byint"), "1"]]));
  if (prng.chance(0.3)) parts.reverse();
  return [v.word("increx"), prng.chance(0.6) ? "{t}n" : v.key(), ...parts.flat()];
}

function bitOp({ prng, values }: Source): string[] {
  const v = values.of("bits");
  const operation = v.word(prng.pick(["diff", "diff1", "andor", "one"]));
  return [v.word("bitop"), operation, v.key(), ...v.keyList(4)];
}

export const laterStrings: readonly Weighted[] = [
  [8, (s) => ["SET", key(s), value(s)]],
  [6, (s) => setIf(s, ["ifeq"])],
  [8, (s) => setIf(s, conditions)],
  [10, mSetEx],
];

export const redisStrings: readonly Weighted[] = [
  [6, delEx],
  [4, (s) => [s.values.word("digest"), key(s)]],
  [14, incrEx],
  [1, () => ["DEL", "{t}n"]],
  [3, ({ values: v }) => ["SET", v.ownKey("bits"), v.value()]],
  [6, bitOp],
];

export const valkeyStrings: readonly Weighted[] = [
  [5, (s) => [s.values.word("delifeq"), key(s), value(s)]],
];
