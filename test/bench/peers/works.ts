/** The works whose processor time `cost.ts` compares, each with its goal. */
import type { Mode } from "../server.ts";
import type { Goal } from "./field.ts";

export interface Work {
  readonly name: string;
  /** Arguments for redis-benchmark. They win over the general ones. */
  readonly load: readonly string[];
  readonly pipeline: number;
  /** For about a tenth of a second. */
  readonly requests: number;
  readonly goal?: Goal;
  readonly mode?: Mode;
  /** Arguments for a run of redis-benchmark that creates the data. */
  readonly filledBy?: readonly string[];
  readonly prepare?: readonly string[];
  readonly subscribers?: number;
  readonly idleClients?: number;
}

function work(
  name: string,
  load: string | readonly string[],
  [pipeline, requests, ratioMax]: readonly [number, number, number],
  more: Partial<Work> = {},
): Work {
  const words = typeof load === "string" ? load.split(" ") : load;
  const shown = pipeline === 1 ? name : `${name} x${pipeline}`;
  return { name: shown, load: words, pipeline, requests, goal: { ratioMax }, ...more };
}

function script(name: string, text: string, sizes: readonly [number, number, number]): Work {
  const sha1 = new Bun.CryptoHasher("sha1").update(text).digest("hex");
  const prepare = ["SCRIPT", "LOAD", text];
  return work(`script: ${name}`, `EVALSHA ${sha1} 1 script:__rand_int__`, sizes, { prepare });
}

/** A script that repeats a statement 100 times, so that the call itself does not count. */
function loop(name: string, statement: string): Work {
  const text = `for i = 1, 100 do ${statement} end`;
  return {
    ...script(`100 ${name}`, text, [16, 2000, 0]),
    goal: { ratioMax: 1.2, against: "redis7" },
  };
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
const filled = { filledBy: ["-n", "500000", "-P", "100", "-t", "set"] };
const large = "-c 4 -r 20 -d 524288 -t";
const cluster = { mode: "cluster" } as const;

export const WORKS: readonly Work[] = [
  work("GET", "-t get", [16, 150_000, 0.6], filled),
  work("SET", "-t set", [16, 150_000, 0.6], filled),
  work("HSET", "-t hset", [16, 150_000, 0.6]),
  work("ZADD", "-t zadd", [16, 60_000, 0.6]),
  work("XADD", "XADD stream * field xxx", [16, 100_000, 0.6]),
  work("GET", "-t get", [1, 15_000, 1.1], filled),
  work("SET", "-t set", [1, 15_000, 1.1], filled),
  work("INFO", "-c 1 INFO", [1, 1500, 1.2]),
  work("INFO, 1000 clients", "-c 1 INFO", [1, 1500, 1.2], { idleClients: 1000 }),
  work("CLIENT SETNAME", "CLIENT SETNAME app", [16, 100_000, 1.2]),
  work("CLIENT SETNAME", "CLIENT SETNAME app", [1, 15_000, 1.2]),
  work("HELLO", "HELLO 2", [16, 50_000, 1.2]),
  work("AUTH", "AUTH bench secret", [16, 50_000, 1.2], {
    prepare: ["ACL", "SETUSER", "bench", "on", ">secret", "+@all"],
  }),
  work("CLUSTER SLOTS", "CLUSTER SLOTS", [16, 50_000, 1.2], cluster),
  work("connect, GET, close", "-k 0 -t get", [1, 2000, 1]),
  work("SET of 512 KB", `${large} set`, [1, 400, 0.9]),
  work("GET of 512 KB", `${large} get`, [1, 400, 0.9], {
    filledBy: `-n 400 ${large} set`.split(" "),
  }),
  work("BITCOUNT of 1 MB", "-c 4 BITCOUNT bits", [1, 1500, 1], {
    prepare: ["SET", "bits", "bits".repeat(256 * 1024)],
  }),
  work("PUBLISH, 1 subscriber", "PUBLISH bench xxxxxxxxxxxxxxxx", [16, 100_000, 0.7], {
    subscribers: 1,
  }),
  script("a limiter", limiter, [16, 40_000, 0.7]),
  script("cjson", `return cjson.encode(cjson.decode('${document}'))`, [16, 15_000, 0.9]),
  loop("struct", "struct.unpack('>I2i4d', struct.pack('>I2i4d', i, -i, i / 4))"),
  loop("numbers from text", "local n = tonumber('1234') + tonumber('12.5')"),
  loop("errors in pcall", "pcall(error, 'no')"),
  loop("refused calls in pcall", "pcall(redis.call, 'INCRBY', KEYS[1], 'x')"),
];
