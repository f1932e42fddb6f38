import { expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { useExecutable } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";

test("one shard with plain ports: they are checked, shown, moved, and survive the primary", async () => {
  const atoll = await useExecutable();
  const directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
  const port = freePorts(3);
  const plain = freePorts(3);
  const moved = freePorts(3);
  const run = (...args: (string | number)[]) => runProgram([atoll, ...args.map(String)]);
  const up = (...args: (string | number)[]) => run("up", "--detach", "--dir", directory, ...args);
  const options = [
    "--shards",
    1,
    "--port",
    port,
    "--plain-port",
    plain,
    "--node-timeout",
    scaled(1000),
  ];
  try {
    const other = Bun.listen({ hostname: "127.0.0.1", port: plain + 2, socket: { data() {} } });
    const refused = await up(...options).finally(() => other.stop(true));
    expect(refused.errors).toContain(`(plain port of ${port + 2}) on 127.0.0.1 is in use`);
    expect(existsSync(join(directory, String(port)))).toBe(false);

    const { output } = await up(...options);
    expect(output).toContain("1 primary and 2 replicas...\nThe single shard fails over by itself.");
    expect(output).toContain(` cli -p ${plain}\nor any client    redis://127.0.0.1:${plain}\n`);
    expect((await run("cli", "-p", plain + 1, "mset", "a", 1, "b", 2)).output).toBe("OK\n");
    expect((await run("cli", "-p", plain + 1, "select", 15)).output).toBe("OK\n");
    expect((await run("cli", "-p", port, "wait", 2, 0)).output).toBe("2\n");

    expect(await up("--plain-port", moved)).toMatchObject({ code: 0, errors: "" });
    expect((await run("cli", "-p", plain, "ping")).errors).toContain("Connection refused");
    const status = await run("status", "--dir", directory);
    expect(status.output).toContain(`| plain port ${moved + 2}\nThe single shard fails over`);

    process.kill(
      Number(readFileSync(join(directory, String(port), "atoll.pid"), "utf8")),
      "SIGKILL",
    );
    expect(await up()).toMatchObject({ code: 0, errors: "" });
    expect((await run("cli", "-p", moved, "mget", "a", "b")).output).toBe("1\n2\n");
  } finally {
    await run("down", "--dir", directory);
    rmSync(directory, { recursive: true, force: true });
  }
}, 120_000);
