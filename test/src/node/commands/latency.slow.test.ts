/** LATENCY: measured events, and the same replies as redis-server 7.0.15. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { LatencyMonitor } from "../../../../src/node/stats/latency-monitor.ts";
import type { Reply, RespClient } from "../../../support/clients/resp-client.ts";
import { elapse } from "../../../support/run/time.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const sameReplies = [
  "LATENCY",
  "LATENCY NOPE",
  "LATENCY HELP",
  "LATENCY HELP x",
  "LATENCY LATEST",
  "LATENCY LATEST x",
  "LATENCY HISTORY",
  "LATENCY HISTORY command",
  "LATENCY GRAPH command",
  "LATENCY GRAPH no\r\nsuch",
  "LATENCY RESET",
  "LATENCY RESET a b",
  "LATENCY HISTOGRAM nosuch get|x",
  "CONFIG SET latency-monitor-threshold -1",
  "CONFIG GET latency-monitor-threshold",
];

describeWithRedis("LATENCY as redis-server answers it", () => {
  const servers: TestServer[] = [];
  const clients: RespClient[] = [];

  beforeAll(async () => {
    const args = ["--enable-debug-command", "yes", "--latency-monitor-threshold", "200"];
    servers.push(await startServer({ args }), await startServer({ args, real: true }));
    for (const server of servers) clients.push(await server.connect());
  });
  afterAll(async () => {
    for (const client of clients) client.close();
    for (const server of servers) await server.stop();
  });

  async function both(run: (client: RespClient) => Promise<unknown>): Promise<void> {
    const [ours, theirs] = await Promise.all(clients.map(run));
    expect(ours).toEqual(theirs);
  }

  for (const protocol of [2, 3]) {
    test(`without events, RESP${protocol}`, () =>
      both(async (client) => {
        await client.must("HELLO", protocol);
        const replies: string[] = [];
        for (const line of sameReplies) replies.push(await client.rawCall(...line.split(" ")));
        return replies;
      }));
  }

  test("slow commands", async () => {
    // Times and the second in which they end differ.
    const form = (raw: string): string => raw.replace(/\d{2,}/g, "N").replace(/\d/g, "n");
    await both(async (client) => {
      const replies: string[] = [];
      await client.must("DEBUG", "SLEEP", "0.21");
      // Events of the same second are merged.
      await elapse(1000);
      await client.must("DEBUG", "SLEEP", "0.6");
      for (const line of [
        "LATENCY LATEST",
        "LATENCY HISTORY command",
        "LATENCY HISTORY COMMAND",
        "LATENCY GRAPH command",
        "LATENCY RESET nosuch COMMAND",
        "LATENCY LATEST",
      ]) {
        replies.push(form(await client.rawCall(...line.split(" "))));
      }
      return replies;
    });
  });

  test("HISTOGRAM has the calls of the same commands", async () => {
    const commands = [
      "set|x|1",
      "set|x|2",
      "get|x",
      "client|id",
      "publish|c|m",
      "object|encoding|x",
    ];
    const counts = async (client: RespClient, ...names: string[]): Promise<unknown> => {
      const reply = (await client.must("LATENCY", "HISTOGRAM", ...names)) as Map<Reply, Reply>;
      return [...reply]
        .map(([name, value]) => {
          const facts = value as Map<Reply, Reply>;
          const ranges = [...(facts.get("histogram_usec") as Map<Reply, Reply>)];
          // The last range has all calls.
          return [name, [...facts.keys()], facts.get("calls"), ranges.at(-1)?.[1]];
        })
        .sort();
    };
    await both(async (client) => {
      await client.must("HELLO", 3);
      await client.must("CONFIG", "RESETSTAT");
      for (const line of commands) await client.must(...line.split("|"));
      return [
        await counts(client),
        await counts(client, "set", "CLIENT", "client|id", "nosuch", "zadd"),
      ];
    });
  });
});

describe("events", () => {
  const shared = new Shared({
    args: [
      ...["--latency-monitor-threshold", "1", "--appendonly", "yes", "--appendfsync", "no"],
      ...["--enable-debug-command", "yes"],
    ],
  });

  const isRecorded = async (event: string): Promise<boolean> => {
    const latest = (await shared.call("LATENCY", "LATEST")) as Reply[][];
    return latest.some(([name]) => name === event);
  };
  const recorded = (event: string): Promise<void> => until(() => isRecorded(event));

  test("a fast command that takes long, and a large write to the append-only file", async () => {
    const value = Buffer.alloc(30_000_000, "x");
    await shared.call("SET", "large", value);
    await recorded("aof-write");
    await recorded("aof-write-alone");
    await shared.call("APPEND", "large", value);
    await recorded("fast-command");
    await shared.call("DEL", "large");
  });

  test("snapshots and the deletion of expired keys", async () => {
    await shared.call("DEBUG", "POPULATE", "300000");
    // On a fast machine few slices of a snapshot take a millisecond.
    await until(async () => {
      await shared.call("BGSAVE");
      return await isRecorded("snapshot");
    }, 20_000);
    await shared.call("FLUSHALL");
    const fill = "for at = 1, 60000 do redis.call('SET', at, at, 'PX', ARGV[1]) end";
    await shared.call("EVAL", fill, 0, 1000);
    await recorded("command");
    await recorded("expire-cycle");
  });

  test("evictions between commands", async () => {
    await shared.call("CONFIG", "SET", "notify-keyspace-events", "Ee");
    await shared.call("CONFIG", "SET", "maxmemory-policy", "allkeys-random");
    await shared.call("CONFIG", "SET", "maxmemory-eviction-tenacity", "100");
    await shared.call("DEBUG", "POPULATE", "100000");
    const listener = await shared.server.connect();
    await listener.must("HELLO", 3);
    // The confirmation is a push, not a reply.
    listener.call("SUBSCRIBE", "__keyevent@0__:evicted").catch(() => {});
    await until(() => listener.pushes.length === 1);
    // Any command from here on would evict the keys itself.
    await shared.call("CONFIG", "SET", "maxmemory", "1mb");
    await until(() => listener.pushes.length > 1);
    listener.close();
    await recorded("eviction-cycle");
    await shared.call("CONFIG", "SET", "maxmemory", "0");
  });

  test("DOCTOR explains each of them", async () => {
    // No event may be added between the replies that are compared.
    await shared.call("CONFIG", "SET", "latency-monitor-threshold", "0");
    const report = String(await shared.call("LATENCY", "DOCTOR"));
    const latest = (await shared.call("LATENCY", "LATEST")) as Reply[][];
    expect(latest.length).toBeGreaterThan(4);
    for (const [name] of latest) expect(report).toContain(`. ${name}: `);
    expect(report).not.toContain("undefined");
    expect(await shared.call("LATENCY", "RESET")).toBe(latest.length);
    expect(String(await shared.call("LATENCY", "DOCTOR"))).toContain("monitoring is off");
  });
});

test("one sample is kept per second, and 160 in total", () => {
  let nowMs = 1_000_000;
  const monitor = new LatencyMonitor(() => nowMs);
  monitor.add("command", 900);
  expect(monitor.events.size).toBe(0);
  monitor.thresholdMs = 5;
  monitor.add("command", 4.9);
  expect(monitor.events.size).toBe(0);
  for (const tookMs of [5, 9.9, 7]) monitor.add("command", tookMs);
  const series = monitor.events.get("command");
  expect(series).toEqual({ samples: [{ seconds: 1000, milliseconds: 9 }], worst: 9 });
  for (let second = 0; second < 160; second++) {
    nowMs += 1000;
    monitor.add("command", 5);
  }
  expect(series?.samples.length).toBe(160);
  expect(series?.samples[0]).toEqual({ seconds: 1001, milliseconds: 5 });
  expect(series?.worst).toBe(9);
});
