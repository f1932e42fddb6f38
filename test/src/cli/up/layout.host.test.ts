import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildExecutable } from "../../../../build/executable.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";

test("a cluster forms on a second loopback address, and stays in protected mode", async () => {
  const atoll = process.env["ATOLL_BINARY"] ?? (await buildExecutable());
  const directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
  const port = String(freePorts(3));
  const run = (...args: string[]) => runProgram([atoll, ...args]);
  try {
    const layout = ["--nodes", "3", "--replicas", "0", "--host", "127.0.0.2", "--port", port];
    expect(await run("up", "--detach", "--dir", directory, ...layout)).toMatchObject({ code: 0 });
    const nodes = await run("cli", "-h", "127.0.0.2", "-p", port, "cluster", "nodes");
    expect(nodes.output.match(/ 127\.0\.0\.2:/g)).toHaveLength(3);
    expect(readFileSync(join(directory, port, "redis.conf"), "utf8")).not.toContain(
      "protected-mode",
    );
  } finally {
    await run("down", "--dir", directory);
    rmSync(directory, { recursive: true, force: true });
  }
}, 120_000);
