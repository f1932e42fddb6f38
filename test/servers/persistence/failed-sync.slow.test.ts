/** Syncs that fail. Linux drops the pages that it could not write, so the next sync of that file proves nothing. */

import { expect, test as plainTest } from "bun:test";
import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { encodeCommand, type RespClient } from "../../support/clients/resp-client.ts";
import { missingDisks, TestDisk } from "../../support/faults/disk.ts";
import { FaultySystem, type Started } from "../../support/faults/faults.ts";
import { testWithCompiler as test } from "../../support/faults/other-kernel.ts";
import { unless } from "../../support/run/needs.ts";
import { spawnServer, startServer, until } from "../../support/servers/server.ts";
import { infoFields } from "../../support/servers/shared-server.ts";

const refusal = "MISCONF Errors writing to the AOF file: Input/output error";
const firstIncrement = "appendonly.aof.1.incr.aof";
const withLog = (policy: string): string[] => [
  "--save",
  "",
  "--appendonly",
  "yes",
  "--appendfsync",
  policy,
];
const manifest = (system: FaultySystem): string =>
  readFileSync(system.file("appendonlydir/appendonly.aof.manifest"), "latin1");
const hasOnlyFirstBase = (system: FaultySystem): boolean =>
  String(readdirSync(system.file("appendonlydir")).filter((name) => name.includes(".base."))) ===
  "appendonly.aof.1.base.rdb";
const set = (client: RespClient, key: string): Promise<string> =>
  client.call("SET", key, 1).then(String, () => "disconnected");
const field = async (client: RespClient, name: string): Promise<string | undefined> =>
  infoFields(String(await client.must("INFO", "persistence"))).get(name);

async function expectFailedStart({ directory, env }: FaultySystem, reason: string): Promise<void> {
  const server = await spawnServer({ directory, env, args: withLog("everysec") });
  try {
    await server.untilLogged(reason);
    expect(await server.process.exited).toBe(1);
  } finally {
    await server.stop();
  }
}

/** Starts a server with the key `old`, whose file is lost and cannot be replaced while syncs fail. */
async function startLost(system: FaultySystem): Promise<Started> {
  const { server, client } = await system.start(withLog("everysec"));
  system.fail("sync", "EIO");
  await client.must("SET", "old", 1);
  await server.untilLogged("Background AOF rewrite failed");
  return { server, client };
}

for (const policy of ["always", "everysec", "no"]) {
  test.concurrent(`appendfsync ${policy}: nothing is confirmed until new files are on disk`, async () => {
    await using system = new FaultySystem();
    const { server, client } = await system.start(withLog(policy));
    const writer = await server.connect();
    // The rewrites fail, too.
    system.fail("rename", "EIO", "*.base.rdb");
    system.fail("sync.once", "EIO", `*/${firstIncrement}`);
    expect(await set(writer, "old")).toBe(policy === "always" ? "disconnected" : "OK");
    // This policy syncs only before it continues in another file.
    if (policy === "no") await client.must("BGREWRITEAOF");
    await server.untilLogged(/Error syncing the AOF file: Input.output error.*rewrite failed/s);
    expect(await set(client, "refused")).toEndWith(refusal);
    expect(await client.must("GET", "old")).toBe("1");
    expect(await field(client, "aof_last_write_status")).toBe("err");
    if (policy !== "always") expect(await writer.must("WAITAOF", 1, 0, 1)).toEqual([0, 0]);

    // While a rewrite runs.
    system.repair("rename");
    await client.must("CONFIG", "SET", "rdb-key-save-delay", 200_000);
    await until(async () => {
      if ((await set(client, "new")) === "OK") return true;
      // Without this, the next attempt would be seconds away.
      await client.call("BGREWRITEAOF");
      return false;
    });
    expect(manifest(system)).not.toContain(firstIncrement);
    expect(await field(client, "aof_last_write_status")).toBe("ok");
    if (policy === "everysec") expect(await writer.must("WAITAOF", 1, 0, 0)).toEqual([1, 0]);

    expect(await server.signal("SIGTERM")).toBe(0);
    const again = await system.start(withLog(policy));
    expect(await again.client.must("MGET", "old", "refused", "new")).toEqual(["1", null, "1"]);
    expect(again.server.log).not.toContain("rewritten");
  });
}

test.concurrent("appendfsync always: no reply, even if a later command has passed the write to the file", async () => {
  await using system = new FaultySystem();
  const { server, client } = await system.start(withLog("always"));
  system.fail("sync.once", "EIO", "*.aof");
  const replies = client.pipeline([
    ["SET", "a", 1],
    ["WAIT", 0, 0],
  ]);
  expect(await replies.catch(() => "disconnected")).toBe("disconnected");
  // Nobody has to ask for the rewrite.
  await server.untilLogged("The AOF file has been rewritten");
  expect(await set(await server.connect(), "b")).toBe("OK");
});

