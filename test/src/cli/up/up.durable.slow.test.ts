import { expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";

test("a durable shard on one machine is remembered, and the cluster manager knows the mode", async () => {
  const atoll = await useExecutable();
  const directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
  const backup = join(directory, "backup");
  const port = freePorts(3);
  const ports = [port, port + 1, port + 2];
  const addresses = ports.map((each) => `127.0.0.1:${each}`);
  const run = (...args) => runProgram([atoll, ...args.map(String)]);
  const must = async (...args) => {
    const { code, output, errors } = await run(...args);
    expect(code, output + errors).toBe(0);
    return output.trim();
  };
  const up = (...args) => must("up", "--detach", "--dir", directory, ...args);
  const cli = (...args) => must("cli", "-c", "-p", port, ...args);
  try {
    await up("--durable", "--port", port, "--dashboard-port", 0);
    expect(await cli("set", "a", 1)).toBe("OK");
    mkdirSync(backup);
    await must("cluster", "backup", addresses[0], backup);

    const removal = [
      "cluster",
      "del-node",
      addresses[0],
      await must("cli", "-p", port + 2, "cluster", "myid"),
    ];
    expect(await run(...removal)).toMatchObject({
      code: 1,
      output: expect.stringContaining("can be lost"),
    });
    await must(...removal, "--yes");
    await cli("flushall");
    for (const each of ports)
      expect(await must("cli", "-p", each, "cluster", "reset", "hard")).toBe("OK");

    expect((await run("cluster", "create", ...addresses, "--shards", 3)).output).toContain(
      "need one shard",
    );
    await must("cluster", "create", ...addresses, "--yes");
    await must("cluster", "restore", addresses[0], backup);
    await must("down", "--dir", directory);
    await up();
    expect(await cli("get", "a")).toBe("1");
    expect(await must("status", "--dir", directory)).toContain("Durable writes: confirming");
  } finally {
    await run("down", "--dir", directory);
    rmSync(directory, { recursive: true, force: true });
  }
}, 120_000);
