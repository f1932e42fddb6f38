/** Tests two nodes whose nodes.conf contains a hostname and only addresses where no node responds any more. */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePort } from "../../../support/run/ports.ts";
import { startServer, until } from "../../../support/servers/server.ts";

test("nodes find each other by hostname when all addresses have changed", async () => {
  const nodes = ["a", "b"].map((letter, i) => ({
    id: letter.repeat(40),
    port: freePort(),
    directory: mkdtempSync(join(tmpdir(), "atoll-moved-")),
    slots: i === 0 ? "0-8191" : "8192-16383",
  }));
  // An address from a range that is reserved for documentation.
  const line = (node: (typeof nodes)[number], flags: string): string =>
    `${node.id} 192.0.2.1:${node.port}@${node.port + 10_000},localhost ${flags} - 0 0 1 connected ${node.slots}\n`;
  for (const { directory, id } of nodes) {
    const lines = nodes.map((node) => line(node, node.id === id ? "myself,master" : "master"));
    const vars = "vars currentEpoch 2 lastVoteEpoch 0\n";
    writeFileSync(join(directory, "nodes.conf"), lines.join("") + vars);
  }
  const args = [
    "--cluster-node-timeout",
    `${scaled(1000)}`,
    "--cluster-announce-hostname",
    "localhost",
  ];
  const servers = await Promise.all(
    nodes.map(({ port, directory }) => startServer({ port, directory, args, cluster: true })),
  );
  for (const [i, server] of servers.entries()) {
    const client = await server.connect();
    await until(
      async () => String(await client.must("CLUSTER", "INFO")).includes("cluster_state:ok"),
      30_000,
      () => `${server.port} finds the other`,
    );
    const other = nodes[1 - i] as (typeof nodes)[number];
    expect(String(await client.must("CLUSTER", "NODES"))).toMatch(
      new RegExp(`${other.id} (127\\.0\\.0\\.1|::1):${other.port}@`),
    );
    client.close();
  }
  for (const server of servers) await server.stop();
  for (const { directory } of nodes) rmSync(directory, { recursive: true });
});
