/** Random stream commands of the later servers. */
import { block } from "../blocking.ts";
import { optional } from "../commands.ts";
import type { Source, Weighted } from "../source.ts";
import { nameOf } from "../step.ts";
import { consumer, count, fields, group, id, newId, small, trim, xReadGroup } from "../streams.ts";
import { counted, words } from "./strings.ts";

function references(source: Source): string[] {
  const choices = words(source, "keepref", "delref", "acked");
  const given = source.prng.pick([0, 1, 1, 1, 1, 1, 1, 1, 1, 2]);
  return Array.from({ length: given }, () => source.prng.pick(choices)()).flat();
}

/** Returns IDS and its list. Most are among the first entries of `filledStream`, which are pending. */
function idList(source: Source): string[] {
  const { prng, values: v } = source;
  const one = (): string => (prng.chance(0.7) ? String(1 + prng.below(7)) : id(source));
  const ids = Array.from({ length: 1 + prng.below(4) }, one);
  return [v.word("ids"), counted(source, ids.length), ...ids];
}

function eitherOrder({ prng }: Source, first: string[], second: string[]): string[] {
  return prng.chance(0.8) ? [...first, ...second] : [...second, ...first];
}

function xAdd(s: Source): string[] {
  const options = eitherOrder(s, references(s), trim(s));
  return [s.values.word("xadd"), s.values.key(), ...options, newId(s), ...fields(s)];
}

function xTrim(s: Source): string[] {
  return [s.values.word("xtrim"), s.values.key(), ...eitherOrder(s, trim(s), references(s))];
}

function xDelete(s: Source, name: string, ...rest: string[]): string[] {
  return [
    s.values.word(name),
    s.values.key(),
    ...rest,
    ...eitherOrder(s, references(s), idList(s)),
  ];
}

function xNack(s: Source): string[] {
  const { prng, values: v } = s;
  const mode = prng.chance(0.97) ? prng.pick(["silent", "fail", "fatal"]) : "loud";
  const choices = [...words(s, "force"), () => [v.word("retrycount"), small(s)]];
  const rest = eitherOrder(s, idList(s), optional(s, choices, 2));
  return [v.word("xnack"), v.key(), group(s), v.word(mode), ...rest];
}

function xReadLast(s: Source): string[] {
  const { prng, values: v } = s;
  const keys = v.keyList(3);
  const from = keys.map(() => (prng.chance(0.8) ? "+" : id(s)));
  return [v.word("xread"), ...count(s), ...block(s), v.word("streams"), ...keys, ...from];
}

/** Only entries that XNACK has released, or that XCLAIM has given a fixed time, are idle for so long. */
const YEARS_MS = 100_000_000_000;

function xReadClaim(s: Source): string[] {
  const { prng, values: v } = s;
  const idle = prng.chance(0.9) ? prng.pick(["0", String(YEARS_MS)]) : v.integer();
  return xReadGroup(s).toSpliced(4, 0, v.word("claim"), idle);
}

/**
 * CLAIM takes the entries in the order of their deliveries, which may be in one millisecond in only one of the servers.
 * So it must take all entries, or only those with fixed times.
 */
export function withoutRecentClaims(args: readonly string[]): string[] {
  if (nameOf(args) !== "xreadgroup") return [...args];
  const takesAll = !args.some((arg) => /^count$/i.test(arg));
  return args.map((arg, at) => {
    if (!/^claim$/i.test(args[at - 1] ?? "") || !/^\d{1,11}$/.test(arg)) return arg;
    return arg === "0" && takesAll ? arg : String(YEARS_MS);
  });
}

function producerKey({ prng, values: v }: Source): string {
  return prng.chance(0.95) ? "{t}produced" : v.key();
}

const producer = ({ prng }: Source): string => prng.pick(["p1", "p1", "p1", "p2", "p\x00\xff", ""]);
const message = ({ prng }: Source): string => prng.pick(["1", "2", "3", "4", "x".repeat(70), ""]);

function xAddOnce(s: Source): string[] {
  const { prng, values: v } = s;
  const choices = [
    () => [v.word("idmp"), producer(s), message(s)],
    () => [v.word("idmpauto"), producer(s)],
  ];
  const once = Array.from({ length: prng.chance(0.95) ? 1 : 2 }, () => prng.pick(choices)()).flat();
  const options = eitherOrder(s, once, prng.chance(0.2) ? trim(s) : []);
  const entry = prng.pick([
    ["a", "1"],
    ["a", "2"],
    ["a", "1", "b", "2"],
    ["b", "2", "a", "1"],
    fields(s),
  ]);
  return [v.word("xadd"), producerKey(s), ...options, prng.chance(0.95) ? "*" : newId(s), ...entry];
}

export const FUTURE_MS = "99999999999999";

/** Returns a command that must precede an XADD with `*`: after an entry of the future, IDs do not depend on the clock. */
export function beforeAutomaticId(args: readonly string[]): string[] | undefined {
  if (nameOf(args) !== "xadd" || !args.includes("*", 2)) return undefined;
  return ["XADD", args[1] ?? "", `${FUTURE_MS}-*`, "a", "0"];
}

function xCfgSet(s: Source): string[] {
  const { prng, values: v } = s;
  const choices = [
    () => [v.word("idmp-duration"), prng.pick(["1000", "5000", "86400", "86401", "0", "-1", "x"])],
    () => [v.word("idmp-maxsize"), prng.pick(["1", "2", "3", "10000", "10001", "0", "x"])],
  ];
  return [v.word("xcfgset"), producerKey(s), ...prng.pick(choices)(), ...optional(s, choices, 1)];
}

function xIdmpRecord(s: Source): string[] {
  const entry = s.prng.chance(0.8) ? `${FUTURE_MS}-${s.prng.below(4)}` : id(s);
  return [s.values.word("xidmprecord"), producerKey(s), producer(s), message(s), entry];
}

export const laterStreams: readonly Weighted[] = [[4, xReadLast]];

/** What these do can be said with commands of Redis 7.0. */
export const redisStreams: readonly Weighted[] = [
  [6, xAdd],
  [6, xTrim],
  [6, (s) => xDelete(s, "xdelex")],
  [8, (s) => xDelete(s, "xackdel", group(s))],
  [8, xReadClaim],
  [
    2,
    (s) => ["XCLAIM", s.values.key(), "g1", consumer(s), "0", small(s), "TIME", small(s), "FORCE"],
  ],
];

/** These leave a state that only Redis 8 has: entries without a consumer, and producers. */
export const redisStreamStates: readonly Weighted[] = [
  [10, xNack],
  [10, xAddOnce],
  [3, xCfgSet],
  [2, xIdmpRecord],
  [2, (s) => ["XINFO", "STREAM", producerKey(s)]],
];
