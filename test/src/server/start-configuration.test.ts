/** The input of a start: program names, arguments, and files in any encoding. */

import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import { atollCommand, startServer, until } from "../../support/servers/server.ts";

const root = mkdtempSync(join(tmpdir(), "atoll-input-"));
afterAll(() => rmSync(root, { recursive: true }));

function freshDirectory(): string {
  return mkdtempSync(join(root, "d-"));
}

/** Runs Atoll until it exits. */
async function run(
  words: readonly string[],
  options: { readonly argv0?: string; readonly input?: string; readonly cwd?: string } = {},
): Promise<{ code: number; text: string }> {
  const child = Bun.spawn([...atollCommand(), ...words], {
    cwd: options.cwd ?? root,
    stdin: Buffer.from(options.input ?? ""),
    stdout: "pipe",
    stderr: "pipe",
    ...(options.argv0 === undefined ? {} : { argv0: options.argv0 }),
  });
  const [output, errors] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  return { code: await child.exited, text: output + errors };
}

describe("program names", () => {
  test("a link named redis-cli is the client", async () => {
    const { code, text } = await run(["--version"], { argv0: "redis-cli" });
    expect({ code, text }).toEqual({ code: 0, text: "redis-cli 7.0.15\n" });
  });

  test("an empty path is read as an empty file", async () => {
    const { code, text } = await run(["server", "", "--bad", "1"]);
    expect(text).toContain("Reading the options\n>>> 'bad \"1\"'\nBad directive");
    expect(code, text).toBe(1);
  });

  test("a link named redis-sentinel and --sentinel start a sentinel", async () => {
    const runs = [await run([], { argv0: "redis-sentinel" }), await run(["--sentinel"])];
    for (const { code, text } of runs) {
      expect(text).toContain("Sentinel needs config file on disk to save state.");
      expect(code, text).toBe(1);
    }
  });

  test("a word that is neither a subcommand nor a file is an unknown subcommand", async () => {
    const { code, text } = await run(["frobnicate"]);
    expect(text).toStartWith(
      "atoll: unknown subcommand 'frobnicate'. Subcommands: server, sentinel, up,",
    );
    expect(code, text).toBe(1);
    const file = await run(["missing.conf"]);
    expect(file.text).toContain(`can't open config file '${root}/missing.conf'`);
  });
});

test("'redis-server' as the first argument starts the server, as in compose files for Redis's image", async () => {
  const { code, text } = await run(["redis-server", "--version"]);
  expect(text).toStartWith("Redis server v=");
  expect(code, text).toBe(0);
});

test("a directive that needs a missing feature stops the start", async () => {
  const { code, text } = await run(["server", "--port", "0", "-"], { input: "loadmodule a.so\n" });
  expect(text).toContain("'loadmodule a.so'");
  expect(code, text).toBe(1);
});

test("SIGALRM and SIGHUP do not end a server", async () => {
  const server = await startServer();
  server.process.kill("SIGALRM");
  await server.untilLogged("Received SIGALRM");
  server.process.kill("SIGHUP");
  const client = await server.connect();
  expect(await client.call("PING")).toBe("PONG");
  client.close();
  expect(await server.stop()).toBe(0);
});

describe("bytes outside of ASCII", () => {
  // UTF-8, and Latin-1, which is not valid UTF-8. Some libraries treat 0xA0 as a space.
  test.each([
    ["UTF-8", "\u6570\u636e \u00e0"],
    ["Latin-1", "caf\u00e9 \u00a0"],
  ])("%s in paths and values comes out as it went in", async (encoding, name) => {
    const bytes = (text: string) => Buffer.from(text, encoding === "UTF-8" ? "utf8" : "latin1");
    const parent = freshDirectory();
    const port = freePort();
    const place = (file: string) => Buffer.concat([bytes(`${parent}/${name}/`), bytes(file)]);
    mkdirSync(place(""));
    writeFileSync(place(`${name}.inc`), "maxclients 77\n");
    const values: readonly (readonly [string, string])[] = [
      ["dir", `${parent}/${name}`],
      ["unixsocket", `${name}.sock`],
      ["logfile", `${name}.log`],
      ["pidfile", `${name}.pid`],
      ["dbfilename", `${name}.rdb`],
      ["cluster-config-file", `${name}.nodes`],
      ["requirepass", name],
    ];
    const lines = values.map(([directive, value]) => `${directive} "${value}"\n`).join("");
    const config = place("redis.conf");
    const include = `include "${parent}/${name}/*.inc"\n`;
    writeFileSync(config, bytes(`port ${port}\ncluster-enabled yes\n${include}${lines}`));

    for (const start of ["first", "after CONFIG REWRITE"]) {
      // Started by a shell, because the runtime passes arguments as text.
      const file = join(parent, "start.sh");
      writeFileSync(
        file,
        Buffer.concat([Buffer.from('exec "$@" \''), config, bytes(`' --masterauth '${name}'\n`)]),
      );
      const child = Bun.spawn(["sh", file, ...atollCommand()], { stdout: "pipe" });
      await until(() => existsSync(place(`${name}.log`)));
      await until(() => readFileSync(place(`${name}.log`), "latin1").includes("Ready to accept"));
      const client = await RespClient.connect({ port }, { binary: true });
      expect(await client.call("AUTH", bytes(name))).toBe("OK");
      for (const [directive, value] of [...values, ["masterauth", name] as const]) {
        const [, shown] = (await client.call("CONFIG", "GET", directive)) as Uint8Array[];
        expect([start, directive, Buffer.from(shown ?? [])]).toEqual([
          start,
          directive,
          bytes(value),
        ]);
      }
      await client.call("SAVE");
      await client.call("CONFIG", "REWRITE");
      for (const ending of ["sock", "log", "pid", "rdb", "nodes"]) {
        expect([ending, existsSync(place(`${name}.${ending}`))]).toEqual([ending, true]);
      }
      client.close();
      child.kill();
      expect(await child.exited).toBe(0);
      expect(existsSync(place(`${name}.sock`))).toBe(false);
      expect(existsSync(place(`${name}.pid`))).toBe(false);
      rmSync(place(`${name}.log`));
    }
  });
});
