import { expect, test } from "bun:test";
import { watchPeak } from "../../../support/servers/peak-memory.ts";
import { startServer } from "../../../support/servers/server.ts";

test("the copies that a script's calls leave in the host are collected while it runs", async () => {
  const server = await startServer();
  try {
    const client = await server.connect();
    await client.must("EVAL", "return 1", 0);
    const growth = watchPeak(server.pid);
    const script = "local text = ('x'):rep(1e6) for i = 1, 500 do redis.log(0, text) end";
    await client.must("EVAL", script, 0);
    expect(growth()).toBeLessThan(100);
  } finally {
    await server.stop();
  }
});
