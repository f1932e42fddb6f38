import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";

test("up returns when the replicas are synchronized, or has waited 5 seconds for that", async () => {
  const atoll = await useExecutable();
  const directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
  const port = freePorts(2);
  const run = (...args) => runProgram([atoll, ...args.map(String)]);
  const up = async (delay) => {
    const layout = ["--shards", 1, "--replicas", 1, "--port", port, "--dashboard-port", 0];
    const settings = ["--repl-diskless-sync-delay", delay];
    const startedMs = performance.now();
    const result = await run("up", "--detach", "--dir", directory, ...layout, "--", ...settings);
    expect(result.code, result.output + result.errors).toBe(0);
    const tookMs = performance.now() - startedMs;
    const { output } = await run("cli", "-p", port + 1, "info", "replication");
    await run("down", "--dir", directory);
    return { tookMs, link: /master_link_status:(\w+)/.exec(output)?.[1] };
  };
  try {
    const created = await up(1000);
    expect(created.link).toBe("down");
    expect(created.tookMs).toBeGreaterThan(5000);
    const restarted = await up(4);
    // A busy machine may need longer than the wait.
    if (restarted.link !== "up") expect(restarted.tookMs).toBeGreaterThan(5000);
  } finally {
    await run("down", "--dir", directory);
    rmSync(directory, { recursive: true, force: true });
  }
});
