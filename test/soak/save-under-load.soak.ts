/**
 * Snapshots and rewrites of the append-only file while 50 clients write at pipeline 16: the process must not grow by
 * more than 5 % and 32 MB. What they cost the clients is measured by `npm run bench -- --tests saving`.
 *
 *   SOAK_KEYS   number of keys, default 2 000 000
 */
import { expect, test } from "bun:test";
import { fill } from "../bench/load.ts";
import { BenchServer } from "../bench/server.ts";
import { RespClient } from "../support/clients/resp-client.ts";
import { useExecutable } from "../support/cluster/cluster.ts";
import { requireTool } from "../support/servers/oracle.ts";
import { until } from "../support/servers/server.ts";
import { infoFields } from "../support/servers/shared-server.ts";

const KEYS = Number(process.env["SOAK_KEYS"] ?? 2_000_000);
const ROUNDS = 5;
const TIMEOUT_MS = 600_000;

test.each([
  ["BGSAVE", "rdb_bgsave_in_progress", "no"],
  ["BGREWRITEAOF", "aof_rewrite_in_progress", "yes"],
])(
  "%s under full write load needs little memory",
  async (command, inProgress, appendOnly) => {
    const server = await BenchServer.start({
      name: "atoll",
      command: [await useExecutable(), "server"],
      mode: "standalone",
      directives: ["--appendonly", appendOnly, "--auto-aof-rewrite-percentage", "0"],
    });
    const client = await RespClient.connect({ port: server.port });
    const field = async (name: string): Promise<number> =>
      Number(infoFields(String(await client.must("INFO"))).get(name));
    const load = ["-t", "set", "-c", "50", "-P", "16", "-r", String(KEYS), "-d", "16"];
    const benchmark = [requireTool("redis-benchmark"), "-p", String(server.port), ...load];
    await fill(server, KEYS);
    const writers = Bun.spawn([...benchmark, "-n", "2000000000", "-q"], { stdout: "ignore" });
    try {
      await until(async () => (await field("total_commands_processed")) > 2 * KEYS, TIMEOUT_MS);
      for (let round = 0; round < ROUNDS; round++) {
        const allowed = 1.05 * server.residentBytes + 32 * 2 ** 20;
        await client.must(command);
        await until(async () => {
          expect(server.residentBytes).toBeLessThan(allowed);
          return (await field(inProgress)) === 0;
        }, TIMEOUT_MS);
      }
    } finally {
      writers.kill();
      await writers.exited;
      client.close();
      await server.stop();
    }
  },
  TIMEOUT_MS,
);
