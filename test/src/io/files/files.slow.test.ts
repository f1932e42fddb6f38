/** Files as operators arrange them: links, mounts, other file systems, and those that cannot be written. */

import { expect } from "bun:test";
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { encodeCommand } from "../../../support/clients/resp-client.ts";
import { FaultySystem, type Started } from "../../../support/faults/faults.ts";
import { testWithCompiler as test } from "../../../support/faults/other-kernel.ts";
import { missingRoot, unless } from "../../../support/run/needs.ts";
import { until } from "../../../support/servers/server.ts";

const manifest = "appendonlydir/appendonly.aof.manifest";
const replaced = ["redis.conf", "users.acl", "nodes.conf", "dump.rdb", manifest];
const misconf = "MISCONF Redis is configured to save RDB snapshots";
const text = (path: string): string => readFileSync(path, "latin1");

/** Starts a cluster node that uses all files in `replaced`. */
function startNode(system: FaultySystem): Promise<Started> {
  const args = ["--aclfile", "users.acl", "--appendonly", "yes"];
  return system.start(args, { cluster: true, config: text(system.file("redis.conf")) });
}

function createTexts(system: FaultySystem): void {
  writeFileSync(system.file("redis.conf"), "# mine\n");
  writeFileSync(system.file("users.acl"), "");
}

/** Changes something in each file, and returns what `state` must find after a restart. */
async function changeAll({ server, client }: Started): Promise<unknown[]> {
  await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await client.must("CLUSTER", "BUMPEPOCH");
  await until(async () => (await client.call("SET", "key", "x".repeat(10_000))) === "OK");
  await client.must("CONFIG", "SET", "maxmemory-samples", 7, "rdbcompression", "no");
  await client.must("CONFIG", "REWRITE");
  await client.must("ACL", "SETUSER", "ann");
  await client.must("ACL", "SAVE");
  await client.must("SAVE");
  await client.must("BGSAVE");
  await server.untilLogged("Background saving terminated with success");
  await client.must("BGREWRITEAOF");
  await server.untilLogged("Background AOF rewrite terminated with success");
  const id = await client.must("CLUSTER", "MYID");
  await server.signal("SIGKILL");
  return [id, 1, ["maxmemory-samples", "7"], ["ann", "default"]];
}

async function state({ client }: Started): Promise<unknown[]> {
  return [
    await client.must("CLUSTER", "MYID"),
    await client.must("DBSIZE"),
    await client.must("CONFIG", "GET", "maxmemory-samples"),
    await client.must("ACL", "USERS"),
  ];
}

test.concurrent("links are followed, also to another file system and to files that do not exist yet", async () => {
  await using system = new FaultySystem();
  const volume = join(system.root, "volume");
  mkdirSync(join(volume, "log"), { recursive: true });
  const link = (): void => {
    symlinkSync(join(volume, "log"), system.file("appendonlydir"));
    for (const name of replaced.slice(0, -1)) symlinkSync(`../volume/${name}`, system.file(name));
  };
  link();
  symlinkSync("../manifest", system.file(manifest));
  createTexts(system);
  system.fail("move", "EXDEV");
  const expected = await changeAll(await startNode(system));
  for (const name of replaced) expect(lstatSync(system.file(name)).isSymbolicLink()).toBe(true);
  expect(statSync(join(volume, "dump.rdb")).size).toBeGreaterThan(10_000);

  // Another container, and what a killed process has left.
  rmSync(system.directory, { recursive: true });
  mkdirSync(system.directory);
  link();
  writeFileSync(join(volume, "log", "temp-rewriteaof-1.1.rdb"), "");
  expect(await state(await startNode(system))).toEqual(expected);
  expect(readdirSync(join(volume, "log"))).not.toContain("temp-rewriteaof-1.1.rdb");
});

test.concurrent("a link to a file that may only be read is replaced itself", async () => {
  await using system = new FaultySystem();
  const template = join(system.root, "template.acl");
  writeFileSync(template, "user ann\n");
  symlinkSync(template, system.file("users.acl"));
  system.fail("access", "EACCES", template);
  const { client } = await system.start(["--aclfile", "users.acl"]);
  await client.must("ACL", "SAVE");
  expect(text(template)).toBe("user ann\n");
  expect(text(system.file("users.acl"))).toContain("user default");
});

