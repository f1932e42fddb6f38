/** Work whose cost for each item must not rise with the number of items. */

import type { RespClient } from "../support/clients/resp-client.ts";
import { PlainCluster } from "../support/plain/plain.ts";
import { watchPeak } from "../support/servers/peak-memory.ts";
import { progress, say } from "./pair.ts";
import { table } from "./report.ts";
import { cpuMsOf } from "./server.ts";

async function runAll(client: RespClient, commands: readonly string[][]): Promise<void> {
  for (let at = 0; at < commands.length; at += 1000)
    await client.pipeline(commands.slice(at, at + 1000));
}

const numbered = (count: number, command: (at: number) => string[]) =>
  Array.from({ length: count }, (_, at) => command(at));
const sets = (count: number) => numbered(count, (at) => ["SET", `{t}${at}`, "v"]);

async function scanned(client: RespClient, count: number): Promise<string[]> {
  await runAll(client, sets(count));
  return ((await client.call("SCAN", 0, "COUNT", 2 * count)) as [string, string[]])[1];
}

/** Each prepares the server, and returns the commands to measure. */
const WORK: Record<string, (count: number, client: RespClient) => Promise<string[][]>> = {
  "SET with one tag": async (count) => sets(count),
  "the same, in the order of SCAN": async (count, client) => {
    const keys = await scanned(client, count);
    await client.call("FLUSHALL");
    return keys.map((key) => ["SET", key, "v"]);
  },
  "DEL in the order of SCAN": async (count, client) =>
    (await scanned(client, count)).map((key) => ["DEL", key]),
  "EVAL of different texts": async (count) =>
    numbered(count, (at) => ["EVAL", `return ${at}`, "0"]),
  "SSUBSCRIBE with two shards": async (count) => numbered(count, (at) => ["SSUBSCRIBE", `c${at}`]),
};

export async function measureGrowth({ only }: { only: RegExp }): Promise<void> {
  const counts = [5000, 50_000, 500_000];
  const rows = [["", ...counts.flatMap((count) => [`${count}: µs each`, "MiB"])]];
  for (const [name, prepare] of Object.entries(WORK).filter(([each]) => only.test(each))) {
    const row = [name];
    for (const count of counts) {
      progress(`${name}: ${count}`);
      const nodes = await PlainCluster.start({
        shards: name.endsWith("two shards") ? 2 : 1,
        nodeTimeoutMs: 15_000,
      });
      try {
        const client = await nodes.connect(0);
        const commands = await prepare(count, client);
        const { pid } = nodes.member(0);
        const growth = watchPeak(pid);
        const beforeMs = cpuMsOf(pid);
        await runAll(client, commands);
        row.push((((cpuMsOf(pid) - beforeMs) * 1000) / count).toFixed(1), growth().toFixed(0));
      } finally {
        await nodes.stop();
      }
    }
    rows.push(row);
  }
  progress("");
  say(`\nProcessor time and growth of a node, on its plain port\n\n${table(rows)}`);
}
