/** Random calls of scripts and functions. */
import { Prng } from "../../../src/base/prng.ts";
import { nameOf, type Step } from "./step.ts";

const run = "return redis.call(unpack(ARGV))";
const tryRun = "return redis.pcall(unpack(ARGV))";
/** Lists of several functions have no order. */
const libraries = [
  "#!lua name=mine\nredis.register_function('mine', function(keys, args) return redis.call(args[1], keys[1]) end)",
  `#!lua name=ours
redis.register_function{function_name = 'ours', flags = {'no-writes'}, callback = function(keys, args)
  return redis.call(args[1], keys[1])
end}`,
] as const;

const fixed: readonly (readonly string[])[] = [
  ["EVAL", "return {KEYS, ARGV, #ARGV}", "1", "{t}a", "b", "c"],
  ["EVAL", "return 1", "2", "{t}a"],
  ["EVAL", "return nosuch", "0"],
  ["EVAL", "redis.call('SET', KEYS[1], 'x') error('after')", "1", "{t}string1"],
  [
    "EVAL",
    "for i = 1, 5 do redis.call('INCR', KEYS[1]) end return redis.status_reply('DONE')",
    "1",
    "{t}n",
  ],
  ["EVAL", "return redis.call('INCR', KEYS[1]) + redis.call('DECR', KEYS[1])", "1", "{t}n"],
  ["EVAL_RO", "return redis.call('GET', KEYS[1])", "1", "{t}n"],
  ["EVAL_RO", "return redis.call('DEL', KEYS[1])", "1", "{t}n"],
  ["EVAL", "#!lua flags=no-writes\nreturn redis.call('TYPE', KEYS[1])", "1", "{t}n"],
  ["SCRIPT", "LOAD", "return ARGV[1]"],
  ["EVALSHA", "098e0f0d1448c0a81dafe820f66d460eb09263da", "0", "x"],
  ["EVALSHA_RO", "098e0f0d1448c0a81dafe820f66d460eb09263da", "0", "x"],
  ["SCRIPT", "EXISTS", "098e0f0d1448c0a81dafe820f66d460eb09263da", "x"],
  ["SCRIPT", "FLUSH"],
  ["SCRIPT", "KILL"],
  ["FUNCTION", "LOAD", "REPLACE", libraries[0]],
  ["FUNCTION", "LOAD", "REPLACE", libraries[1]],
  ["FUNCTION", "LIST", "LIBRARYNAME", "m*", "WITHCODE"],
  ["FUNCTION", "STATS"],
  ["FUNCTION", "KILL"],
  ["FUNCTION", "HELP"],
  ["FUNCTION", "DELETE", "mine"],
  ["FUNCTION", "FLUSH", "SYNC"],
];

/** Commands whose replies have an order, and that accept any value. */
const inner = ["GET", "INCR", "STRLEN", "LLEN", "HLEN", "SCARD", "TYPE", "EXISTS", "DEL", "LPOP"];

export function scriptCall(prng: Prng, key: string): string[] {
  const name = prng.pick(inner);
  switch (prng.below(8)) {
    case 0:
    case 1:
      return ["EVAL", run, "0", name, key];
    case 2:
      return ["EVAL", tryRun, "0", name, key];
    case 3:
      return ["FCALL", "mine", "1", key, name];
    case 4:
      return ["FCALL_RO", "ours", "1", key, name];
    default:
      return [...prng.pick(fixed)];
  }
}

/** Commands whose replies are the same to the byte: without times, doubles, or an order that is left open. */
const exact = new Set(
  `append bitcount bitfield bitop bitpos blmove blpop brpop copy decr decrby del exists expire get getbit getdel getex
  getrange getset hdel hexists hget hincrby hlen hmget hset hsetnx hstrlen incr incrby lcs lindex linsert llen lmove lmpop
  lpop lpos lpush lrange lrem lset ltrim mget move mset msetnx persist pexpire pfadd pfcount pfmerge rename renamenx rpop
  rpoplpush rpush sadd scard sdiffstore set setbit setex setnx setrange sinterstore sismember smismember smove srem strlen
  sunionstore touch type unlink xack xadd xdel xlen xrange xrevrange xtrim zcard zcount zrank zrem zremrangebyscore
  zunionstore delex delifeq digest hgetdel hgetex hpersist hsetex msetex xackdel xcfgset xdelex xnack`.split(
    /\s+/,
  ),
);

const wrappers = [
  run,
  tryRun,
  `#!lua flags=allow-cross-slot-keys\n${run}`,
  `redis.setresp(3) ${tryRun}`,
  "return {pcall(redis.call, unpack(ARGV))}",
  "local text = cjson.encode({redis.call(unpack(ARGV))}) return {text, cjson.decode(text)}",
  "local bytes = cmsgpack.pack(redis.call(unpack(ARGV))) return {bytes, cmsgpack.unpack(bytes)}",
];

/** Returns the command that a script of this file calls with its arguments, or else the arguments. */
export function calledBy(args: readonly string[]): readonly string[] {
  return args[0] === "EVAL" && wrappers.includes(args[1] ?? "")
    ? args.slice(3 + Number(args[2]))
    : args;
}

/** Replaces most of these commands by scripts that call them. */
export function throughScripts(seed: number, steps: readonly Step[]): Step[] {
  const prng = new Prng(seed);
  return steps.map((step) => {
    if (step.kind !== "command" || !exact.has(nameOf(step.args)) || prng.chance(0.2)) return step;
    return { ...step, args: ["EVAL", prng.pick(wrappers), "0", ...step.args] };
  });
}
