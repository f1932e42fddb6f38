/** Speed over TLS with client certificates. */
import { TestAuthority } from "../support/tls.ts";
import {
  alternate,
  type Programs,
  progress,
  SIDES,
  say,
  startPair,
  stopPair,
  warmUpOf,
} from "./pair.ts";
import { medians, SPEED_HEADER, speedRow, table } from "./report.ts";

const bar = { throughputMin: 1, cpuMax: 1 };
/** Each slice begins with handshakes, which must not weigh much. */
const sliceRequests = 30_000;
const rows = [
  { command: "SET", pipeline: 1, requests: 150_000 },
  { command: "GET", pipeline: 1, requests: 150_000 },
  { command: "SET", pipeline: 16, requests: 1_500_000 },
  { command: "GET", pipeline: 16, requests: 1_500_000 },
];

export async function measureTls(
  plan: { readonly rounds: number; readonly scale: number },
  programs: Programs,
): Promise<void> {
  const authority = new TestAuthority();
  const pair = await startPair("standalone", programs, authority.serverArguments);
  const lines: string[][] = [[...SPEED_HEADER]];
  try {
    for (const side of SIDES) {
      const client = await pair[side].connect();
      await client.call("CONFIG", "SET", "port", "0");
      await client.call("CONFIG", "SET", "tls-port", String(pair[side].port));
      client.close();
    }
    for (const { command, pipeline, requests } of rows) {
      const options = [...authority.toolArguments, "-t", command];
      const test = {
        name: `TLS ${command}`,
        load: () => options,
        weight: 1,
        bars: { [pipeline]: bar },
      };
      const load = {
        test,
        mode: "standalone",
        pipeline,
        requests: requests * plan.scale,
        sliceRequests: sliceRequests * pipeline,
      } as const;
      progress(`${test.name} x${pipeline}`);
      await alternate(pair, warmUpOf(load), 1, programs.benchmark);
      const { redis, atoll } = await alternate(pair, load, plan.rounds, programs.benchmark);
      lines.push(speedRow(test, pipeline, medians(redis), medians(atoll)));
    }
  } finally {
    await stopPair(pair);
    authority.remove();
  }
  progress("");
  say("\nSpeed over TLS (processor time per command; p50 and p99 as redis / atoll)\n");
  say(table(lines));
}
