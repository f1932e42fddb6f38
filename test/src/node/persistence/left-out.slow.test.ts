/**
 * RDB files with data that Atoll does not support must not load, because the next file would lack that data.
 */
import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runRedisCli } from "../../../support/clients/clients.ts";
import { signed } from "../../../support/engine/payload.ts";
import { describeWithTools } from "../../../support/servers/oracle.ts";
import {
  type ServerOptions,
  spawnServer,
  startServer,
  until,
} from "../../../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-foreign-"));
const path = join(directory, "dump.rdb");
const running: { stop(): Promise<unknown> }[] = [];

afterEach(async () => {
  for (const server of running.splice(0)) await server.stop();
  rmSync(path, { force: true });
});

const showKeys = ["--hide-user-data-from-log", "no"];

async function start(options: ServerOptions) {
  const server = await startServer(options);
  running.push(server);
  return { server, client: await server.connect() };
}

/** Returns an RDB file with key `a`, value `b`, and then this record. */
function image(record: string): Buffer {
  const text = `REDIS0010\xfe\x00\x00\x01a\x01b${record}\xff\0\0\0\0\0\0\0\0`;
  return Buffer.from(text, "latin1");
}

/** The 64-bit identity of the module type `ReJSON-RL`, version 3, encoded as a length. */
const json = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03";
const series = "\x81\x4d\x20\xc1\xf9\x36\x0f\x10\x00";

const refused: readonly [name: string, record: string, lines: readonly string[]][] = [
  [
    "a module's value",
    `\x07\x05doc:1${series}\x02\x01\x00`,
    ["no matching module type 'TSDB-TYPE'", '(key "doc:1", type 7, at byte 16)'],
  ],
  [
    "an invalid document",
    `\x07\x05doc:1${json}\x05\x01{\x00`,
    ['A JSON document in format 3 cannot be read (key "doc:1", type 7, at byte 16)'],
  ],
  [
    "what a module keeps beside its values",
    `\xf7${json}\x02\x01\x02\x01\x00`,
    ["AUX module data I can't load: no matching module 'ReJSON-RL'", "(at byte 28)"],
  ],
  [
    "a type of a newer version",
    "\x1f\x03new\x01v",
    ['Unknown RDB encoding type (key "new", type 31, at byte 16)'],
  ],
  ["a database that there is not", "\xfe\x10\x00\x01c\x01d", ["in database 16"]],
];

for (const [name, record, lines] of refused) {
  test(`a file with ${name} ends the start and is not changed`, async () => {
    const bytes = image(record);
    writeFileSync(path, bytes);
    const server = await spawnServer({ directory, args: showKeys });
    running.push(server);
    expect(await server.process.exited).toBe(1);
    for (const line of lines) await server.untilLogged(line);
    expect(readFileSync(path).equals(bytes)).toBe(true);
  });
}

test("rdb-load-unknown skip loads the rest of the file and logs what it has left out", async () => {
  writeFileSync(path, image(`\x07\x05doc:1${json}\x02\x01\x00\x00\x01c\x01d`));
  const { server, client } = await start({
    directory,
    args: ["--rdb-load-unknown", "skip", ...showKeys],
  });
  expect(await client.call("MGET", "a", "c", "doc:1")).toEqual(["b", "d", null]);
  await server.untilLogged('Left out 1 keys whose types are not available: "doc:1" (type 7)');
});

test("keys without elements are left out with a line in the log", async () => {
  writeFileSync(path, image("\x02\x04none\x00"));
  const { server, client } = await start({ directory, args: showKeys });
  expect(await client.call("DBSIZE")).toBe(1);
  await server.untilLogged("rdbLoadObject skipping empty key: none");
  await server.untilLogged("keys loaded: 1, keys expired: 0, empty keys skipped: 1.");
});

test("RESTORE refuses a module's value", async () => {
  const { client } = await start({});
  const payload = signed(`\x07${json}\x02\x01\x00`);
  expect(String(await client.call("RESTORE", "k", 0, payload))).toContain("Bad data format");
  expect(await client.call("EXISTS", "k")).toBe(0);
});

const library = "#!lua name=greet\nredis.register_function('hello', function() return 'hi' end)";
const libraryRecord = `\xf5${String.fromCharCode(0x40, library.length)}${library}`;

test("the log says why RESTORE has refused a value", async () => {
  const { server, client } = await start({ args: ["--loglevel", "verbose", ...showKeys] });
  const ziplist = signed("\x0d\x04\xff\xff\xff\xff");
  expect(String(await client.call("RESTORE", "k", 0, ziplist))).toContain("Bad data format");
  await server.untilLogged('RESTORE of key "k": Hash ziplist integrity check failed');
});

test("function libraries are saved again and sent to replicas", async () => {
  const text = `REDIS0010${libraryRecord}\xfe\x00\x00\x01a\x01b\xff\0\0\0\0\0\0\0\0`;
  writeFileSync(path, Buffer.from(text, "latin1"));
  const { server, client } = await start({
    directory,
    args: ["--repl-diskless-sync-delay", "0"],
  });
  expect(await client.must("FCALL", "hello", 0)).toBe("hi");
  await client.must("FLUSHALL");
  await client.must("SET", "a", "c");
  await client.must("SAVE");
  expect(readFileSync(path).includes(libraryRecord, "latin1")).toBe(true);
  const replica = await start({ args: ["--replicaof", "127.0.0.1", String(server.port)] });
  await until(async () => (await replica.client.call("GET", "a")) === "c");
  await replica.client.must("SAVE");
  const copy = readFileSync(join(replica.server.directory, "dump.rdb"));
  expect(copy.includes(libraryRecord, "latin1")).toBe(true);
});

describeWithTools(["redis-server"], "functions of a redis-server", () => {
  test("survive a load and save by Atoll", async () => {
    const before = await start({ real: true, directory });
    await before.client.must("FUNCTION", "LOAD", library);
    await before.client.must("SAVE");
    await before.server.stop();
    const between = await start({ directory });
    await between.client.must("SAVE");
    await between.server.stop();
    const after = await start({ real: true, directory });
    expect(await after.client.must("FCALL", "hello", 0)).toBe("hi");
  });
});

describeWithTools(["redis-cli"], "redis-cli --functions-rdb", () => {
  test("gets the functions and no data", async () => {
    writeFileSync(path, Buffer.from(`REDIS0010${libraryRecord}\xff\0\0\0\0\0\0\0\0`, "latin1"));
    const { server, client } = await start({ directory });
    await client.must("SET", "secret", "1");
    await client.must("CONFIG", "SET", "repl-diskless-sync-delay", 0);
    const copy = join(directory, "functions.rdb");
    const words = ["-p", String(server.port), "--functions-rdb", copy];
    expect(await runRedisCli(words)).toMatchObject({ code: 0 });
    const text = readFileSync(copy, "latin1");
    expect(text).toContain(libraryRecord);
    expect(text).not.toContain("secret");
  });
});
