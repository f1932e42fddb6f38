/** Random hash commands of the later servers, most of them for expiring fields. */
import { expiryOptions, optional } from "../commands.ts";
import { fields, pairs, scan } from "../hash.ts";
import type { Source, Weighted } from "../source.ts";
import { command, observer, type Step } from "../step.ts";
import { counted, words } from "./strings.ts";

/** Returns the command with its options before the list of fields, and sometimes after it. */
function withFields(source: Source, head: string[], options: string[], width: 1 | 2 = 1): string[] {
  const { prng, values: v } = source;
  const [name = "", ...rest] = head;
  const items = width === 1 ? fields(source, 4) : pairs(source, 3);
  const list = [v.word("fields"), counted(source, items.length / width), ...items];
  const tail = prng.chance(0.95) ? [...options, ...list] : [...list, ...options];
  return [v.word(name), v.key(), ...rest, ...tail];
}

function expire(source: Source, name: string, time: string): string[] {
  const conditions = words(source, "nx", "xx", "gt", "lt");
  const options = optional(source, conditions, source.prng.chance(0.9) ? 1 : 2);
  return withFields(source, [name, time], options);
}

function getEx(source: Source): string[] {
  const choices = [...expiryOptions(source), ...words(source, "persist")];
  const count = source.prng.pick([0, 1, 1, 1, 1, 1, 1, 2]);
  const options = Array.from({ length: count }, () => source.prng.pick(choices)());
  return withFields(source, ["hgetex"], options.flat());
}

function setEx(source: Source, times: (() => string[])[]): string[] {
  const { prng } = source;
  const most = prng.chance(0.9) ? 1 : 2;
  const parts = [
    prng.chance(0.4) ? optional(source, words(source, "nx", "xx"), most) : [],
    optional(source, words(source, "fnx", "fxx"), most),
    optional(source, [...times, ...words(source, "keepttl")], 2),
  ];
  if (prng.chance(0.3)) parts.reverse();
  return withFields(source, ["hsetex"], parts.flat(), 2);
}

/** These never give a field an expiry time. */
export const laterHashes: readonly Weighted[] = [
  [8, (s) => ["HSET", s.values.key(), ...pairs(s, 5)]],
  [5, (s) => withFields(s, ["hgetdel"], [])],
  [3, (s) => setEx(s, [])],
  [2, (s) => withFields(s, ["hgetex"], [])],
  [3, (s) => withFields(s, ["hpersist"], [])],
  [3, (s) => [...scan(s), s.values.word("novalues")]],
  ...["httl", "hpttl", "hexpiretime", "hpexpiretime"].map(
    (name): Weighted => [2, (s) => withFields(s, [name], [])],
  ),
];

export const expiringFields: readonly Weighted[] = [
  [5, (s) => expire(s, "hexpire", s.values.seconds())],
  [5, (s) => expire(s, "hpexpire", s.values.milliseconds())],
  [5, (s) => expire(s, "hexpireat", s.values.unixSeconds())],
  [5, (s) => expire(s, "hpexpireat", s.values.unixMilliseconds())],
  [8, getEx],
  [14, (s) => setEx(s, expiryOptions(s))],
];

/** Commands for a field `f` that has expired but was not deleted yet. */
const onExpired = [
  "HGET f",
  "HMGET f g",
  "HEXISTS f",
  "HSTRLEN f",
  "HGETALL",
  "HKEYS",
  "HSCAN 0",
  "HSET f 2",
  "HSETNX f 2",
  "HINCRBY f 2",
  "HINCRBYFLOAT f 0.5",
  "HTTL FIELDS 2 f g",
  "HPERSIST FIELDS 1 f",
  "HGETDEL FIELDS 1 f",
  "HGETEX PERSIST FIELDS 2 f g",
  "HSETEX FNX FIELDS 1 f 2",
  "HSETEX FXX FIELDS 1 f 2",
  "HSETEX KEEPTTL FIELDS 1 f 2",
];

/** Lets a field expire, and uses it. The key is deleted then, because each server deletes the field at another time. */
export function expiredField({ prng }: Source): Step[] {
  const key = "{t}expired";
  const [name = "", ...rest] = prng.pick(onExpired).split(" ");
  return [
    command(observer, "HSET", key, "f", "1", "g", "1"),
    command(observer, "HPEXPIRE", key, "25", "FIELDS", "1", "f"),
    { kind: "sleep", ms: 28 },
    command(observer, name, key, ...rest),
    command(observer, "HGETALL", key),
    command(observer, "HPEXPIRETIME", key, "FIELDS", "2", "f", "g"),
    command(observer, "DEL", key),
  ];
}
