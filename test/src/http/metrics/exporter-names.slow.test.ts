/** Compares `/metrics` with what redis_exporter makes of the same server. */

import { afterEach, expect, test } from "bun:test";
import { missingProgram, unless } from "../../../support/run/needs.ts";
import { freePort } from "../../../support/run/ports.ts";
import { until } from "../../../support/servers/server.ts";
import { HttpNode, parseMetrics } from "../support.ts";

afterEach(() => HttpNode.stopAll());

/** Debian has a package of this name. */
const exporter = Bun.which("prometheus-redis-exporter") ?? "";
const aboutExporter = /redis_(exporter_|target_|last_key_groups)/;
/** Values that change with time, or by the exporter's own connection and commands. */
const changing =
  /cmd="(client|config|info|latency|slowlog|cluster|replconf|ping)|_(cpu|allocator|mem|memory_used|net|client_recent)_|processed|connected_clients|(uptime_in|start_time|lag|ttl|io)_seconds/;

/** Returns the exporter's types and series that we lack, or have with another value. */
async function differences(node: HttpNode, exporterPort: number): Promise<string[]> {
  const response = await fetch(
    `http://127.0.0.1:${exporterPort}/scrape?target=127.0.0.1:${node.port}`,
  );
  const theirs = await response.text();
  const ours = await node.page();
  expect(theirs).toContain("\nredis_up 1\n");
  const values = parseMetrics(ours);
  const types = theirs
    .split("\n")
    .filter((line) => line.startsWith("# TYPE") && !ours.includes(line));
  const series = Object.entries(parseMetrics(theirs))
    .filter(([name, value]) => (changing.test(name) ? !(name in values) : values[name] !== value))
    .map(([name, value]) => `${name} ${value}, not ${values[name]}`);
  // The exporter makes up empty databases for a sentinel, and sends it commands that it lacks.
  const isMadeUp = (line: string) =>
    ours.includes('mode="sentinel"') && /redis_db_keys|total_error_replies/.test(line);
  return [...types, ...series].filter((line) => !aboutExporter.test(line) && !isMadeUp(line));
}

unless(missingProgram("prometheus-redis-exporter"), test)(
  "names, types, labels and values are those of redis_exporter",
  async () => {
    const primary = await HttpNode.start(
      "--appendonly",
      "yes",
      "--repl-diskless-sync-delay",
      "0",
      "--enable-debug-command",
      "yes",
    );
    const replica = await HttpNode.start("--replicaof", "127.0.0.1", String(primary.port));
    const member = await HttpNode.start("--cluster-enabled", "yes");
    await replica.untilReadiness("200 ok\n");
    await primary.set("latency-monitor-threshold", 10, "maxmemory", "100mb");
    await primary.client.pipeline([
      ["SET", "a", "b", "EX", 999],
      ["INCR", "a"],
      ["GET"],
      ["GET", "c"],
      ["DEBUG", "SLEEP", 0.02],
    ]);
    await primary.set("latency-monitor-threshold", 0);
    const dead = `127.0.0.1 ${freePort()}`;
    const id = "a".repeat(40);
    const sentinel = await HttpNode.startSentinel(`sentinel monitor up 127.0.0.1 ${primary.port} 1
      sentinel monitor down ${dead} 2
      sentinel down-after-milliseconds down 50
      sentinel known-replica down 127.0.0.1 ${freePort()}
      sentinel known-sentinel down 127.0.0.1 ${freePort()} ${id}\n`);
    await until(async () => /ok_sentinels.*"down"} 1\n/.test(await sentinel.page()));
    const port = freePort();
    const options = [
      "-web.listen-address",
      `127.0.0.1:${port}`,
      "-redis-only-metrics",
      "-include-system-metrics",
    ];
    await using _exporter = Bun.spawn([exporter, ...options], { stderr: "ignore" });
    for (const node of [sentinel, primary, replica, member]) {
      if (node !== sentinel) await node.set("slowlog-log-slower-than", -1);
      let found: string[] = [];
      // It is repeated because offsets may move between the two requests.
      const isEqual = async (): Promise<boolean> => {
        found = await differences(node, port).catch((reason) => [String(reason)]);
        return found.length === 0;
      };
      await until(isEqual, 20_000, () => `equal metrics:\n${found.join("\n")}`);
    }
  },
);