test.concurrent("the next process does not continue a lost file", async () => {
  await using system = new FaultySystem();
  await (await startLost(system)).server.signal("SIGKILL");

  const second = await system.start(withLog("everysec"));
  expect(await set(second.client, "refused")).toEndWith(refusal);
  expect(await second.client.must("GET", "old")).toBe("1");
  await second.server.signal("SIGKILL");

  system.repair("sync");
  const { client } = await system.start(withLog("everysec"));
  expect([await set(client, "new"), await client.must("GET", "old")]).toEqual(["OK", "1"]);
  expect(readdirSync(system.file("appendonlydir")).sort()).toEqual([
    "appendonly.aof.2.base.rdb",
    "appendonly.aof.2.incr.aof",
    "appendonly.aof.manifest",
  ]);
});

test.concurrent("files that cannot be synced at the start are not continued", async () => {
  await using system = new FaultySystem();
  const first = await system.start(withLog("no"));
  await first.client.must("SET", "old", 1);
  await first.server.signal("SIGKILL");
  system.fail("sync.once", "EIO", `*/${firstIncrement}`);
  const { client } = await system.start(withLog("no"));
  expect(manifest(system)).not.toContain(firstIncrement);
  expect([await set(client, "new"), await client.must("GET", "old")]).toEqual(["OK", "1"]);
});

test.concurrent("a shutdown writes new files, and is refused while it cannot", async () => {
  await using system = new FaultySystem();
  const { server, client } = await startLost(system);
  expect(String(await client.call("SHUTDOWN"))).toContain("Errors trying to SHUTDOWN");
  system.repair("sync");
  expect(await server.signal("SIGTERM")).toBe(0);
  expect(manifest(system)).not.toContain(firstIncrement);

  // The last sync is the first that fails.
  const second = await system.start(withLog("no"));
  await second.client.must("SET", "new", 1);
  system.fail("sync.once", "EIO", "*.aof");
  expect(await second.server.signal("SIGTERM")).toBe(0);
  expect(manifest(system)).toContain("appendonly.aof.3.base.rdb");
  expect(await (await system.start(withLog("no"))).client.must("EXISTS", "old", "new")).toBe(2);
});

test.concurrent("without the append-only file, writes are accepted again", async () => {
  await using system = new FaultySystem();
  const { client } = await startLost(system);
  await client.must("CONFIG", "SET", "appendonly", "no");
  expect(await set(client, "new")).toBe("OK");
});

test.concurrent("a replica reports a write as synced only when it is in new files", async () => {
  await using above = new FaultySystem();
  await using system = new FaultySystem();
  const primary = await above.start(["--repl-diskless-sync-delay", "0"]);
  const follows = ["--replicaof", "127.0.0.1", String(primary.server.port)];
  const { server, client } = await system.start([...withLog("always"), ...follows]);
  await server.untilLogged("Background AOF rewrite terminated with success");
  await client.must("CONFIG", "SET", "replica-ignore-disk-write-errors", "yes");
  system.fail("rename", "EIO", "*.base.rdb");
  system.fail("sync.once", "EIO", "*.aof");
  await primary.client.must("SET", "a", 1);
  await server.untilLogged("Background AOF rewrite failed");
  expect(await primary.client.must("WAITAOF", 0, 1, 100)).toEqual([0, 0]);
  system.repair("rename");
  await client.must("BGREWRITEAOF");
  expect(await primary.client.must("WAITAOF", 0, 1, 0)).toEqual([0, 1]);
});

test.concurrent("a node whose file is lost does not take over slots", async () => {
  await using other = new FaultySystem();
  await using system = new FaultySystem();
  const source = await other.start([], { cluster: true });
  const { server, client } = await system.start(withLog("everysec"), { cluster: true });
  await source.client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await client.must("CLUSTER", "MEET", "127.0.0.1", source.server.port);
  await until(
    async () => String(await client.must("CLUSTER", "INFO")).includes("state:ok"),
    20_000,
  );
  const id = String(await source.client.must("CLUSTER", "MYID"));
  // The test acts as the source. The first part of the data is on disk.
  const sender = await server.connect();
  const range = ["SLOTSRANGE", hashSlot("a"), hashSlot("a")];
  await sender.must("CLUSTER", "SYNCSLOTS", "BEGIN", "SOURCE", id, "NAME", "job", ...range);
  expect(await sender.must("CLUSTER", "SYNCSLOTS", "MARK")).toBe("SAVED");
  expect(await sender.next()).toBe("ACK");
  system.fail("sync", "EIO", "*.@(aof|rdb)");
  sender.send(encodeCommand(["SET", "a", "1"]));
  await server.untilLogged("Error syncing the AOF file");
  expect(await sender.call("CLUSTER", "SYNCSLOTS", "MARK").catch(String)).not.toBe("ACK");
  expect(String(await client.must("CLUSTER", "GETSLOTMIGRATIONS"))).toContain("cannot be written");
});

test.concurrent("an RDB file that cannot be synced is deleted, and the old one stays", async () => {
  await using system = new FaultySystem();
  const { server, client } = await system.start([]);
  await client.must("SAVE");
  const before = statSync(system.file("dump.rdb")).ino;
  system.fail("sync", "EIO", "*.rdb");
  expect(await client.call("SAVE")).toBeInstanceOf(Error);
  await client.must("BGSAVE");
  await server.untilLogged("Write error saving DB on disk: Input/output error");
  expect(readdirSync(system.directory)).toEqual(["dump.rdb"]);
  expect(statSync(system.file("dump.rdb")).ino).toBe(before);
});

