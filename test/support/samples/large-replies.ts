/** Requests whose replies are far larger than they are. All keys are in one slot. */

export interface LargeReply {
  readonly name: string;
  /** The reply is no longer than the data, so each size needs data of its own. */
  readonly isOfData?: boolean;
  /** Both return commands for a reply of about this many MB. */
  prepare(megabytes: number): string[][];
  ask(megabytes: number): string[][];
}

export const largeKey = "{t}k";
const repeat = <Item>(count: number, ...items: Item[]): Item[] =>
  Array.from({ length: count }, () => items).flat();

/** Runs a command `count` times. In it, `k` is the key, `i` counts, and `v` is a new text of 100 KB. */
function fill(count: number, words: string): string[][] {
  const script = `local k, x = KEYS[1], ('x'):rep(1e5) for i = 1, ${count} do local v = i .. x redis.call(${words}) end`;
  return [["EVAL", script, "1", largeKey]];
}

const fillers = {
  string: "'APPEND', k, v",
  list: "'RPUSH', k, v",
  set: "'SADD', k, v",
  hash: "'HSET', k, i, v",
  zset: "'ZADD', k, i, v",
  geo: "'GEOADD', k, 1, 1, v",
  stream: "'XADD', k, i, 'f', v",
  keys: "'SET', k .. v, 1",
};
type Kind = keyof typeof fillers;
const words = (line: string) => line.split(" ").map((word) => (word === "k" ? largeKey : word));

/** One element, `count` times. */
function repeated(name: string, kind: Kind, ask: (count: number) => string[][]): LargeReply {
  return { name, prepare: () => fill(1, fillers[kind]), ask: (megabytes) => ask(megabytes * 10) };
}

function whole(kind: Kind, line: string, ...setUp: string[]): LargeReply {
  const prepare = (megabytes: number) => [
    ...fill(megabytes * 10, fillers[kind]),
    ...setUp.map(words),
  ];
  return { name: line.split(" ")[0]!, isOfData: true, prepare, ask: () => [words(line)] };
}

const lua =
  "local v, t = redis.call('GET', KEYS[1]), {} for i = 1, ARGV[1] do t[i] = v end return t";

export const largeReplies: readonly LargeReply[] = [
  repeated("MGET", "string", (n) => [words(`MGET${" k".repeat(n)}`)]),
  repeated("HMGET", "hash", (n) => [words(`HMGET k${" 1".repeat(n)}`)]),
  repeated("HGETEX", "hash", (n) => [words(`HGETEX k FIELDS ${n}${" 1".repeat(n)}`)]),
  repeated("SRANDMEMBER", "set", (n) => [words(`SRANDMEMBER k -${n}`)]),
  repeated("HRANDFIELD", "hash", (n) => [words(`HRANDFIELD k -${n} WITHVALUES`)]),
  repeated("ZRANDMEMBER", "zset", (n) => [words(`ZRANDMEMBER k -${n}`)]),
  repeated("SORT GET", "list", (n) => [words(`SORT k ALPHA${" GET #".repeat(n)}`)]),
  repeated("XREAD", "stream", (n) => [words(`XREAD STREAMS${" k".repeat(n)}${" 0".repeat(n)}`)]),
  repeated("EXEC", "string", (n) => [["MULTI"], ...repeat(n, words("GET k")), ["EXEC"]]),
  repeated("EVAL", "string", (n) => [["EVAL", lua, "1", largeKey, String(n)]]),
  repeated("COMMAND DOCS", "string", (n) => [words(`COMMAND DOCS${" cluster".repeat(7 * n)}`)]),
  {
    name: "SRANDMEMBER, 1 byte",
    prepare: () => [words("SADD k a")],
    ask: (megabytes) => [words(`SRANDMEMBER k -${Math.round((megabytes * 1e6) / 7)}`)],
  },
  ...["GET k", "GETRANGE k 0 -1"].map((line) => whole("string", line)),
  whole("list", "DUMP k", "CONFIG SET rdbcompression no"),
  ...["LRANGE k 0 -1", "LPOP k 9999", "SORT k ALPHA"].map((line) => whole("list", line)),
  ...["SMEMBERS k", "SUNION k k", "SSCAN k 0 COUNT 9999"].map((line) => whole("set", line)),
  ...["HGETALL k", "HSCAN k 0 COUNT 9999"].map((line) => whole("hash", line)),
  ...["ZRANGE k 0 -1", "ZUNION 2 k k", "ZPOPMIN k 9999"].map((line) => whole("zset", line)),
  whole("geo", "GEOSEARCH k FROMLONLAT 1 1 BYRADIUS 1 km"),
  ...["XRANGE k - +", "XINFO STREAM k FULL COUNT 0"].map((line) => whole("stream", line)),
  whole("stream", "XREADGROUP GROUP g c STREAMS k >", "XGROUP CREATE k g 0"),
  whole("keys", "KEYS *"),
];
