/** What subscribers, monitors and INFO see of a script's commands. Each test runs with redis-server, too. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, type TestServer } from "../../../support/servers/server.ts";

describe("Atoll", () => tests(false));
describeWithRedis("redis-server", () => tests(true));

function tests(real: boolean): void {
  let server: TestServer;
  let client: RespClient;

  beforeAll(async () => {
    const args = ["--busy-reply-threshold", "10", "--notify-keyspace-events", "KA", "--save", ""];
    server = await startServer({ real, args });
    client = await server.connect();
  });
  afterAll(() => server.stop());

  async function listen(...command: string[]): Promise<RespClient> {
    const listener = await server.connect();
    await listener.must(...command);
    return listener;
  }

  test("messages are delivered while the script is busy", async () => {
    const subscriber = await listen("SUBSCRIBE", "progress");
    const shardSubscriber = await listen("SSUBSCRIBE", "progress");
    const killer = await server.connect();
    const script = `
      redis.call('PUBLISH', 'progress', 'early')
      for i = 1, 3e6 do end
      redis.call('SPUBLISH', 'progress', 'late')
      while true do end`;
    const reply = client.call("EVAL", script, 0);
    expect(await subscriber.next()).toEqual(["message", "progress", "early"]);
    expect(await shardSubscriber.next()).toEqual(["smessage", "progress", "late"]);
    await killer.must("SCRIPT", "KILL");
    expect(String(await reply)).toContain("Script killed by user");
  });

  test("messages and notifications have the order of their commands", async () => {
    const subscriber = await listen("PSUBSCRIBE", "*");
    const script =
      "redis.call('SET', 'k', 1) redis.call('PUBLISH', 'c', 'm') redis.call('DEL', 'k')";
    await client.must("EVAL", script, 0);
    for (const text of ["set", "m", "del"]) {
      expect(((await subscriber.next()) as string[])[3]).toBe(text);
    }
    subscriber.close();
  });

  test("total_commands_processed counts each command that has run", async () => {
    await client.must("CONFIG", "RESETSTAT");
    const script = `
      redis.call('PUBLISH', 'c', 'm') redis.call('TIME') redis.call('GET', 'k')
      redis.pcall('PUBSUB', 'CHANNELS', 'too', 'many') redis.pcall('PUBLISH')
      return redis.call('INFO', 'stats')`;
    expect(await client.must("EVAL", script, 0)).toContain("total_commands_processed:5\r\n");
    expect(await client.must("INFO", "stats")).toContain("total_commands_processed:7\r\n");
  });

  test("MONITOR gives each command its own time", async () => {
    await client.must("CONFIG", "SET", "busy-reply-threshold", 60_000);
    const monitor = await listen("MONITOR");
    const work = "for i = 1, 1e5 do end";
    const script = `
      redis.call('GET', 'a') ${work} redis.call('GET', 'b') ${work}
      redis.call('PUBLISH', 'c', 'm') ${work} redis.pcall('INCRBY', 'd', 'x') ${work}
      redis.call('GET', 'e')`;
    await client.must("EVAL", script, 0);
    const times: number[] = [];
    for (let line = 0; line < 6; line++) {
      times.push(Number.parseFloat(String(await monitor.next())));
    }
    // No machine counts that far in 100 microseconds.
    for (let line = 2; line < 6; line++) {
      expect((times[line] as number) - (times[line - 1] as number)).toBeGreaterThan(1e-4);
    }
    monitor.close();
  });

  // The script cannot be killed, so this is the last test.
  test("notifications are delivered while the script is busy", async () => {
    await client.must("CONFIG", "SET", "busy-reply-threshold", 10);
    const subscriber = await listen("SUBSCRIBE", "__keyspace@0__:k");
    client.send(`EVAL "redis.call('SET', 'k', 1) while true do end" 0\r\n`);
    try {
      expect(await subscriber.next()).toEqual(["message", "__keyspace@0__:k", "set"]);
    } finally {
      await server.signal("SIGKILL");
    }
  });
}
