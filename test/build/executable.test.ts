/** What the build puts into the executable: its commit, the notices, and the limits for the runtime's variables. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findCommit } from "../../build/commit.ts";
import { buildExecutable } from "../../build/executable.ts";
import { BUNDLED_PACKAGES } from "../../build/notices/notices.ts";
import { root } from "../../build/tools.ts";
import { freePort } from "../support/run/ports.ts";
import { outputOf, runProgram } from "../support/run/programs.ts";
import { until } from "../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-executable-"));
let atoll: string;

beforeAll(async () => {
  atoll = await buildExecutable();
}, 300_000);

afterAll(() => rmSync(directory, { recursive: true }));

/** Runs a server while `body` runs, and returns its log. */
async function withServer(env: object, body: (port: string) => Promise<void>): Promise<string> {
  const port = String(freePort());
  const server = Bun.spawn([atoll, "server", "--port", port, "--bind", "127.0.0.1", "--save", ""], {
    cwd: directory,
    env: { ...process.env, ...env },
  });
  try {
    await until(async () => (await runProgram([atoll, "ping", "-p", port])).code === 0, 30_000);
    await body(port);
  } finally {
    server.kill();
    await server.exited;
  }
  return await server.stdout.text();
}

test("--version, INFO and the log name the commit, in the forms of Redis", async () => {
  const commit = findCommit();
  const sha = commit?.id.slice(0, 8) ?? "00000000";
  const dirty = commit?.isDirty ? 1 : 0;
  expect(await outputOf([atoll, "--version"])).toStartWith(
    `Redis server v=7.4.0 sha=${sha}:${dirty} malloc=`,
  );
  const log = await withServer({}, async (port) => {
    expect(await outputOf([atoll, "cli", "-p", port, "info", "server"])).toContain(
      `redis_git_sha1:${sha}\r\nredis_git_dirty:${dirty}\r\n`,
    );
  });
  expect(log).toContain(`commit=${sha}, modified=${dirty},`);
});

describe("atoll licenses", () => {
  test("prints every license whole, also to a slow reader", async () => {
    const text = await outputOf(["sh", "-c", '"$0" licenses | (sleep 0.3; cat)', atoll]);
    const read = (...path: string[]) => readFileSync(join(root, ...path), "utf8").trim();
    expect(text).toBe(read("build/out/notices.txt"));
    expect(text).toContain(read("LICENSE"));
    for (const name of ["assemblyscript", "hono", "wasmoon-lua5.1", "zod"]) {
      expect(text).toContain(read("node_modules", name, "LICENSE"));
    }
    for (const part of [
      "Lua.org, PUC-Rio",
      `WebKit at commit ${process.versions["webkit"]}`,
      "GNU LIBRARY GENERAL PUBLIC LICENSE",
      "GNU LESSER GENERAL PUBLIC LICENSE",
      "punycode (MIT)",
      "React Compiler",
      "encoding_rs (MIT, BSD-3-Clause)",
      `oven-sh/webkit/tree/${process.versions["webkit"]}`,
      "For three years",
    ]) {
      expect(text).toContain(part);
    }
  });

  test("names every package that is bundled", async () => {
    const entrypoints = [join(root, "src/main.ts")];
    const { metafile } = await Bun.build({ entrypoints, target: "bun", metafile: true });
    const bundled = Object.keys(metafile?.inputs ?? {}).flatMap(
      (path) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? [],
    );
    expect(bundled).toContain("zod");
    expect(bundled.filter((name) => !(name in BUNDLED_PACKAGES))).toEqual([]);
  });

  test("has help, and refuses arguments", async () => {
    expect(await outputOf([atoll, "licenses", "--help"])).toStartWith("usage: atoll licenses");
    expect(await runProgram([atoll, "licenses", "zod"])).toMatchObject({ code: 1, output: "" });
  });
});

describe("the variables of the runtime", () => {
  test("BUN_INSPECT stops the start", async () => {
    const env = { BUN_INSPECT: `ws://127.0.0.1:${freePort()}/debug` };
    const run = await runProgram([atoll, "--version"], { env });
    expect(run).toMatchObject({ code: 1, output: "" });
    expect(run.errors).toContain("BUN_INSPECT");
  });

  test("BUN_OPTIONS loads no code", async () => {
    const script = join(directory, "other.js");
    const mark = join(directory, "mark");
    writeFileSync(script, `require("fs").writeFileSync(${JSON.stringify(mark)}, "")`);
    const env = { BUN_OPTIONS: `--preload ${script}` };
    expect(await runProgram([atoll, "--version"], { env })).toMatchObject({ code: 1, output: "" });
    expect(existsSync(mark)).toBe(false);
  });

  test("BUN_OPTIONS opens no debugger", async () => {
    const port = freePort();
    await withServer({ BUN_OPTIONS: `--inspect=127.0.0.1:${port}` }, async () => {
      const connection = Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } });
      await expect(connection).rejects.toMatchObject({ code: "ECONNREFUSED" });
    });
  });

  test("BUN_BE_BUN runs no script", async () => {
    const run = await runProgram([atoll, "-e", "console.log(42)"], { env: { BUN_BE_BUN: "1" } });
    expect(run).toMatchObject({ code: 70, output: "" });
    expect(run.errors).toContain("BUN_BE_BUN");
  });
});
