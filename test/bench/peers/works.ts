/** The workloads whose processor time `cost.ts` compares, each with its target ratio. */
import { type Application, hasSidekiq, openBullMq, openSidekiq } from "./applications.ts";
import type { Arrangement } from "./deployment.ts";
import type { Company, Talk } from "./talkers.ts";

type Clients = Talk | ((port: number) => Promise<Application>);

export interface Work {
  readonly name: string;
  /** Arguments for redis-benchmark, which win over the general ones, or other clients. */
  readonly load: readonly string[] | Clients;
  readonly pipeline: number;
  /** For about a tenth of a second; for a few seconds with `coldRuns`. */
  readonly requests: number;
  /** The highest ratio to the better peer. */
  readonly goal: number;
  readonly on?: Arrangement;
  /** Arguments for a run of redis-benchmark that creates the data. */
  readonly filledBy?: string;
  readonly prepare?: readonly string[];
  readonly company?: Company;
  /** Each round has new servers, and measures this many runs from their start. Each run is a row. */
  readonly coldRuns?: number;
}

type Sizes = readonly [pipeline: number, requests: number, goal?: number];

function work(
  name: string,
  load: string | Clients,
  [pipeline, requests, goal = 1.2]: Sizes,
  more: Partial<Work> = {},
): Work {
  const words = typeof load === "string" ? load.split(" ") : load;
  const shown = pipeline === 1 ? name : `${name} x${pipeline}`;
  return { name: shown, load: words, pipeline, requests, goal, ...more };
}

function script(name: string, text: string, sizes: Sizes, more: Partial<Work> = {}): Work {
  const sha1 = new Bun.CryptoHasher("sha1").update(text).digest("hex");
  const prepare = ["SCRIPT", "LOAD", text];
  return work(`script: ${name}`, `EVALSHA ${sha1} 1 script:__rand_int__`, sizes, {
    prepare,
    ...more,
  });
}

/** A script that repeats a statement 100 times, so that the call itself does not count. */
function loop(name: string, statement: string): Work {
  return script(`100 ${name}`, `for i = 1, 100 do ${statement} end`, [16, 1600]);
}

const limiter = `local n = redis.call('INCR', KEYS[1])
if n == 1 then redis.call('PEXPIRE', KEYS[1], 60000) end
return n`;
const document = JSON.stringify({
  id: 40_213,
  name: "pump 7",
  active: true,
  tags: ["north", "water", "critical"],
  reading: { pressure: 3.25, temperature: 18.5, at: 1_790_000_000 },
});
const filled = { filledBy: "-n 200000 -P 100 -t set" };
const large = "-c 4 -r 20 -d 524288 -t";
const longSets = Array.from(
  { length: 16 },
  (_, at) => `SET key:${at % 5}:# ${"x".repeat(4096)}`,
).join(" ; ");
const medium = "-c 10 -r 100 -d 65536 -t";
const hundredKeys = (value = "") => ` key:__rand_int__${value}`.repeat(100);
const message = "bench xxxxxxxxxxxxxxxx";
const publish = `PUBLISH ${message}`;
const user = {
  prepare: "ACL SETUSER bench on >secret ~key:* &bench +@all -@dangerous +config|get".split(" "),
};
const asUser = "--user bench -a secret";
const tls = { on: { tls: "clients" } } as const;
const site = { on: { tls: "nodes", isSealed: true, hasSystemOpenSsl: true } } as const;
const alone = { on: { isSingle: true, replicas: 0, directives: "--appendonly no" } };
const set = (directives: string) => ({ on: { directives } });
const beside = (count: number, sends: string, repeats = false) => ({
  company: { count, sends, repeats },
});
const subscriber = beside(1, "SUBSCRIBE bench");

