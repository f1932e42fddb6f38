import { expect, test } from "bun:test";
import { watchPeak } from "../../../support/servers/peak-memory.ts";
import { startServer } from "../../../support/servers/server.ts";

test.each([
  "local text = ('x'):rep(1e6) for i = 1, 500 do redis.log(0, text) end",
  "for i = 1, 2e6 do math.random() end",
])("the host's garbage is collected while a script runs: %s", async (script) => {
  const server = await startServer();
  try {
    const client = await server.connect();
    await client.must("EVAL", "return 1", 0);
    const growth = watchPeak(server.pid);
    await client.must("EVAL", script, 0);
    expect(growth()).toBeLessThan(100);
  } finally {
    await server.stop();
  }
});
