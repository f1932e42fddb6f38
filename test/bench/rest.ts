/**
 * Benchmarks GET and SET over REST with keep-alive, compared with `webdis` in front of redis-server. The load comes
 * from `wrk`.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../support/run/ports.ts";
import { until } from "../support/servers/server.ts";
import { CLIENTS, fill, KEYSPACE } from "./load.ts";
import { type Programs, progress, say, startPair, stopPair } from "./pair.ts";
import { median, percentile, table, times, verdict } from "./report.ts";

const TOKEN = "bench-token-0123456789";
const VALUE = "val:000000000001";
/** Runs of one second, so that the servers take turns often. */
const WARM_UP_RUNS = 3;
const RUNS_PER_ROUND = 2;

interface Way {
  readonly port: number;
  readonly headers: Record<string, string>;
  /** Returns the body of a POST request with this command. */
  bodyOf(words: readonly string[]): string;
  /** Of all its processes. */
  cpuMs(): number;
}

interface Run {
  readonly perSecond: number;
  readonly cpuMicros: number;
}

export async function measureRest(
  plan: { readonly rounds: number },
  programs: Programs,
): Promise<void> {
  for (const name of ["webdis", "wrk"])
    if (Bun.which(name) === null) throw new Error(`${name} is not installed`);
  const pair = await startPair("standalone", programs);
  const { directory } = pair.redis;
  const webdisPort = freePort();
  const httpPort = freePort();
  const webdis = startWebdis(directory, webdisPort, pair.redis.port);
  try {
    const client = await pair.atoll.connect();
    const settings = ["http-port", String(httpPort), "http-rest", "yes", "http-rest-token", TOKEN];
    await client.call("CONFIG", "SET", ...settings);
    client.close();
    for (const server of [pair.redis, pair.atoll]) await fill(server, KEYSPACE);
    const ways: Way[] = [
      {
        port: webdisPort,
        headers: {},
        bodyOf: (words) => words.join("/"),
        cpuMs: () => pair.redis.cpuMs + cpuMsOf(webdis.pid),
      },
      {
        port: httpPort,
        headers: { Authorization: `Bearer ${TOKEN}` },
        bodyOf: (words) => JSON.stringify(words),
        cpuMs: () => pair.atoll.cpuMs,
      },
    ];
    for (const way of ways) await untilAnswering(way);
    const rows = [
      ["test", "webdis k/s", "atoll k/s", "ratio", "noise", "webdis us", "atoll us", "bar"],
    ];
    for (const method of ["GET", "POST"]) {
      for (const words of [
        ["GET", "key:%012d"],
        ["SET", "key:%012d", VALUE],
      ]) {
        const name = `${words[0]} in the ${method === "GET" ? "path" : "body"}`;
        progress(name);
        const run = (way: Way) => runWrk(way, method, words, directory);
        rows.push([name, ...(await compare(ways, run, plan.rounds))]);
      }
    }
    progress("");
    say("\nREST, beside webdis before redis-server (us: processor time of all their processes)\n");
    say(table(rows));
  } finally {
    webdis.kill("SIGKILL");
    await webdis.exited;
    await stopPair(pair);
  }
}

/** With two threads, as Debian configures it. */
function startWebdis(directory: string, port: number, redisPort: number): Bun.Subprocess {
  const settings = {
    redis_host: "127.0.0.1",
    redis_port: redisPort,
    http_host: "127.0.0.1",
    http_port: port,
    threads: 2,
    daemonize: false,
    verbosity: 1,
    logfile: "webdis.log",
  };
  writeFileSync(join(directory, "webdis.json"), JSON.stringify(settings));
  return Bun.spawn(["webdis", "webdis.json"], {
    cwd: directory,
    stdout: "ignore",
    stderr: "ignore",
  });
}

/** In steps of 10 ms. */
function cpuMsOf(pid: number): number {
  const line = readFileSync(`/proc/${pid}/stat`, "latin1");
  const [user, system] = line
    .slice(line.lastIndexOf(")") + 2)
    .split(" ")
    .slice(11);
  return (Number(user) + Number(system)) * 10;
}

function untilAnswering({ port, headers }: Way): Promise<void> {
  const ask = async () =>
    (await fetch(`http://127.0.0.1:${port}/GET/key:000000000001`, { headers })).text();
  return until(async () => (await ask().catch(() => "")).includes(VALUE), 20_000);
}

/** The ratio is the median of those within a turn. The noise is their range without the outer quarters. */
async function compare(
  ways: Way[],
  run: (way: Way) => Promise<Run>,
  rounds: number,
): Promise<string[]> {
  const found: Run[][] = [[], []];
  for (let turn = -WARM_UP_RUNS; turn < rounds * RUNS_PER_ROUND; turn++) {
    for (const at of turn % 2 === 0 ? [0, 1] : [1, 0]) {
      const measured = await run(ways[at]);
      if (turn >= 0) found[at].push(measured);
    }
  }
  const ratios = found[1].map(({ perSecond }, turn) => perSecond / found[0][turn].perSecond);
  const medians = (of: (run: Run) => number) =>
    found.map((runs) => median(runs.map(of)).toFixed(1));
  return [
    ...medians(({ perSecond }) => perSecond / 1000),
    times(median(ratios)),
    [25, 75].map((percent) => percentile(ratios, percent).toFixed(2)).join("-"),
    ...medians(({ cpuMicros }) => cpuMicros),
    verdict(median(ratios) >= 1, ">= 1"),
  ];
}

async function runWrk(way: Way, method: string, words: string[], directory: string): Promise<Run> {
  const [path, body] = method === "GET" ? [`/${words.join("/")}`, ""] : ["/", way.bodyOf(words)];
  // The requests are made before the run, so that `wrk` leaves the processors to the servers.
  const script = `
    local requests, at = {}, 0
    function init()
      for index = 1, 5000 do
        local key, body = math.random(${KEYSPACE}) - 1, [==[${body}]==]
        requests[index] = wrk.format("${method}", ("${path}"):format(key), nil, body ~= "" and body:format(key) or nil)
      end
    end
    function request()
      at = at % #requests + 1
      return requests[at]
    end`;
  const file = join(directory, "requests.lua");
  writeFileSync(file, script);
  const headers = Object.entries(way.headers).flatMap((field) => ["-H", field.join(": ")]);
  const cpuBefore = way.cpuMs();
  const text =
    await Bun.$`wrk -t 1 -c ${CLIENTS} -d 1s -s ${file} ${headers} http://127.0.0.1:${way.port}`.text();
  const requests = Number(/(\d+) requests in/.exec(text)?.[1]);
  if (!(requests > 0) || /Non-2xx|Socket errors/.test(text)) throw new Error(`wrk failed: ${text}`);
  return {
    perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(text)?.[1]),
    cpuMicros: ((way.cpuMs() - cpuBefore) * 1000) / requests,
  };
}
