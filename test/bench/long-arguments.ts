/**
 * Processor time of host commands with an argument of 2 MB. No other client is served meanwhile, so they should cost
 * about as much as ECHO, which only copies its argument a few times.
 */
import { type Argument, RespClient } from "../support/clients/resp-client.ts";
import { type Programs, progress, type Size, say, startPair, stopPair } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import type { BenchServer } from "./server.ts";

/** For the mean, because single commands vary with page faults. Texts built piece by piece cost ten times as much. */
const ECHOES_MAX = 6;

const long = Buffer.alloc(2 << 20, "a");

const COMMANDS: readonly (readonly Argument[])[] = [
  ["AUTH", long],
  ["CLIENT", "SETNAME", long],
  ["CLIENT", "SETINFO", "LIB-NAME", long],
  ["CLIENT", "KILL", long],
  ["CONFIG", "GET", long],
  ["CONFIG", "SET", long, "1"],
  ["COMMAND", "DOCS", long],
  ["HELLO", long],
  ["INFO", long],
  ["PUBLISH", long, "message"],
  ["PUBSUB", "CHANNELS", long],
  ["PUBSUB", "NUMSUB", long],
  ["SUBSCRIBE", long],
  ["PSUBSCRIBE", long],
  ["BLPOP", long, "0.01"],
  ["WAIT", long, "1"],
];

async function cpuMsOf(
  server: BenchServer,
  argv: readonly Argument[],
  rounds: number,
): Promise<number> {
  const costs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    // Some commands change their client.
    const client = await RespClient.connect({ port: server.port });
    const before = server.cpuMs;
    await client.call(...argv);
    costs.push(server.cpuMs - before);
    client.close();
  }
  return median(costs);
}

export async function measureLongArguments({ rounds }: Size, programs: Programs): Promise<void> {
  progress("long arguments");
  const rows = [["milliseconds", "redis", "atoll", "ratio"]];
  const costs: number[] = [];
  const pair = await startPair("standalone", programs);
  try {
    for (const argv of [["ECHO", long], ...COMMANDS]) {
      const redis = await cpuMsOf(pair.redis, argv, rounds);
      const atoll = await cpuMsOf(pair.atoll, argv, rounds);
      const name = argv.slice(0, argv.indexOf(long)).join(" ");
      rows.push([name, redis.toFixed(1), atoll.toFixed(1), times(atoll / redis)]);
      costs.push(atoll);
    }
  } finally {
    await stopPair(pair);
  }
  const [echo = 0, ...others] = costs;
  const ratio = others.reduce((sum, cost) => sum + cost) / others.length / echo;
  progress("");
  say(`\nProcessor time with an argument of 2 MB\n\n${table(rows)}`);
  say(
    `Atoll's mean, to its ECHO: ${times(ratio)}  ${verdict(ratio <= ECHOES_MAX, `<= ${ECHOES_MAX}`)}\n`,
  );
}