const WARM: readonly Work[] = [
  work("GET", "-t get", [16, 100_000, 0.71], filled),
  work("SET", "-t set", [16, 60_000, 0.49], filled),
  work("GET", "-t get", [1, 10_000, 1], filled),
  work("SET", "-t set", [1, 10_000, 0.9], filled),
  work("GET, one client", "-c 1 -t get", [1, 4000, 1], filled),
  work("SET, one client", "-c 1 -t set", [1, 2500, 1]),
  work("SET of 4 KB", "-d 4096 -r 5000 -t set", [16, 8000, 1]),
  // redis-benchmark times a pipeline only up to its first reply.
  work("16 SETs of 4 KB, to the last reply", { clients: 50, sends: longSets }, [1, 1000, 1]),
  work("SET of 64 KB", `${medium} set`, [1, 800, 1]),
  work("SET of 512 KB", `${large} set`, [1, 100]),
  work("GET of 512 KB", `${large} get`, [1, 400], { filledBy: `-n 100 ${large} set` }),
  work("SET by a limited user", `${asUser} -t set`, [16, 60_000], user),
  work("SET that expires", "SET key:__rand_int__ xxx PX 20", [16, 40_000]),
  work("HSET", "-t hset", [16, 60_000]),
  work("ZADD", "-t zadd", [16, 40_000]),
  work("XADD", "XADD stream * field xxx", [16, 40_000]),
  work("LRANGE of 100", "LRANGE mylist 0 99", [16, 16_000], { filledBy: "-n 1000 -t lpush" }),
  work("SET, appendfsync always", "-t set", [1, 4000, 0.9], set("--appendfsync always")),
  work("SET with eviction", "-r 100000000 -d 100 -t set", [16, 24_000, 0.7], {
    ...set("--maxmemory 30mb --maxmemory-policy allkeys-lru"),
    filledBy: "-n 250000 -r 100000000 -d 100 -t set",
  }),
  work("SET with key events", "-t set", [16, 32_000, 0.8], {
    ...set("--notify-keyspace-events KEA"),
    ...beside(1, "PSUBSCRIBE __key*__:*"),
  }),
  work("SET, 10 replicas", "-t set", [16, 16_000], { on: { replicas: 10 } }),
  work("alone: GET", "-t get", [1, 10_000, 0.9], { ...alone, ...filled }),
  work("alone: GET", "-t get", [16, 100_000, 0.6], { ...alone, ...filled }),
  work("alone: SET", "-t set", [16, 100_000, 0.5], { ...alone, ...filled }),
  work("alone: MGET of 100", `MGET${hundredKeys()}`, [1, 3000, 0.65], { ...alone, ...filled }),
  work("alone: MSET of 100", `MSET${hundredKeys(" xxx")}`, [1, 3000, 0.5], { ...alone, ...filled }),
  work("alone: EXISTS of 100", `EXISTS${hundredKeys()}`, [1, 3000, 0.65], { ...alone, ...filled }),
  work("alone: SET of 64 KB", `${medium} set`, [1, 3000, 1], alone),
  work("alone: GET of 64 KB", `${medium} get`, [1, 3000, 1], {
    ...alone,
    filledBy: `-n 1000 ${medium} set`,
  }),
  script("a limiter, alone", limiter, [16, 48_000, 0.5], alone),

  work("TLS: GET", "-t get", [1, 15_000, 1], { ...tls, ...filled }),
  work("TLS: SET", "-t set", [16, 120_000, 0.7], tls),
  work("TLS: SET of 64 KB", `${medium} set`, [1, 800, 1], tls),
  work("TLS: connect, PING, close", "-c 10 -k 0 PING", [1, 150, 1.1], tls),
  work("TLS of the system: connect, PING, close", "-c 10 -k 0 PING", [1, 150, 1.1], {
    on: { tls: "clients", hasSystemOpenSsl: true },
  }),
  work("TLS to the replica: SET, one client", "-c 1 -t set", [1, 2500, 1], {
    on: { tls: "nodes" },
  }),

  work("site: GET", "-t get", [1, 10_000, 1], { ...site, ...filled }),
  work("site: SET", "-t set", [1, 10_000, 1], site),
  work("site: SET", "-t set", [16, 60_000, 1], site),
  work("site: SET, one client", "-c 1 -t set", [1, 2500, 1], site),
  work("site: PUBLISH", publish, [1, 8000, 1], { ...site, ...subscriber }),
  work("site: PUBLISH", publish, [16, 24_000, 1], { ...site, ...subscriber }),

  work("PUBLISH", publish, [16, 40_000, 0.8], subscriber),
  work("PUBLISH", publish, [1, 8000, 1], subscriber),
  work("PUBLISH, one client", `-c 1 ${publish}`, [1, 2000], subscriber),
  work("SPUBLISH", `SPUBLISH ${message}`, [16, 40_000, 0.8], beside(1, "SSUBSCRIBE bench")),
  work("PUBLISH by a limited user", `${asUser} ${publish}`, [16, 40_000], {
    ...user,
    ...subscriber,
  }),
  work("PUBLISH, 100 subscribers", publish, [16, 8000], beside(100, "SUBSCRIBE bench")),
  work("PUBLISH, 1000 subscribers", publish, [16, 1600], beside(1000, "SUBSCRIBE bench")),
  ...[100, 1000].map((count) =>
    work(
      `PUBLISH, ${count} patterns`,
      "PUBLISH room:7:__rand_int__ xxx",
      [16, 1_600_000 / count],
      beside(count, "PSUBSCRIBE room:#:*"),
    ),
  ),
  work("PUBLISH, 10 replicas", publish, [16, 8000], { ...subscriber, on: { replicas: 10 } }),
  work("PUBLISH, closed bus", publish, [16, 16_000], { ...subscriber, on: { isSealed: true } }),
  work("PUBLISH, no cluster", publish, [16, 40_000], { ...subscriber, on: { isSingle: true } }),

  work(
    "MULTI, 3 writes, EXEC",
    { clients: 20, sends: "MULTI ; INCR {#}n ; HSET {#}h f # ; EXPIRE {#}h 60 ; EXEC" },
    [1, 4000],
  ),
  work("SET and WAIT", { clients: 20, sends: "SET key:# xxx ; WAIT 1 5000" }, [1, 4000, 1]),
  work(
    "SET and WAIT, one client",
    { clients: 1, sends: "SET key:# xxx ; WAIT 1 5000" },
    [1, 1500, 1],
  ),
  work(
    "SET and GET with tracking",
    { clients: 20, first: "HELLO 3 ; CLIENT TRACKING ON", sends: "SET key:# xxx ; GET key:#" },
    [1, 4000],
  ),
  work(
    "SET with broadcast tracking",
    "-t set",
    [16, 32_000],
    beside(1, "HELLO 3 ; CLIENT TRACKING ON BCAST"),
  ),
  work("RPUSH wakes BLPOP", "-c 4 RPUSH jobs xxx", [1, 3000, 1], beside(50, "BLPOP jobs 5", true)),
  work("alone: LPUSH wakes BRPOP", "-c 1 LPUSH jobs xxx", [1, 3000, 1], {
    ...alone,
    ...beside(50, "BRPOP jobs 5", true),
  }),
  work(
    "RPUSH wakes BLPOP, 2000 workers",
    "-c 4 RPUSH jobs xxx",
    [1, 3000],
    beside(2000, "BLPOP jobs 5", true),
  ),
  work("XADD wakes XREADGROUP", "-c 4 XADD jobs * f xxx", [1, 2000], {
    prepare: "XGROUP CREATE jobs g $ MKSTREAM".split(" "),
    ...beside(50, "XREADGROUP GROUP g c# COUNT 1 BLOCK 5000 STREAMS jobs >", true),
  }),
  work("a job of BullMQ", openBullMq, [1, 500]),
  ...(hasSidekiq
    ? [work("a job of Sidekiq, no cluster", openSidekiq, [1, 1000], { on: { isSingle: true } })]
    : []),

  work("INFO", "-c 1 INFO", [1, 1000, 1.1]),
  work("INFO, 1000 clients", "-c 1 INFO", [1, 1000], beside(1000, "PING")),
  work("CLIENT SETNAME", "CLIENT SETNAME app", [16, 80_000, 1.1]),
  work("TIME", "TIME", [16, 80_000, 1.1]),
  work("HELLO", "HELLO 2", [16, 40_000]),
  work("AUTH", "AUTH bench secret", [16, 40_000], user),
  work("CLUSTER SLOTS", "CLUSTER SLOTS", [16, 16_000]),
  work("connect, PING, close", "-k 0 PING", [1, 1500, 1]),
  work("BITCOUNT of 1 MB", "-c 4 BITCOUNT bits", [1, 1000], {
    prepare: ["SET", "bits", "bits".repeat(256 * 1024)],
  }),
  script("a limiter", limiter, [16, 24_000, 0.52]),
  script("cjson", `return cjson.encode(cjson.decode('${document}'))`, [16, 8000]),
  loop("struct", "struct.unpack('>I2i4d', struct.pack('>I2i4d', i, -i, i / 4))"),
  loop("numbers from text", "local n = tonumber('1234') + tonumber('12.5')"),
  loop("errors in pcall", "pcall(error, 'no')"),
  loop("refused calls in pcall", "pcall(redis.call, 'INCRBY', KEYS[1], 'x')"),
];

/** Returns the work of this name without anything that makes the runtime compile its code beforehand. */
function cold(name: string, requests: number, goal: number, coldRuns = 1): Work {
  const warm = WARM.find((each) => each.name === name) as Work;
  return { ...warm, name: `cold: ${name}`, requests, goal, coldRuns, filledBy: undefined };
}

export const WORKS: readonly Work[] = [
  ...WARM,
  cold("PUBLISH x16", 100_000, 1.2, 5),
  cold("SET", 100_000, 1),
  cold("SET, one client", 25_000, 1),
  cold("SET, appendfsync always", 50_000, 1),
  // The memory is full after about a quarter of them.
  cold("SET with eviction x16", 600_000, 0.8),
  cold("TLS: SET of 64 KB", 800, 1.1),
  cold("TLS: connect, PING, close", 1500, 1),
  cold("connect, PING, close", 20_000, 1),
  cold("CLIENT SETNAME x16", 1_500_000, 1.2),
];
