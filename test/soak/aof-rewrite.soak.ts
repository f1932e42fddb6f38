/**
 * A rewrite of the append-only file under full load: a million keys, and 50 clients that write in pipelines of 16. It
 * must not make turns of the event loop long, nor need much memory, nor delay the clients.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { parseCsv } from "../bench/load.ts";
import { requireTool } from "../support/oracle.ts";
import type { RespClient } from "../support/resp-client.ts";
import { startServer, type TestServer } from "../support/server.ts";
import { infoFields } from "../support/shared-server.ts";
import { stopMeter } from "../support/turns.ts";

const keys = 1_000_000;
const rounds = 10;
const windowMs = 1000;
const turnMsMax = 5;
const timeoutMs = 10 * 60_000;

let server: TestServer;
let client: RespClient;

beforeAll(async () => {
  const args = ["--appendonly", "yes", "--save", "", "--auto-aof-rewrite-percentage", "0"];
  server = await startServer({ args: [...args, "--enable-debug-command", "yes"] });
  client = await server.connect();
  await benchmark(2 * keys);
}, timeoutMs);

afterAll(async () => {
  client?.close();
  await server?.stop();
});

/** Sends `count` SETs. Returns the 99th percentile of the latencies, in milliseconds. */
async function benchmark(count: number): Promise<number> {
  const options = ["-p", server.port, "-c", 50, "-P", 16, "-r", keys, "-n", count, "-d", 50];
  const command = [requireTool("redis-benchmark"), ...options.map(String), "-t", "set", "--csv"];
  const output = await new Response(Bun.spawn(command, { stderr: "ignore" }).stdout).text();
  return parseCsv(output)?.p99Ms ?? Number.NaN;
}

interface Figures {
  readonly p99Ms: number;
  readonly turnMs: number;
  readonly longestTurn: string;
  readonly residentBytes: number;
}

async function isRewriting(): Promise<boolean> {
  const fields = infoFields(String(await client.must("INFO", "persistence")));
  return fields.get("aof_rewrite_in_progress") === "1";
}

/** Measures the server under load, with a rewrite or without. */
async function measure(rewrites: boolean): Promise<Figures> {
  const load = benchmark(keys);
  await client.must("DEBUG", "TURN-LENGTH", "START");
  if (rewrites) await client.must("BGREWRITEAOF");
  const endMs = Date.now() + windowMs;
  let residentBytes = 0;
  while (Date.now() < endMs || (await isRewriting())) {
    const status = readFileSync(`/proc/${server.pid}/status`, "utf8");
    residentBytes = Math.max(residentBytes, Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) * 1024);
    await Bun.sleep(20);
  }
  const { fields, longest } = await stopMeter(client);
  const longestTurn = `${fields.get("spent-on")}`;
  return { p99Ms: await load, turnMs: longest, longestTurn, residentBytes };
}

const least = (figures: readonly Figures[], name: "p99Ms" | "turnMs" | "residentBytes"): number =>
  Math.min(...figures.map((each) => each[name]));

test(
  "a rewrite under full load",
  async () => {
    const without: Figures[] = [];
    const during: Figures[] = [];
    // What is long in every round is long because of the server, not of the machine.
    for (let round = 0; round < rounds; round++) {
      without.push(await measure(false));
      during.push(await measure(true));
      for (const figures of [without, during]) {
        process.stderr.write(`${JSON.stringify(figures.at(-1))}\n`);
      }
    }
    expect(least(during, "turnMs")).toBeLessThan(Math.max(turnMsMax, least(without, "turnMs")));
    expect(least(during, "p99Ms")).toBeLessThan(2 * least(without, "p99Ms"));
    const resident = least(without, "residentBytes");
    expect(least(during, "residentBytes")).toBeLessThan(1.05 * resident + (32 << 20));
  },
  timeoutMs,
);
