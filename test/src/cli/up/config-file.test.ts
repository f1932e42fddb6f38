/** Tests what the files and the process of `atoll up` keep safe by default. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { updateAppendOnly } from "../../../../src/cli/up/config-file.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";

const TIMEOUT_MS = 120_000;
let directory: string;
let port: string;

const run = (...words: string[]) => runProgram([...atollCommand(), ...words]);
const cli = async (...words: string[]) => (await run("cli", "-p", port, ...words)).output.trim();
const oneNode = () => ["--dir", directory, "--shards", "1", "--replicas", "0", "--port", port];
const down = () => run("down", "--dir", directory);
const nodeFile = (name: string) => join(directory, port, name);
const nodePid = () => Number(readFileSync(nodeFile("atoll.pid"), "utf8"));

async function up(...words: string[]) {
  expect(await run("up", "--detach", ...oneNode(), ...words)).toMatchObject({ code: 0 });
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-up-"));
  port = String(freePorts(1));
});

afterEach(async () => {
  await down();
  rmSync(directory, { recursive: true, force: true });
});

test(
  "a new folder keeps a write without a save, and a start without the log loses none",
  async () => {
    await up();
    await cli("eval", "redis.call('set', 'price', 19.99)", "0");
    await cli("shutdown", "nosave");
    await down();
    await up();
    expect(await cli("get", "price")).toBe("19.99");
    await down();
    await up("--", "--appendonly", "no");
    await cli("set", "later", "1");
    await down();
    await up();
    expect(await cli("dbsize")).toBe("2");
  },
  TIMEOUT_MS,
);

test(
  "a folder with only an RDB file gets the append-only file, and keeps its data",
  async () => {
    await up("--", "--appendonly", "no");
    await cli("set", "old", "1");
    await down();
    const text = readFileSync(nodeFile("redis.conf"), "utf8");
    writeFileSync(nodeFile("redis.conf"), text.replace("appendonly no\n", ""));
    expect(existsSync(nodeFile("appendonlydir"))).toBe(false);
    await up();
    await cli("set", "new", "1");
    await cli("shutdown", "nosave");
    await down();
    await up();
    expect(await cli("dbsize")).toBe("2");
  },
  TIMEOUT_MS,
);

test("switching the append-only file off marks it as outdated", () => {
  mkdirSync(join(directory, "appendonlydir"));
  writeFileSync(join(directory, "redis.conf"), "appendonly yes\n");
  updateAppendOnly({ host: "127.0.0.1", port: 1, directory }, ["--appendonly", "no"]);
  expect(existsSync(join(directory, "appendonlydir.void"))).toBe(true);
});

test("the marker follows the configured name of the append-only directory", () => {
  mkdirSync(join(directory, "logs"));
  writeFileSync(join(directory, "redis.conf"), "appendonly yes\nappenddirname logs\n");
  updateAppendOnly({ host: "127.0.0.1", port: 1, directory }, ["--appendonly", "no"]);
  expect(existsSync(join(directory, "logs.void"))).toBe(true);
});

test.each([
  ["appendonly yes\ncluster-durable yes\n", ["--appendonly", "no"], true],
  ["appendonly no\n", [], false],
  ["port 1\n", ["--appendonly", "no"], false],
  ["port 1\n", [], true],
])("the file %j stays with the arguments %j, if a log exists: %p", (text, words, hasLog) => {
  mkdirSync(join(directory, "logs"));
  if (hasLog) writeFileSync(join(directory, "logs", "appendonly.aof.manifest"), "");
  writeFileSync(join(directory, "redis.conf"), text);
  updateAppendOnly({ host: "127.0.0.1", port: 1, directory }, words);
  expect(readFileSync(join(directory, "redis.conf"), "utf8")).toBe(text);
});

test(
  "the password is in no command line, and a restarted node still gets it",
  async () => {
    const command = [...atollCommand(), "up", ...oneNode(), "--", "--requirepass", "hunter2"];
    const child = Bun.spawn(command, { stdout: "ignore" });
    const isCreated = () =>
      Bun.file(join(directory, "atoll-up.json"))
        .json()
        .then(
          ({ formed }) => formed,
          () => false,
        );
    await until(isCreated, TIMEOUT_MS);
    const first = nodePid();
    for (const pid of [child.pid, first])
      expect(readFileSync(`/proc/${pid}/cmdline`, "latin1")).not.toContain("hunter2");
    process.kill(first, "SIGKILL");
    await until(async () => (await cli("ping")).startsWith("NOAUTH"), TIMEOUT_MS);
    expect(await cli("-a", "hunter2", "ping")).toBe("PONG");
  },
  TIMEOUT_MS,
);
