/** The client's modes that look at all keys, transfer data or measure, compared with redis-cli. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expectSameRun, runAtollClient } from "../../../../support/clients/clients.ts";
import { describeWithRedis } from "../../../../support/servers/oracle.ts";
import {
  atollCommand,
  startServer,
  type TestServer,
  until,
} from "../../../../support/servers/server.ts";

describeWithRedis("modes", () => {
  let redis: TestServer;
  let atoll: TestServer;
  const directory = mkdtempSync(join(tmpdir(), "atoll-modes-"));
  beforeAll(async () => {
    const args = ["--maxmemory-policy", "allkeys-lfu", "--repl-diskless-sync-delay", "0"];
    // Otherwise the counters of --hotkeys fall when a minute ends between two runs.
    args.push("--lfu-decay-time", "0");
    [redis, atoll] = await Promise.all([startServer({ real: true, args }), startServer({ args })]);
    const input = `
      set "a string" 12345\nset b\\xff x\nrpush list a b c\nsadd set 1 2\nhset hash f v\nzadd zset 1 a
      xadd stream * f v\nfunction load "#!lua name=l\\nredis.register_function('f', function() return 1 end)"
    `;
    for (const { port } of [redis, atoll]) {
      expect(await runAtollClient(["-p", String(port)], { input })).toMatchObject({ code: 0 });
    }
  });
  afterAll(async () => {
    await Promise.all([redis.stop(), atoll.stop()]);
    rmSync(directory, { recursive: true });
  });

  for (const name of ["redis", "atoll"]) {
    test(`keys of ${name}`, async () => {
      const port = ["-p", String((name === "redis" ? redis : atoll).port)];
      for (const args of [
        ["--scan"],
        ["--no-raw", "--scan", "--pattern", "*s*"],
        ["--scan", "--quoted-pattern", '"b\\xff"'],
        ["--scan", "--quoted-pattern", '"b'],
        ["--bigkeys"],
        ["--memkeys"],
        ["--memkeys-samples", "2"],
        ["--hotkeys"],
        ["-n", "99", "--scan"],
      ]) {
        await expectSameRun([...port, ...args]);
      }
    });

    test(`summaries and progress for few keys of ${name}`, async () => {
      const port = ["-p", String((name === "redis" ? redis : atoll).port), "-n", "1"];
      for (const count of [0, 1, 60]) {
        const lines = Array.from({ length: count }, (_, at) => `setrange key${at} ${at} x\n`);
        await runAtollClient(port, { input: lines.join("") });
        await expectSameRun([...port, "--bigkeys"]);
      }
      await expectSameRun([...port, "--hotkeys"]);
    });

    test(`--pipe to ${name}`, async () => {
      const port = ["-p", String((name === "redis" ? redis : atoll).port)];
      const value = "x".repeat(1_000_000);
      const command = `*3\r\n$3\r\nSET\r\n$5\r\npiped\r\n$${value.length}\r\n${value}\r\n`;
      await expectSameRun([...port, "--pipe"], { input: command.repeat(3) });
      await expectSameRun([...port, "--pipe"], { input: "nosuch\r\nping\r\n" });
      expect((await runAtollClient([...port, "strlen", "piped"])).output).toBe("1000000\n");
    });

    test(`--rdb from ${name}`, async () => {
      const { port } = name === "redis" ? redis : atoll;
      const path = join(directory, `${name}.rdb`);
      const { code, errors } = await runAtollClient(["-p", String(port), "--rdb", path]);
      expect(errors).toMatch(/Transfer finished with success(\.| after \d+ bytes)\n$/);
      expect(code, errors).toBe(0);
      const file = readFileSync(path);
      expect(file.toString("latin1", 0, 5)).toBe("REDIS");
      // The end mark of the format, and the checksum. Nothing of the transfer may follow.
      expect(file.at(-9)).toBe(0xff);
      const printed = await runAtollClient(["-p", String(port), "--rdb", "-"]);
      expect(printed.output).toStartWith("REDIS");
      expect(printed.output).toHaveLength(file.length);
    });
  }

  test("--type and --count, which redis-cli 7.0 does not have", async () => {
    const port = ["-p", String(redis.port)];
    const { output } = await runAtollClient([...port, "--scan", "--type", "hash", "--count", "1"]);
    expect(output).toBe("hash\n");
  });

  test("a file that cannot be written", async () => {
    const { errors } = await runAtollClient(["-p", String(atoll.port), "--rdb", directory]);
    expect(errors).toEndWith(`Error opening '${directory}': Is a directory\n`);
  });

  test("measurements end with one line for other programs", async () => {
    const port = ["-p", String(atoll.port)];
    const latency = await runAtollClient([...port, "--latency", "-i", "0.05"]);
    expect(latency.output).toMatch(/^\d+ \d+ \d+\.\d\d \d+\n$/);
    const json = await runAtollClient([...port, "--latency", "-i", "0.05", "--json"]);
    expect(JSON.parse(json.output)).toHaveProperty("avg");
    const intrinsic = await runAtollClient(["--intrinsic-latency", "0"]);
    expect(intrinsic.output).toContain(" total runs (avg latency: ");
  });

  test.each([
    ["--stat", /^------- data ------ .*\nkeys .*\n\d+ +\d+\.\d\d[KMG] +\d+ +0 +\d+ \(\+0\)/],
    ["--latency-dist", /From 0 to 100%: /],
    ["--lru-test=10", /^\d+ Gets\/sec \| Hits: \d+ \(\d+\.\d\d%\) \| Misses: /],
    ["--replica", /^"set","replicated","x"$/im],
    ["sync", /^Entering replica output mode.*^"set","replicated","x"$/ims],
  ])("%s runs until it is ended", async (option, expected) => {
    const args = ["cli", "-p", String(atoll.port), "-i", "0.1", ...option.split("=")];
    const child = Bun.spawn([...atollCommand(), ...args], { stdout: "pipe", stderr: "pipe" });
    let output = "";
    let errors = "";
    const reading = Promise.all([
      (async () => {
        for await (const bytes of child.stdout) output += Buffer.from(bytes).toString();
      })(),
      (async () => {
        for await (const bytes of child.stderr) errors += Buffer.from(bytes).toString();
      })(),
    ]);
    if (option === "--replica" || option === "sync") {
      await until(
        () => errors.includes("SYNC done"),
        15_000,
        () => `the end of SYNC in ${errors}`,
      );
      await runAtollClient(["-p", String(atoll.port), "set", "replicated", "x"]);
    }
    try {
      await until(
        () => expected.test(output),
        15_000,
        () => `${expected} in ${output}`,
      );
    } finally {
      child.kill();
      await Promise.all([child.exited, reading]);
    }
  });
});
