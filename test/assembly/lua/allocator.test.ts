import { expect, test } from "bun:test";
import { startServer } from "../../support/servers/server.ts";

test("a text of almost 4 GiB is refused, also while a large block is free", async () => {
  const partBytes = 28_632_000;
  const script = `
    local part = string.rep('x', ${partBytes})
    local garbage = part .. part
    garbage = nil
    collectgarbage()
    local _, reason = pcall(function() return ${Array(150).fill("part").join(" .. ")} end)
    return {#part, reason}`;
  const server = await startServer();
  try {
    const client = await server.connect();
    expect(await client.call("EVAL", script, 0)).toEqual([partBytes, "not enough memory"]);
  } finally {
    await server.stop();
  }
});
