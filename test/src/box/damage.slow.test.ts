/** A real node of a site with damaged files. */
import { afterEach, expect, test } from "bun:test";
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { damageOf, setAside } from "../../../src/box/damage.ts";
import { damageNoteName } from "../../../src/io/files/damage-note.ts";
import { MOVING_NOTE } from "../../../src/supervisor/damaged-files.ts";
import { NodeProcess } from "../../../src/supervisor/node.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { missingMount, mountDisk, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { atollCommand, startServer, until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const INCREMENT = "appendonlydir/appendonly.aof.1.incr.aof";
const MANIFEST = "appendonlydir/appendonly.aof.manifest";
const newFolder = folders();
const secretFile = join(newFolder(), "site.key");
writeFileSync(secretFile, Bun.spawnSync([...atollCommand(), "secret"]).stdout, { mode: 0o600 });
const started = [];
afterEach(() => Promise.all(started.splice(0).map(end)));

function end(node) {
  node.terminate();
  return node.exited;
}

function start(place, ...words) {
  started.push(NodeProcess.start(place, [...atollCommand(), "server"], words));
  return started.at(-1);
}

/** Starts the node, and returns the replies. */
async function ask(place, ...commands) {
  const node = start(place);
  await node.ready(30_000);
  const client = await RespClient.connect(place);
  if (commands.some((command) => command.startsWith("SET"))) {
    await client.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await until(async () => (await client.must("CLUSTER", "INFO")).includes("state:ok"), 30_000);
  }
  const replies = await Promise.all(commands.map((each) => client.must(...each.split(" "))));
  client.close();
  await end(node);
  return replies;
}

/** Returns a stopped node. */
async function nodeWith(keyCount, directory = newFolder(), settings = 'appendonly yes\nsave ""') {
  const place = { host: "127.0.0.1", port: freePort(), directory };
  const site = `cluster-bus-site ${"f".repeat(32)}\ncluster-bus-secret-file ${secretFile}`;
  const lines = [`port ${place.port}`, "cluster-enabled yes", site, settings];
  writeFileSync(join(directory, "redis.conf"), `${lines.join("\n")}\n`);
  await ask(place, "PING", ...Array.from({ length: keyCount }, (_, at) => `SET key${at} value`));
  return place;
}

function zero({ directory }, name, from = 0, count = 512) {
  const bytes = readFileSync(join(directory, name));
  writeFileSync(join(directory, name), bytes.fill(0, from, Math.min(bytes.length, from + count)));
}

async function failedStart(place, ...words) {
  expect((await start(place, ...words).exited).how).toBe("exit code 1");
  return damageOf(place);
}

const commandOf = ({ command }) => [...atollCommand(), ...command.split(" ").slice(1)];

test("the named command repairs an append-only file, and the next start clears the note", async () => {
  const place = await nodeWith(200);
  zero(place, INCREMENT, 2048);
  const damage = await failedStart(place);
  expect(damage).toEqual({
    reason: "the append-only file is damaged",
    command: `atoll check-aof --fix ${place.directory}/${MANIFEST}`,
  });
  expect(Bun.spawnSync(commandOf(damage), { stdin: Buffer.from("y\n") }).exitCode).toBe(0);
  expect((await ask(place, "DBSIZE"))[0]).toBeWithin(50, 60);
  expect(damageOf(place)).toBeUndefined();
});

test("a node without its manifest does not start empty, and the named command restores it", async () => {
  const place = await nodeWith(3);
  await ask(place, "SAVE");
  // A copy of the folder gives the RDB file a new time, which must not make it a restore.
  utimesSync(join(place.directory, "dump.rdb"), new Date(), new Date(Date.now() + 5000));
  rmSync(join(place.directory, MANIFEST));
  const command = commandOf(await failedStart(place));
  expect(String(Bun.spawnSync(command).stdout)).toContain("Use the --fix option");
  const repair = command.toSpliced(-1, 0, "--fix");
  expect(Bun.spawnSync(repair, { stdin: Buffer.from("y\n") }).exitCode).toBe(0);
  expect(await ask(place, "DBSIZE")).toEqual([3]);
});

test("the files of an interrupted first rewrite are no damage", async () => {
  const place = await nodeWith(3, newFolder(), "save 60 1");
  mkdirSync(join(place.directory, "appendonlydir"));
  writeFileSync(join(place.directory, INCREMENT), "*1\r\n$4\r\nPING\r\n");
  appendFileSync(join(place.directory, "redis.conf"), "appendonly yes\n");
  expect(await ask(place, "DBSIZE")).toEqual([3]);
});

test("a restored RDB file wins over files without a manifest", async () => {
  const [backup, place] = await Promise.all([nodeWith(2, newFolder(), "save 60 1"), nodeWith(3)]);
  rmSync(join(place.directory, MANIFEST));
  renameSync(join(backup.directory, "dump.rdb"), join(place.directory, "dump.rdb"));
  expect(await ask(place, "DBSIZE")).toEqual([2]);
});

