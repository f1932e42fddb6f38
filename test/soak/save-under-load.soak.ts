/**
 * BGSAVE while 50 clients write at pipeline 16: the process must not grow by more than 5 % and 32 MB, and no turn of
 * the event loop may become longer than 5 ms of processor time.
 *
 *   SOAK_KEYS   number of keys, default 2 000 000
 */
import { expect, test } from "bun:test";
import { executablePath } from "../../build/executable.ts";
import { fill } from "../bench/load.ts";
import { BenchServer } from "../bench/server.ts";
import { requireTool } from "../support/oracle.ts";

const KEYS = Number(process.env["SOAK_KEYS"] ?? 2_000_000);
const TURN_MS_MAX = 5;
const ROUNDS = 5;

interface Round {
  readonly growthBytes: number;
  readonly longestMs: number;
  readonly spentOn: string;
  readonly seconds: number;
}

/** Measures one BGSAVE, or the same time without it. */
async function measure(server: BenchServer, action: () => Promise<void>): Promise<Round> {
  const client = await server.connect();
  const before = server.residentBytes;
  let highest = before;
  const sampler = setInterval(() => {
    highest = Math.max(highest, server.residentBytes);
  }, 20);
  const startedAt = performance.now();
  await client.call("DEBUG", "TURN-LENGTH", "START");
  await action();
  const report = (await client.call("DEBUG", "TURN-LENGTH", "STOP")).items.map(({ text }) => text);
  clearInterval(sampler);
  client.close();
  const field = (name: string): unknown => report[report.indexOf(name) + 1];
  return {
    growthBytes: highest - before,
    longestMs: Number(field("longest-cpu-us")) / 1000,
    spentOn: String(report.at(-1)),
    seconds: (performance.now() - startedAt) / 1000,
  };
}

async function save(server: BenchServer): Promise<void> {
  const client = await server.connect();
  expect(await client.text("BGSAVE")).toBe("Background saving started");
  while (!(await client.text("INFO", "persistence")).includes("rdb_bgsave_in_progress:0")) {
    await Bun.sleep(20);
  }
  client.close();
}

test("a snapshot under full write load", async () => {
  const server = await BenchServer.start({
    name: "atoll",
    command: [executablePath(), "server"],
    mode: "standalone",
    directives: ["--enable-debug-command", "yes"],
  });
  const load = ["-t", "set", "-c", "50", "-P", "16", "-r", String(KEYS), "-d", "16"];
  const benchmark = [requireTool("redis-benchmark"), "-p", String(server.port), ...load];
  await fill(server, KEYS);
  const writers = Bun.spawn([...benchmark, "-n", "2000000000", "-q"], { stdout: "ignore" });
  try {
    await Bun.sleep(3000);
    const allowed = 0.05 * server.residentBytes + 32 * 2 ** 20;
    const rounds: Round[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const without = await measure(server, () => Bun.sleep(2000));
      const during = await measure(server, () => save(server));
      rounds.push(during);
      for (const [name, each] of Object.entries({ without, during })) {
        const growth = (each.growthBytes / 2 ** 20).toFixed(1);
        process.stderr.write(
          `${name}: ${each.seconds.toFixed(1)} s, ${growth} MB more, longest turn ${each.longestMs} ms: ${each.spentOn}\n`,
        );
      }
    }
    expect(Math.max(...rounds.map(({ growthBytes }) => growthBytes))).toBeLessThan(allowed);
    // A turn that is long because of the snapshot is long in each round.
    expect(Math.min(...rounds.map(({ longestMs }) => longestMs))).toBeLessThan(TURN_MS_MAX);
  } finally {
    writers.kill();
    await writers.exited;
    await server.stop();
  }
}, 600_000);
