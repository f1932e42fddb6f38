import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NodeProcess } from "../../../src/supervisor/node.ts";
import { NodeRestarter, restartDelayMs } from "../../../src/supervisor/restarter.ts";

test("the delay before restarts grows up to one minute", () => {
  expect([0, 1, 2, 5, 6, 50].map(restartDelayMs)).toEqual([
    1000, 2000, 4000, 32_000, 60_000, 60_000,
  ]);
});

test("a failed start is tried again", async () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-restarter-"));
  const place = { host: "127.0.0.1", port: 1, directory };
  const nodes = new Map([[1, NodeProcess.start(place, ["false"], [])]]);
  const said: string[] = [];
  const restarted = Promise.withResolvers<void>();
  let starts = 0;
  const restarter = new NodeRestarter({
    nodes,
    start: () => {
      starts += 1;
      if (starts === 1) throw new Error("no process is left");
      restarted.resolve();
      return NodeProcess.start(place, ["false"], []);
    },
    print: (text) => said.push(text),
    waitForTakeover: async () => {},
    warnings: () => [],
  });
  restarter.watch();
  await restarted.promise;
  restarter.stop();
  expect(said[0]).toStartWith("Node 127.0.0.1:1 died (exit code 1)");
  expect(said[1]).toStartWith("Node 127.0.0.1:1 cannot be started: no process is left\n");
  rmSync(directory, { recursive: true });
});
