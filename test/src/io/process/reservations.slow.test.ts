import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { freePort } from "../../../support/run/ports.ts";
import { startServer } from "../../../support/servers/server.ts";

test.each([
  ["its name and its pipes", 2_500_000, "<(echo hz 17)"],
  // On x64 the runtime cannot call the C library under this limit.
  ["its name", 524_288, "--hz 17"],
])("a server keeps %s under ulimit -v %d", async (_, limit, words) => {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), "atoll-reservations-"));
  stack.defer(() => rmSync(directory, { recursive: true }));
  symlinkSync(await useExecutable(), join(directory, "redis-server"));
  const port = freePort();
  const command = ["bash", "-c", `ulimit -v ${limit}; exec ./redis-server ${words} --port ${port}`];
  const server = stack.adopt(await startServer({ command, port, directory }), (it) => it.stop());
  const client = stack.adopt(await server.connect(), (it) => it.close());
  expect(await client.call("CONFIG", "GET", "hz")).toEqual(["hz", "17"]);
  expect(readFileSync(`/proc/${server.pid}/comm`, "latin1")).toBe("redis-server\n");
  expect(readFileSync(`/proc/${server.pid}/environ`, "latin1")).toContain("MALLOC_ARENA_MAX=1");
});
