import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildExecutable } from "../../../../build/executable.ts";
import { TestNetwork, testWithNetwork } from "../../../support/faults/network.ts";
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

testWithNetwork(
  "on a network address, a cluster starts only with a password",
  async () => {
    const atoll = process.env["ATOLL_BINARY"] ?? (await buildExecutable());
    const directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
    const network = TestNetwork.create(1);
    const [{ host, wrapper }] = network.places;
    const port = String(freePorts(2));
    const run = (...args: string[]) => runProgram([...wrapper!, atoll, ...args]);
    const up = [
      "up",
      "--detach",
      "--dir",
      directory,
      "--shards",
      "1",
      "--replicas",
      "1",
      "--host",
      host,
      "--port",
      port,
    ];
    try {
      expect(await run(...up)).toMatchObject({
        code: 1,
        errors: expect.stringContaining("need a password"),
      });
      expect(await run(...up, "--", "--requirepass", "word")).toMatchObject({ code: 0 });
      const info = await run("cli", "-h", host, "-p", port, "-a", "word", "cluster", "info");
      expect(info.output).toContain("cluster_bus_secrets:1");
    } finally {
      await run("down", "--dir", directory);
      network.close();
      rmSync(directory, { recursive: true, force: true });
    }
  },
  120_000,
);