test("a node whose folder of append-only files is deleted writes it again", async () => {
  const place = await nodeWith(3);
  const folder = join(place.directory, "appendonlydir");
  const node = start(place);
  await node.ready(30_000);
  rmSync(folder, { recursive: true });
  await until(() => node.logFrom(0).includes("rewrite terminated with success"), 30_000);
  // This time the stop comes before the next check.
  rmSync(folder, { recursive: true });
  await end(node);
  expect(await ask(place, "DBSIZE")).toEqual([3]);
});

test("the named command serves the data beside a damaged nodes.conf", async () => {
  const place = await nodeWith(3);
  zero(place, "nodes.conf", 10, 20);
  const damage = await failedStart(place);
  expect(damage.reason).toBe("nodes.conf is damaged");
  const port = freePort();
  const server = await startServer({ port, command: [...commandOf(damage), "--port", `${port}`] });
  const count = await (await server.connect()).must("DBSIZE").finally(() => server.stop());
  expect(count).toBe(3);
});

test.each([
  ["appendonlydir/appendonly.aof.1.base.rdb", "appendonly yes", `check-aof DIR/${MANIFEST}`],
  [MANIFEST, "appendonly yes", `check-aof DIR/${MANIFEST}`],
  ["dump.rdb", "save 60 1", "check-rdb DIR/dump.rdb"],
])("the named command inspects %s", async (name, settings, command) => {
  const place = await nodeWith(0, newFolder(), settings);
  zero(place, name, 20);
  const damage = await failedStart(place);
  expect(damage.command).toBe(`atoll ${command.replace("DIR", place.directory)}`);
  expect(Bun.spawnSync(commandOf(damage)).exitCode).toBe(1);
});

test("a file that the disk cannot read is damaged, and no bug", async () => {
  const place = await nodeWith(0, newFolder(), 'save ""');
  // Its first page is not mapped, so reading fails with EIO.
  symlinkSync("/proc/self/mem", join(place.directory, "dump.rdb"));
  expect((await failedStart(place)).reason).toBe("dump.rdb is damaged");
  expect(started.at(-1).logFrom(0)).toEndWith("RDB file: Input/output error. Exiting.\n");
});

test("other failures, and nodes outside a site, leave no note", async () => {
  const place = await nodeWith(0);
  mkdirSync(join(place.directory, "dump.rdb"));
  expect(await failedStart(place, "--appendonly", "no")).toBeUndefined();
  expect(() => setAside(place)).toThrow("the node is starting again");
  rmSync(join(place.directory, INCREMENT));
  expect(await failedStart(place, "--cluster-bus-site", "")).toBeUndefined();
  expect(await failedStart(place)).toBeDefined();
});

test("files are set aside in place of earlier ones, and the node starts as a new one", async () => {
  const place = await nodeWith(0);
  const { directory } = place;
  const [id] = await ask(place, "CLUSTER MYID");
  mkdirSync(join(directory, "damaged", "earlier"), { recursive: true });
  for (const name of ["nodes.conf.tmp", "users.acl"]) writeFileSync(join(directory, name), "");
  zero(place, MANIFEST);
  await failedStart(place);
  expect(setAside(place)).toContain(`is damaged. Its files are now in ${directory}/damaged.`);
  expect([directory, join(directory, "damaged")].map((path) => readdirSync(path).sort())).toEqual([
    ["atoll.log", "damaged", "redis.conf", "users.acl"],
    ["appendonlydir", "nodes.conf", "nodes.conf.tmp"],
  ]);
  expect(await ask(place, "CLUSTER MYID")).not.toEqual([id]);
});

test("a start completes a move that a power cut has interrupted", async () => {
  const place = await nodeWith(3);
  const path = (name) => join(place.directory, name);
  zero(place, "nodes.conf", 10, 20);
  await failedStart(place);
  renameSync(path(damageNoteName), path(MOVING_NOTE));
  mkdirSync(path("damaged"));
  renameSync(path("nodes.conf"), path("damaged/nodes.conf"));
  expect(damageOf(place)).toBeDefined();
  expect(await ask(place, "DBSIZE")).toEqual([0]);
  expect(readdirSync(path("damaged")).sort()).toEqual(["appendonlydir", "nodes.conf"]);
});

unless(missingMount, test)("files are deleted if the disk has no room for two copies", async () => {
  const directory = mountDisk(24 * 2 ** 20);
  try {
    const place = await nodeWith(0, directory);
    writeFileSync(join(directory, INCREMENT), Buffer.alloc(10 * 2 ** 20, "x"));
    await failedStart(place);
    expect(() => setAside(place, false)).toThrow("no other copy is known to be good");
    expect(setAside(place, true)).toContain("Its files were deleted");
    expect(readdirSync(directory).sort()).toEqual(["atoll.log", "redis.conf"]);
  } finally {
    unmount(directory);
  }
});