test.concurrent("nodes.conf is written to a new file after a failed sync in the background", async () => {
  await using system = new FaultySystem();
  const { server, client } = await system.start([], { cluster: true });
  const path = system.file("nodes.conf");
  await client.must("CLUSTER", "ADDSLOTS", 1, 3, 5);
  const { ino } = statSync(path);
  system.fail("sync.once", "EIO", "*/nodes.conf");
  await client.must("CLUSTER", "DELSLOTS", 5);
  await server.untilLogged(`Could not sync ${path}, will write it again: Input/output error`);
  await until(() => statSync(path).ino !== ino && !existsSync(`${path}.synced`));
  expect(readFileSync(path, "latin1")).toContain("connected 1 3\n");
});

test.concurrent("a base file that cannot be used does not keep its room", async () => {
  await using system = new FaultySystem();
  writeFileSync(system.file("secret"), "0123456789abcdef".repeat(4), { mode: 0o600 });
  // A node of a site syncs the new incremental file only after the base file is complete.
  const inSite = ["--cluster-bus-site", "site", "--cluster-bus-secret-file", "secret"];
  const { server, client } = await system.start([...withLog("no"), ...inSite], { cluster: true });
  await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await until(async () => (await set(client, "old")) === "OK");
  system.fail("sync", "EIO", "*.[2-9].incr.aof");
  await client.must("BGREWRITEAOF");
  await server.untilLogged("rewrite failed: the new incremental file cannot be written");
  await until(() => hasOnlyFirstBase(system));
  system.repair("sync");
  await until(async () => (await set(client, "new")) === "OK");
});

test.concurrent("a torn end is cut off although the disk has no room for its copy", async () => {
  await using system = new FaultySystem();
  const { server, client } = await system.start(withLog("everysec"));
  await client.must("SET", "key", 1);
  await server.signal("SIGKILL");
  appendFileSync(system.file(`appendonlydir/${firstIncrement}`), "*3\r\n$3\r\nSET\r\n$1");
  system.fail("sync", "EIO", "*.cut-at-*");
  await expectFailedStart(system, "Error truncating the AOF file");
  system.fail("sync", "ENOSPC", "*.cut-at-*");
  const next = await system.start(withLog("everysec"));
  expect(await next.client.must("GET", "key")).toBe("1");
  expect(String(readdirSync(system.file("appendonlydir")))).not.toContain("cut-at");
});

test.concurrent("a first start that cannot save the manifest leaves no base file", async () => {
  await using system = new FaultySystem();
  system.fail("sync", "ENOSPC", "*.manifest*");
  await expectFailedStart(system, "Can't write the AOF manifest file");
  expect(String(readdirSync(system.file("appendonlydir")))).not.toContain(".base.");
});

test.concurrent("a base file whose manifest cannot be saved does not keep its room", async () => {
  await using system = new FaultySystem();
  const { server, client } = await system.start(withLog("no"));
  await client.must("SET", "old", 1);
  await client.must("CONFIG", "SET", "appendonly", "no");
  system.fail("rename", "ENOSPC", "*.manifest");
  await client.must("BGREWRITEAOF");
  await server.untilLogged("rewrite failed: Can't write the AOF manifest file");
  expect(hasOnlyFirstBase(system)).toBe(true);
});

unless(missingDisks(), plainTest)(
  "a start notices a failed sync that a killed process has not recorded",
  async () => {
    await using stack = new AsyncDisposableStack();
    const home = mkdtempSync(join(tmpdir(), "atoll-disk-"));
    stack.defer(() => rmSync(home, { recursive: true }));
    const directory = join(home, "disk");
    const disk = stack.adopt(new TestDisk(directory, 4096, 64), (each) => each.close());
    /** Runs a server for these commands, and kills it. */
    const live = async (...commands: string[][]) => {
      const server = await startServer({ directory, args: withLog("always") });
      try {
        await server.untilLogged("Ready to accept connections");
        return { replies: await (await server.connect()).pipeline(commands), log: server.log };
      } finally {
        await server.signal("SIGKILL");
      }
    };

    await live(["SET", "large", "x".repeat(5_000_000)]);
    // The next append writes the last page again, so the gap must lie before that page.
    const intact = await live(["SET", "unsynced", "cached"], ["SET", "next", "x".repeat(10_000)]);
    expect(intact.log).not.toContain("so it is rewritten");
    disk.eraseBehindCache("unsynced");
    const damaged = await live(["SET", "later", "confirmed"]);
    expect(damaged.replies).toEqual(["OK"]);
    await disk.losePower();
    const last = await live(["MGET", "unsynced", "later"], ["STRLEN", "large"]);
    expect(last.replies).toEqual([["cached", "confirmed"], 5_000_000]);
    expect(damaged.log).toContain(`the end of ${firstIncrement} cannot be read back`);
  },
);
