/** The data that each recorded server gets. */
import type { Argument, RespClient } from "../../../support/clients/resp-client.ts";

/** In the year 2200. */
const farMs = 7_258_118_400_000;
export const LIBRARY =
  "#!lua name=shop\nredis.register_function('twice', function(_, a) return a[1] * 2 end)";

/** Returns commands that create every type in its small and its large form. All keys are in the slot of `tag`. */
function everyType(tag: string): Argument[][] {
  const long = "l".repeat(100);
  // Repeated values keep the archive small.
  const many = Array.from({ length: 600 }, (_, at) => `member-${at % 11}`);
  const commands: Argument[][] = [
    ["SET", "text", "Grüße\r\n\0"],
    ["SET", "number", -12345],
    ["SET", "compressed", "abc".repeat(500), "PXAT", farMs],
    ["RPUSH", "list", "a", 1, ""],
    ["RPUSH", "long-list", ...many, ...many],
    ["SADD", "integers", 1, -70000, 5_000_000_000],
    ["SADD", "set", "a", long],
    ["ZADD", "scores", 0.1, "a", "-inf", "b", 3, "c"],
    ["ZADD", "long-scores", 1.5, long, 2, "b"],
    ["HSET", "hash", "a", 1, "b", "two"],
    ["HSET", "long-hash", "a", long, "b", 2],
    ["HSET", "expiring", "a", 1, "b", 2],
    ["HPEXPIREAT", "expiring", farMs, "FIELDS", 1, "a"],
    ["PFADD", "visitors", "a", "b", "c"],
    ["GEOADD", "places", 13.4, 52.5, "berlin"],
    ...[1, 2, 3].map((id) => ["XADD", "stream", `${id}-0`, "n", id]),
    ["XDEL", "stream", "2-0"],
    ...documents(many),
    ...timeSeries(tag),
    ["BF.ADD", "filter", "a"],
    ["BF.RESERVE", "grown-filter", 0.001, 2, "EXPANSION", 3],
    ["BF.MADD", "grown-filter", ..."abcdefghij"],
    ["BF.INSERT", "fixed-filter", "CAPACITY", 10, "NONSCALING", "ITEMS", "b", "c"],
  ];
  return [
    ...commands.map(([name, key, ...rest]) => [name!, `{${tag}}${key}`, ...rest]),
    ["XGROUP", "CREATE", `{${tag}}stream`, "workers", 0],
    ["XREADGROUP", "GROUP", "workers", "one", "COUNT", 1, "STREAMS", `{${tag}}stream`, ">"],
  ];
}

function documents(many: string[]): Argument[][] {
  const values = '{"z":null,"on":true,"n":[3,3.0,-1.5e300,9007199254740993],"Grüße":{"a":"\\n"}}';
  return [
    ["JSON.SET", "document", "$", values],
    ["JSON.NUMINCRBY", "document", "$.n[0]", 4],
    ["JSON.MERGE", "document", "$", '{"on":null,"added":[]}'],
    ["JSON.SET", "long-document", "$", JSON.stringify({ many })],
    ["JSON.ARRAPPEND", "long-document", "$.many", "{}"],
    ["PEXPIREAT", "long-document", farMs],
  ];
}

function timeSeries(tag: string): Argument[][] {
  return [
    ["TS.CREATE", "series", "CHUNK_SIZE", 48, "DUPLICATE_POLICY", "max", "LABELS", "room", "hall"],
    ["TS.CREATE", "averages", "ENCODING", "UNCOMPRESSED", "RETENTION", farMs],
    ["TS.CREATERULE", "series", `{${tag}}averages`, "AGGREGATION", "avg", 10_000],
    ...Array.from({ length: 25 }, (_, at) => ["TS.ADD", "series", at * 1000, 20 + (at % 7) / 10]),
    ["TS.MARK", "series", "ADD", "reader", "note"],
    ["TS.ADD", "series", 1500, -3],
    ["TS.ADD", "series", 22_500, 4],
    ["TS.DEL", "series", 5000, 6000],
  ];
}

export async function fill(client: Pick<RespClient, "must">, tag: string): Promise<void> {
  for (const command of everyType(tag)) await client.must(...command);
}

/** Of three shards, each has one of the tags. This fills that of a primary, and waits for its replica. */
export async function fillShard(primary: Pick<RespClient, "must">): Promise<void> {
  for (const tag of ["a", "b", "c"]) {
    const isOwn = await primary.must("EXISTS", `{${tag}}`).then(
      () => true,
      () => false,
    );
    if (isOwn) await fill(primary, tag);
  }
  await primary.must("FUNCTION", "LOAD", LIBRARY);
  await primary.must("WAIT", 1, 0);
}
