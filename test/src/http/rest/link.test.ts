import { afterEach, expect, test } from "bun:test";
import { HttpNode } from "../support.ts";

afterEach(() => HttpNode.stopAll());

test("a fault in the middle of a command ends the process, as on the usual port", async () => {
  const node = await HttpNode.start("--http-rest", "yes", "--enable-debug-command", "local");
  await node.get("/debug/panic").catch(() => "no response");
  expect(await node.server.process.exited).toBe(1);
  expect(node.server.log).toContain("ATOLL BUG REPORT");
});
