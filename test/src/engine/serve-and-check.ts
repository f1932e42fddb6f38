import { expect } from "bun:test";
import { join } from "node:path";
import { atollCommand, type ServerOptions, startServer } from "../../support/servers/server.ts";

/** Uses each operation of `assembly/base/vector.ts`, Lua, and a tool that loads the engine. */
export async function serveAndCheck(options: ServerOptions): Promise<void> {
  const args = ["--enable-debug-command", "yes"];
  const server = await startServer({ ...options, args, startTimeoutMs: 90_000 });
  try {
    const client = await server.connect();
    const members = Array.from({ length: 600 }, (_, at) => `member ${at}`);
    expect(await client.call("SADD", "set", ...members, ...members)).toBe(600);
    await client.call("RPUSH", "list", ...members);
    await client.call("MSET", "a", "a".repeat(40), "b", "b".repeat(40));
    for (const [operation, result] of Object.entries({ AND: "`", OR: "c", XOR: "\x03" })) {
      await client.call("BITOP", operation, "result", "a", "b");
      expect(await client.call("GET", "result")).toBe(result.repeat(40));
    }
    await client.call("BITOP", "NOT", "result", "a");
    expect(await client.call("BITCOUNT", "result")).toBe(5 * 40);
    await client.call("DEBUG", "RELOAD");
    expect(await client.call("LRANGE", "list", "0", "-1")).toEqual(members);
    const script = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('GET', KEYS[1])";
    expect(await client.call("EVAL", script, "1", "k", "sixteen letters!")).toBe(
      "sixteen letters!",
    );
    client.close();
    const tool = [...atollCommand(), "check-rdb", join(server.directory, "dump.rdb")];
    const check = Bun.spawn([...(options.wrapper ?? []), ...tool], {
      env: { ...process.env, ...options.env },
      stderr: "ignore",
    });
    expect(await check.stdout.text()).toContain("5 keys read");
    expect(await check.exited).toBe(0);
  } finally {
    await server.stop();
  }
}
