/** JSON documents: their memory, and the cost of reading and changing a field. */
import { Prng } from "../../src/base/prng.ts";
import { RespClient } from "../support/clients/resp-client.ts";
import { compared, judgeDataType, throughput } from "./compared.ts";
import { type Programs, progress, type Size, say, startPair, stopPair } from "./pair.ts";
import { table, times } from "./report.ts";
import type { BenchServer } from "./server.ts";

const prng = new Prng(1);
const shapes = {
  devices: () => ({
    id: `sensor-${prng.hex(6)}`,
    online: prng.chance(0.5),
    celsius: prng.below(900) / 10,
    seen: 1_800_000_000 + prng.below(1e6),
    tags: ["hall", "north"],
  }),
  numbers: () => prng.below(100_000) / 100,
  "long strings": () => ({ note: prng.hex(200) }),
};
const script =
  "local d = cjson.decode(redis.call('GET', KEYS[1])) d.state = ARGV[1] return redis.call('SET', KEYS[1], cjson.encode(d))";

function listOf(make: () => unknown, bytes: number): unknown[] {
  const list = [];
  for (let length = 0; length < bytes; length += JSON.stringify(list.at(-1)).length + 1)
    list.push(make());
  return list;
}

async function measureMemory(server: BenchServer, client: RespClient): Promise<void> {
  const sizes = [400, 1000, 4000, 17_000, 50_000];
  const rows = [["used_memory by text, with the keys", ...sizes.map(String)]];
  for (const [name, make] of Object.entries(shapes)) {
    const row = [name];
    for (const size of sizes) {
      await client.must("FLUSHALL", "SYNC");
      const before = await server.usedMemoryBytes();
      let bytes = 0;
      for (let at = 0; bytes < 8e6; at++) {
        const text = JSON.stringify(listOf(make, size));
        await client.must("JSON.SET", `{doc}:${at}`, "$", text);
        bytes += text.length;
      }
      row.push(times(((await server.usedMemoryBytes()) - before) / bytes));
    }
    rows.push(row);
  }
  say(`\n${table(rows)}`);
}

/** Fills an object member by member, and works on it. The times are of the server, so they have no round trips. */
async function measureMaps(client: RespClient): Promise<void> {
  const sizes = [2000, 20_000, 200_000];
  const lines = [
    (at) => `HSET map m${at} 1000`,
    (at) => `JSON.SET doc $.m${at} 1000`,
    (at, size) => `JSON.GET doc $.m${(at * 7919) % size}`,
    (at, size) => `JSON.NUMINCRBY doc $.m${(at * 7919) % size} 1`,
    (at) => `JSON.MERGE merged $ {"m${at}":1000}`,
    (at) => `JSON.ARRAPPEND list $ ${at}`,
    () => "JSON.ARRPOP list $",
    (at, size) => `JSON.DEL doc $.m${(at * 7919) % size}`,
  ];
  const rows = [["µs for each, by members", ...sizes.map(String)]];
  const timed = async (commands: string[][]) => {
    await client.must("CONFIG", "RESETSTAT");
    for (let at = 0; at < commands.length; at += 1000)
      await Promise.all(commands.slice(at, at + 1000).map((words) => client.must(...words)));
    const stats = await client.must("INFO", "commandstats");
    return Number(new RegExp(`${commands[0][0]}:.*,usec=(\\d+)`, "i").exec(stats)[1]);
  };
  for (const size of sizes) {
    await client.must("FLUSHALL", "SYNC");
    await client.must("JSON.MSET", "doc", "$", "{}", "merged", "$", "{}", "list", "$", "[]");
    for (const [row, line] of lines.entries()) {
      const commands = Array.from({ length: size }, (_, at) => line(at, size).split(" "));
      rows[row + 1] ??= [commands[0][0]];
      rows[row + 1].push(((await timed(commands)) / size).toFixed(2));
    }
    const triples = Array.from({ length: 5000 }, (_, at) => ["merged", `$.new${at}`, "1"]);
    rows[lines.length + 1] ??= ["JSON.MSET of 5000 new ones"];
    rows[lines.length + 1].push(
      ((await timed([["JSON.MSET", ...triples.flat()]])) / 5000).toFixed(2),
    );
    const document = { front: Array(size).fill(0), rest: "x".repeat(8e6) };
    await client.must("JSON.SET", "large", "$", JSON.stringify(document));
    const changes = Array.from({ length: 8000 }, (_, at) => [
      "large",
      `$.front[${at % size}]`,
      "1000",
    ]);
    rows[lines.length + 2] ??= ["JSON.MSET of 8000 at the front of 8 MB"];
    rows[lines.length + 2].push(
      ((await timed([["JSON.MSET", ...changes.flat()]])) / 8000).toFixed(2),
    );
  }
  say(`\n${table(rows)}`);
}

export async function measureJson({ rounds }: Size, programs: Programs): Promise<void> {
  const pair = await startPair("standalone", programs);
  const [atoll, redis] = await Promise.all(
    [pair.atoll, pair.redis].map(({ port }) => RespClient.connect({ port })),
  );
  const load = (server, line, requests?) => throughput(programs, server, line, requests);
  const appending = (bytes: number) => async () => {
    await atoll.must(
      "JSON.SET",
      "log",
      "$",
      JSON.stringify({ values: listOf(shapes.numbers, bytes), unit: "V" }),
    );
    return 1 / (await load(pair.atoll, "JSON.ARRAPPEND log $.values 1", 20_000)());
  };
  const rows = [["pipelines of 16", "median", "least", "most"]];
  try {
    await measureMemory(pair.atoll, atoll);
    await measureMaps(atoll);
    const fields = Array.from({ length: 40 }, (_, at) => [
      at === 20 ? "state" : `field${at}`,
      prng.hex(12),
    ]);
    await atoll.must("HSET", "hash", ...fields.flat());
    await atoll.must("JSON.SET", "doc", "$", JSON.stringify(Object.fromEntries(fields)));
    await redis.must("SET", "doc", JSON.stringify(Object.fromEntries(fields)));
    const sha = await redis.must("SCRIPT", "LOAD", script);
    rows.push(
      await compared(
        "throughput: JSON.GET by HGET",
        rounds,
        load(pair.atoll, "JSON.GET doc $.state"),
        load(pair.atoll, "HGET hash state"),
      ),
      await compared(
        "throughput: JSON.SET by Redis's script",
        rounds,
        load(pair.atoll, "JSON.SET doc $.state 1__rand_int__"),
        load(pair.redis, `EVALSHA ${sha} 1 doc __rand_int__`, 30_000),
      ),
      await compared("time: append to 1 MB by 100 KB", rounds, appending(1e6), appending(1e5)),
    );
  } finally {
    atoll.close();
    redis.close();
    await stopPair(pair);
  }
  progress("");
  say(`\n${table(rows)}`);
  const text = JSON.stringify({ state: 1, devices: listOf(shapes.devices, 4000) });
  const fill = (client) =>
    client.pipeline(Array.from({ length: 1000 }, (_, at) => ["JSON.SET", `doc${at}`, "$", text]));
  const requests = {
    "JSON.GET doc0 $.state": 200_000,
    "JSON.SET doc0 $.state 1__rand_int__": 200_000,
  };
  await judgeDataType({ name: "1000 documents", fill, requests }, rounds, programs);
}
