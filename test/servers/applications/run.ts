import { expect, test } from "bun:test";
import { join } from "node:path";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { startServer } from "../../support/servers/server.ts";

/** Defines the tests that run `applications.mjs` with this many jobs, a multiple of 200. */
export function testApplications(size: number, timeoutMs: number): void {
  async function run(mode: string, port: number): Promise<void> {
    const child = Bun.spawn(["node", join(import.meta.dir, "applications.mjs")], {
      env: { ...process.env, MODE: mode, PORT: String(port), SIZE: String(size) },
      stderr: "pipe",
      timeout: timeoutMs,
    });
    const [output, errors] = await Promise.all([
      new Response(child.stdout).text(),
      new Response(child.stderr).text(),
    ]);
    expect(output, errors).toBe("jobs rateLimits locks sessions scriptsAndFunctions ");
  }

  test(
    `applications from npm with one server, ${size} jobs`,
    async () => {
      const server = await startServer();
      await run("standalone", server.port).finally(() => server.stop());
    },
    2 * timeoutMs,
  );

  test(
    `applications from npm with a cluster, ${size} jobs`,
    async () => {
      const cluster = await TestCluster.start({
        kinds: ["atoll", "atoll", "atoll"],
        nodeTimeoutMs: scaled(15_000),
      });
      try {
        await cluster.form(3);
        await run("cluster", cluster.member(0).port);
      } finally {
        await cluster.stop();
      }
    },
    2 * timeoutMs,
  );

  for (const [layout, shards, replicas] of [
    ["a replica of one shard", 1, 1],
    ["one of three primaries", 3, 0],
  ] as const) {
    test(
      `applications from npm on the plain port of ${layout}, ${size} jobs`,
      async () => {
        const cluster = await PlainCluster.start({
          shards,
          replicas,
          nodeTimeoutMs: scaled(15_000),
        });
        await run("standalone", cluster.plainPort(1)).finally(() => cluster.stop());
      },
      2 * timeoutMs,
    );
  }
}
