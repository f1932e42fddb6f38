/** Runs `atoll up --sentinel` through a failover, a stop and a second start. */
import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clientArguments, clientOptions } from "../../../../../src/cli/up/tls.ts";
import { RespClient } from "../../../../../src/remote/resp-client.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { freePorts } from "../../../../support/run/ports.ts";
import { runProgram } from "../../../../support/run/programs.ts";
import { atollCommand, until } from "../../../../support/servers/server.ts";
import { untilTool } from "../../../../support/tools/status.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-up-sentinel-"));
const first = freePorts(6);
const password = 'pass "word"';
const atoll = (...words: string[]) => runProgram([...atollCommand(), ...words]);
const inDirectory = (name: string, ...words: string[]) => atoll(name, "--dir", directory, ...words);
const file = (port: number, name: string): string =>
  readFileSync(join(directory, String(port), name), "utf8");

async function call(port: number, ...words: string[]) {
  const tls = clientOptions(directory);
  const client = await RespClient.connect({
    host: "127.0.0.1",
    port,
    tls,
    password,
    timeoutMs: 60_000,
  });
  try {
    // WAIT is about the writes of its own connection.
    const reply = await client.call(...words);
    if (words[0] === "SET") await client.call("WAIT", "2", "0");
    return reply;
  } finally {
    client.close();
  }
}

async function primary(): Promise<number> {
  return Number(
    (await call(first + 3, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")).items[1].text,
  );
}

afterAll(async () => {
  await inDirectory("down");
  rmSync(directory, { recursive: true, force: true });
});

test("it starts with TLS and a password, survives the primary's death, and continues after a stop", async () => {
  // The status is read once a second, and must find the primary down before it is replaced.
  const options = [
    "--sentinel",
    "--tls",
    "--port",
    String(first),
    "--node-timeout",
    `${scaled(4000)}`,
  ];
  const serverOptions = ["--requirepass", password, "--maxmemory", "77mb"];
  const started = await inDirectory("up", ...options, "-d", "--", ...serverOptions);
  expect(started).toMatchObject({ code: 0, errors: "" });
  expect(started.output).toContain(`name mymaster, sentinels 127.0.0.1:${first + 3} `);
  const access = ["-a", password, ...clientArguments(directory)];
  await untilTool(
    async () => (await atoll("sentinel", "check", `127.0.0.1:${first + 3}`, ...access)).code === 0,
    60_000,
  );

  const changed = await inDirectory("up", "--sentinel", "-d", "--", "--requirepass", "other");
  expect(changed.errors).toContain("the running nodes keep their password");

  // The key is in no file, so a primary that returned too early would wipe it.
  const old = await primary();
  await call(old, "SET", "key", "value");
  const attached = Bun.spawn([...atollCommand(), "up", "--sentinel", "--dir", directory]);
  let output = "";
  void (async () => {
    for await (const bytes of attached.stdout) output += Buffer.from(bytes);
  })();
  await until(
    () => output.includes("mymaster ok"),
    60_000,
    () => output,
  );
  process.kill(Number(file(old, "atoll.pid")), "SIGKILL");
  await until(
    // The two lines come from different loops, in any order.
    () =>
      output.includes("running again") &&
      /mymaster down[\s\S]*mymaster ok.* 2 replicas, 3 sentinels \|/.test(output),
    90_000,
    () => output,
  );
  const promoted = await primary();
  expect(promoted).not.toBe(old);
  expect((await call(old, "GET", "key")).text).toBe("value");

  expect(await inDirectory("down")).toMatchObject({ code: 0 });
  expect(await attached.exited).toBe(0);
  const stopped = await inDirectory("status");
  expect(stopped).toMatchObject({
    code: 1,
    output: expect.stringContaining("up --sentinel --dir"),
  });

  const again = await inDirectory("up", "--sentinel", "-d");
  expect(again.output).toContain(`cli -p ${promoted} `);
  expect((await call(promoted, "GET", "key")).text).toBe("value");
  expect((await call(old, "CONFIG", "GET", "maxmemory")).items[1].text).toBe(String(77 << 20));
  expect(JSON.parse((await inDirectory("status", "--json")).output).deployment).toBe("sentinel");
  expect(await inDirectory("status")).toMatchObject({
    code: 0,
    output: expect.stringContaining(
      `mymaster ok | primary 127.0.0.1:${promoted}, 2 replicas, 3 sentinels | 1 keys`,
    ),
  });
}, 240_000);