test.concurrent("files that are mount points are overwritten", async () => {
  await using system = new FaultySystem();
  createTexts(system);
  expect(await (await startNode(system)).server.signal("SIGTERM")).toBe(0);
  const inodes = (): number[] => replaced.map((name) => statSync(system.file(name)).ino);
  const before = inodes();
  system.fail("rename", "EBUSY", "*@(.conf|.acl|/dump.rdb|.manifest)");
  const expected = await changeAll(await startNode(system));
  const again = await startNode(system);
  expect(await state(again)).toEqual(expected);
  expect(inodes()).toEqual(before);
  expect(readdirSync(system.directory).filter((name) => /tmp|temp|pending/.test(name))).toEqual([]);
  await again.server.signal("SIGKILL");
  const fromSnapshot = await system.start(["--appendonly", "no"]);
  expect(await fromSnapshot.client.must("STRLEN", "key")).toBe(10_000);
});

async function expectAccessKept(setAccess: (path: string) => void): Promise<void> {
  await using system = new FaultySystem();
  createTexts(system);
  expect(await (await startNode(system)).server.signal("SIGTERM")).toBe(0);
  const paths = replaced.map((name) => system.file(name));
  for (const path of paths) setAccess(path);
  const access = (): number[][] =>
    paths.map((path) => statSync(path)).map(({ mode, uid, gid }) => [mode, uid, gid]);
  const before = access();
  await changeAll(await startNode(system));
  expect(access()).toEqual(before);
}

// The usual umask would remove a bit of this.
const permissions = 0o660;

test.concurrent("a new version has the permissions of the old one", () =>
  expectAccessKept((path) => chmodSync(path, permissions)));

unless(missingRoot, test).concurrent("a new version also has the owner of the old one", () =>
  expectAccessKept((path) => {
    chmodSync(path, permissions);
    chownSync(path, 999, 998);
  }),
);

test.concurrent("a file system that cannot sync directories stores everything", async () => {
  await using system = new FaultySystem();
  createTexts(system);
  system.fail("sync", "EINVAL", "*/");
  const expected = await changeAll(await startNode(system));
  const again = await startNode(system);
  expect(await state(again)).toEqual(expected);
  // Other errors still count.
  system.fail("sync", "EIO", "*/");
  expect(String(await again.client.call("CONFIG", "REWRITE"))).toEndWith("Input/output error");
});

test.concurrent("the single append-only file of Redis 6 moves to another file system", async () => {
  await using system = new FaultySystem();
  writeFileSync(system.file("appendonly.aof"), encodeCommand(["SET", "a", "1"]));
  system.fail("move", "EXDEV");
  const { client } = await system.start(["--appendonly", "yes"]);
  expect(await client.must("GET", "a")).toBe("1");
  expect(readdirSync(system.directory)).toEqual(["appendonlydir"]);
});

test.concurrent("where the RDB file cannot be saved, writes are refused from the start, until it can", async () => {
  await using system = new FaultySystem();
  // Permissions would not stop root.
  symlinkSync("../volume/dump.rdb", system.file("dump.rdb"));
  const { server, client } = await system.start([]);
  await server.untilLogged(
    `dump.rdb cannot be saved in ${system.directory}: No such file or directory. Writes are refused`,
  );
  expect(String(await client.call("SET", "a", 1))).toContain(misconf);
  expect(await client.must("GET", "a")).toBeNull();
  mkdirSync(join(system.root, "volume"));
  await until(async () => (await client.call("SET", "a", 1)) === "OK");
  expect(readdirSync(join(system.root, "volume"))).toEqual([]);
});

test.concurrent("a cache runs in a directory that nobody can write to", async () => {
  await using system = new FaultySystem();
  const { server, client } = await system.start(["--dir", "/proc", "--save", ""]);
  await client.must("SET", "a", 1);
  expect(server.log).not.toContain("cannot be saved");
  await client.must("CONFIG", "SET", "save", "60 1");
  expect(String(await client.call("SET", "a", 1))).toContain(misconf);
  await client.must("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
  await client.must("SET", "a", 1);
});

test.concurrent("an RDB file that is mounted read-only refuses writes on a primary, and only warns on a replica", async () => {
  await using system = new FaultySystem();
  system.fail("access", "EROFS", "*/dump.rdb");
  const primary = await system.start([]);
  expect(primary.server.log).toContain("Read-only file system. Writes are refused");
  const replica = await system.start(["--replicaof", "127.0.0.1", String(primary.server.port)]);
  expect(replica.server.log).toContain("Read-only file system. All writes will be lost");
  expect(await replica.client.must("PING")).toBe("PONG");
});

test.concurrent("a log file on a full disk costs no descriptors", async () => {
  await using system = new FaultySystem();
  const args = ["--logfile", "/dev/full", "--enable-debug-command", "yes"];
  const { server, client } = await system.start(args);
  const count = (): number => readdirSync(`/proc/${server.pid}/fd`).length;
  const before = count();
  for (let line = 0; line < 100; line++) await client.must("DEBUG", "LOG", "text");
  expect(count()).toBeLessThan(before + 10);
});
