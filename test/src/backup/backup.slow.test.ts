/** `atoll backup` and `atoll restore` with folders. */

import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { newSecretText } from "../../../src/secret/secret.ts";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { missingMount, mountDisk, unmount } from "../../support/faults/small-disk.ts";
import { isSoak } from "../../support/run/effort.ts";
import { unless } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { laterServers, testWithLater } from "../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig, FAR_MS, LIBRARY, noise } from "../../support/tools/backups.ts";

async function clusterOf(rig: BackupRig, shards: number) {
  const args = ["--cluster-databases", "4", "--repl-diskless-sync-delay", "0"];
  const cluster = rig.adopt(
    await TestCluster.start({ kinds: Array(shards).fill("atoll"), args }),
    (each) => each.stop(),
  );
  await cluster.form(shards);
  return cluster;
}

for (const real of laterServers) {
  testWithLater([real], `the data of ${real} passes through a cluster, and returns`, async () => {
    await using rig = new BackupRig();
    const { address, ask, client } = await rig.server({ real });
    const lines = `DEBUG POPULATE 3000;SELECT 3;RPUSH l a b;ZADD z 1.5 a;XADD x 1-1 f v;SADD s 1 2;HSET o e 1 d 2 c 3 b 4 a 5;HSET h f v g w;HPEXPIREAT h ${FAR_MS} FIELDS 1 f;PEXPIREAT l ${FAR_MS}`;
    for (const line of lines.split(";")) await ask(line);
    await client.must("SET", noise(9, 1), noise(5_000_000, 2));
    await client.must("FUNCTION", "LOAD", LIBRARY);
    const poll = () =>
      Promise.all(
        [
          "DEBUG DIGEST",
          "PEXPIRETIME l",
          "HPEXPIRETIME h FIELDS 2 f g",
          "FCALL one 0",
          "HKEYS o",
        ].map(ask),
      );
    const before = await poll();
    const node = (await clusterOf(rig, 2)).member(1).address;
    await rig.must(`backup ${address} first`);
    expect(await rig.must(`backup ${address} first --if-older 1`)).toContain("Nothing has changed");
    await rig.must(`restore ${node} first`);
    await rig.must(`backup ${node} second`);
    await rig.must("backup --unpack second files");
    for (const source of real === "redis8" || isSoak ? ["second", "files"] : ["second"]) {
      for (const line of ["FLUSHALL", "FUNCTION FLUSH", "SET surplus 1"]) await ask(line);
      expect(await rig.must(`restore ${address} ${source} --yes`)).toContain("3007 keys restored");
      expect(await poll()).toEqual(before);
    }
  });
}

test("a replica is a source, and its primary takes a dump.rdb", async () => {
  await using rig = new BackupRig();
  const primary = await rig.server();
  const replica = await rig.server({
    args: ["--replicaof", "127.0.0.1", `${primary.server.port}`],
  });
  await primary.ask("SET key saved");
  await until(async () => (await replica.client.call("GET", "key")) === "saved", 20_000);
  await rig.must(`backup ${replica.address} target`);
  for (const line of ["SET key dumped", "SAVE", "SET key later"]) await primary.ask(line);
  expect(await rig.run(`restore ${replica.address} target --yes`)).toMatch(/^1 .*is a replica/s);
  expect(await rig.run(`restore ${primary.address} target`)).toMatch(/^1 .*not confirmed/s);
  expect(await primary.ask("GET key")).toBe("later");
  await rig.must(`restore ${primary.address} ${join(primary.server.directory, "dump.rdb")} --yes`);
  expect(await replica.ask("GET key")).toBe("dumped");
  await rig.run(`restore ${primary.address} target`, {}, "yes\n");
  expect(await replica.ask("GET key")).toBe("saved");
});

test("only this source's old backups go, and none from before a FLUSHALL", async () => {
  await using rig = new BackupRig();
  const { address, ask } = await rig.server();
  await ask("DEBUG POPULATE 100");
  await rig.must(`backup ${address} target --name a2`);
  await Bun.write(rig.path("target/a/notes.txt"), "mine");
  const save = async () => {
    for (let run = 0; run < 3; run++) await rig.must(`backup ${address} target --name a --keep 2`);
    return rig.numbers("target");
  };
  expect(await save()).toEqual([2, 3, 1]);
  await ask("FLUSHALL");
  expect(await save()).toEqual([2, 3, 5, 6, 1]);
  expect(rig.files("target/a/**")).toHaveLength(9);
  expect(await rig.run(`restore ${address} target`)).toMatch(
    /^1 .*2 sources. Choose one with --name/s,
  );
  expect(await rig.run(`restore ${address} target --name a`)).toMatch(
    /^1 .*no keys, but backup 3 does/s,
  );
  expect(await rig.must(`restore ${address} target --name a --number 3`)).toContain(
    "100 keys restored",
  );
});

test("--if-older creates no folder, and sees each kind of change", async () => {
  await using rig = new BackupRig();
  const { address, client } = await rig.server();
  const line = `backup ${address} target --if-older 1h`;
  expect(await rig.run(line)).toMatch(/^1 .*target: No such file or directory/s);
  for (const words of [
    ["SET", "a", 1],
    ["SET", "a", 2],
    ["EXPIRE", "a", 900],
    ["FUNCTION", "LOAD", LIBRARY],
    ["SWAPDB", 0, 1],
    ["FLUSHALL"],
  ]) {
    await rig.must(`backup ${address} target`);
    expect(await rig.must(line)).toContain("Nothing has changed");
    await client.must(...words);
    expect(await rig.must(line), `${words}`).toContain("is recent enough");
  }
});

test("a changed byte, a lost piece and a wrong key are found before anything is deleted", async () => {
  await using rig = new BackupRig();
  const { address, ask, client } = await rig.server();
  const old = newSecretText();
  const next = newSecretText();
  for (const [name, text] of Object.entries({ old, next, both: `${old}\n${next}` }))
    writeFileSync(rig.path(name), text);
  await client.must("SET", "key", noise(5_000_000, 1));
  await rig.must(`backup ${address} target --key-file old`);
  await ask("SET key later");
  const expectRefused = async (options: string, cause: string) =>
    expect(await rig.run(`restore ${address} target ${options}`)).toMatch(
      new RegExp(`^1 .*${cause}.*Nothing was changed`, "s"),
    );
  await expectRefused("--yes", "needs --key-file");
  await expectRefused("--yes --key-file next", "a different key");
  expect(rig.files("target/**")).toHaveLength(3);
  for (const path of rig.files("target/**")) {
    const bytes = readFileSync(path);
    expect(bytes.includes(noise(40, 1))).toBe(false);
    writeFileSync(path, bytes.with(70, bytes[70] ^ 1));
    await expectRefused("--yes --key-file old", "damaged");
    rmSync(path);
    await expectRefused("--yes --key-file old", "(missing or damaged pieces|has no backup)");
    writeFileSync(path, bytes);
  }
  expect(await ask("GET key")).toBe("later");
  await rig.must(`restore ${address} target --yes --key-file both`);
  expect(await ask("STRLEN key")).toBe(5_000_000);
});

test("a restore that one primary would refuse changes none", async () => {
  await using rig = new BackupRig();
  const { address, ask, client } = await rig.server();
  await ask("DEBUG POPULATE 2500 {a} 8000");
  await client.must("SET", "{a}large", noise(2_000_000, 1));
  await client.must("FUNCTION", "LOAD", LIBRARY);
  await rig.must(`backup ${address} target`);
  const [first, last] = (await clusterOf(rig, 2)).members;
  await first.must("SET", "b", "kept");
  const restore = () => rig.run(`restore ${first.address} target --yes`);
  for (const [command, bad, good, cause] of [
    ["CONFIG SET maxmemory", "18mb", "32mb", `does not fit: ${last.address}`],
    ["CONFIG SET proto-max-bulk-len", "1mb", "8mb", 'key "{a}large" is 1.9 MiB'],
    ["ACL SETUSER default", "-flushall", "+@all", "refuses FLUSHALL"],
    ["ACL SETUSER default", "-function|load", "+@all", "refuses FUNCTION"],
  ]) {
    await last.must(...command.split(" "), bad);
    expect(await restore()).toContain(cause);
    expect(await first.must("GET", "b")).toBe("kept");
    await last.must(...command.split(" "), good);
  }
  expect(await restore()).toContain("2501 keys restored");
  await ask("MOVE {a}large 9");
  await rig.must(`backup ${address} target`);
  expect(await restore()).toMatch(
    /database 9, "cluster-databases" is too low.*Nothing was changed/,
  );
});

describeWithRedis("Redis 7.0", () => {
  test("keeps its data if the backup would fit only into Atoll", async () => {
    await using rig = new BackupRig();
    const source = await rig.server();
    const old = await rig.server({ real: true, args: ["--maxmemory", "6mb"] });
    await source.client.must(
      "EVAL",
      "for i = 1, 100000 do redis.call('zadd', i % 50, i, i) end",
      0,
    );
    await rig.must(`backup ${source.address} target`);
    expect(await rig.run(`restore ${old.address} target --yes`)).toMatch(
      /may not fit.*Nothing was changed/,
    );
    await old.ask("CONFIG SET maxmemory-policy allkeys-lru");
    expect(await rig.run(`restore ${old.address} target --yes --force`)).toMatch(
      /^1 .*has evicted/s,
    );
  });

  test("keeps its data if it cannot read a value of the backup", async () => {
    await using rig = new BackupRig();
    const source = await rig.server();
    const old = await rig.server({ real: true });
    await source.ask("HSETEX h EX 900 FIELDS 1 f v");
    await old.ask("SET key kept");
    await rig.must(`backup ${source.address} target`);
    expect(await rig.run(`restore ${old.address} target --yes`)).toContain(
      'values such as that of "h"',
    );
    expect(await old.ask("KEYS *")).toEqual(["key"]);
  });
});

test("there is no backup while slots move, or a primary is silent", async () => {
  await using rig = new BackupRig();
  const [first, last] = (await clusterOf(rig, 2)).members;
  const line = `backup ${first.address} target --timeout 1`;
  await first.must("CLUSTER", "SETSLOT", 0, "MIGRATING", last.id);
  expect(await rig.run(line)).toMatch(/^1 .*is migrating slots/s);
  await first.must("CLUSTER", "SETSLOT", 0, "STABLE");
  await last.must("CONFIG", "SET", "repl-diskless-sync-delay", 600);
  const running = rig.run(line);
  await until(async () => (await last.fields("replication")).has("slave0"), 30_000);
  // The import raises the epoch. Otherwise a ping of the old owner could take the slot back.
  await first.must("CLUSTER", "SETSLOT", 16_383, "IMPORTING", last.id);
  for (const node of [first, last]) await node.must("CLUSTER", "SETSLOT", 16_383, "NODE", first.id);
  await last.must("CONFIG", "SET", "repl-diskless-sync-delay", 0);
  expect(await running).toMatch(/^1 .*moved to another primary during the backup/s);
  last.running.process.kill("SIGSTOP");
  expect(await rig.run(line)).toMatch(/^1 .*8191 slots have no primary that answers/s);
  await last.kill();
  expect(rig.files("**/{manifest,1.000000}")).toEqual([]);
});

unless(missingMount, test)(
  "a full disk keeps the old backups, and the upload continues",
  async () => {
    await using rig = new BackupRig();
    const disk = rig.adopt(mountDisk(12_000_000)!, unmount);
    const { address, client } = await rig.server();
    const line = `backup ${address} ${disk} --keep 1`;
    await rig.must(line);
    await client.must("SET", "key", noise(9_000_000, 1));
    expect(await rig.run(`backup ${address} target --work-dir ${disk}/work`)).toContain(
      "less than 64 MB left",
    );
    writeFileSync(join(disk, "ballast"), noise(6_000_000, 2));
    expect(await rig.run(line)).toMatch(/^1 .*No space left on device/s);
    expect(await rig.numbers(disk)).toEqual([1]);
    rmSync(join(disk, "ballast"));
    expect(await rig.must(line)).toContain("Uploading (pieces: 2)");
    expect(await rig.numbers(disk)).toEqual([2]);
  },
);

unless(missingMount, test)("a target needs room for only one more, also after cuts", async () => {
  await using rig = new BackupRig();
  const disk = rig.adopt(mountDisk(19_000_000)!, unmount);
  const { address, client } = await rig.server();
  const line = `backup ${address} ${disk} --keep 1`;
  await client.must("SET", "key", noise(9_000_000, 1));
  await rig.must(line);
  for (const next of [line, `${line} --work-dir of-another-box`]) {
    writeFileSync(join(disk, "ballast"), noise(4_000_000, 2));
    expect(await rig.run(line)).toContain("No space left");
    rmSync(join(disk, "ballast"));
    await client.must("INCR", "changes");
    await rig.must(next);
  }
  expect(await rig.numbers(disk)).toEqual([4]);
  await client.must("SET", "spike", noise(9_000_000, 3));
  expect(await rig.run(line)).toContain("No space left");
  await client.must("DEL", "spike");
  await rig.run(line);
  expect(await rig.must(line)).toContain("Backup 5");
});

test("backups that are not readable, or have another key, stay and stop nothing", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server();
  writeFileSync(rig.path("key"), newSecretText());
  await rig.must(`backup ${address} target --name a --key-file key`);
  mkdirSync(rig.path(`target/a/00000002-${"0".repeat(32)}/manifest`), { recursive: true });
  const withoutKey = `backup ${address} target --name a --keep 1`;
  expect(await rig.run(withoutKey)).toMatch(/^1 .*--allow-unencrypted/s);
  expect(await rig.must(`${withoutKey} --allow-unencrypted`)).toMatch(
    /Backup 3.*encryption key is different: 1.*not readable: 2/s,
  );
  expect(await rig.run("backup --list target")).toMatch(/^1 .*yes.*no.*is not readable/s);
});

test("large collections count for the memory, and no backup is made of a restore that has failed", async () => {
  await using rig = new BackupRig();
  const { address, ask, client } = await rig.server();
  await client.must(
    "EVAL",
    "for i = 1, 300 do for j = 1, 1000 do redis.call('hset', i, j, j) end end",
    0,
  );
  await ask("SET far 1 PXAT 9223372036854775807");
  const digest = await ask("DEBUG DIGEST");
  const used = Number(/used_memory:(\d+)/.exec(String(await ask("INFO memory")))![1]);
  await rig.must(`backup ${address} target --name a`);
  const restore = async (share: number, options: string) => {
    await ask(`CONFIG SET maxmemory ${Math.floor(share * used)}`);
    return rig.run(`restore ${address} target ${options}`);
  };
  expect(await restore(0.7, "--yes")).toMatch(/^1 .*does not fit.*Nothing was changed/s);
  // The checks do not try the right to each small key.
  await ask("ACL SETUSER default resetkeys ~atoll-* ~1*");
  expect(await restore(1.2, "--yes")).toMatch(
    /^1 .*NOPERM.*not complete.* with --name a --number 1/s,
  );
  await ask("ACL SETUSER default allkeys");
  expect(await rig.run(`backup ${address} target`)).toContain(
    "A restore is in progress or has failed",
  );
  expect(await ask("INFO persistence")).toContain("restore_is_unfinished:1");
  await ask("CONFIG SET maxmemory-policy allkeys-lru");
  expect(await restore(0.7, "--yes --force")).toMatch(/^1 .*does not fit.*Nothing was changed/s);
  await ask("CONFIG SET maxmemory-policy noeviction");
  expect(await restore(1.2, "--yes")).toContain("301 keys restored");
  expect(await ask("INFO persistence")).not.toContain("restore_is_unfinished");
  expect(await ask("DEBUG DIGEST")).toBe(digest);
  expect(await client.rawCall("PEXPIRETIME", "far")).toBe(":9223372036854775807\r\n");
});

test("there is no backup of a replica without its primary", async () => {
  await using rig = new BackupRig();
  const { address } = await rig.server({ args: ["--replicaof", "127.0.0.1", `${freePort()}`] });
  expect(await rig.run(`backup ${address} target`)).toContain("has lost its primary");
});

test.each([
  ["backup 127.0.0.1:1", "Expected atoll backup HOST:PORT TARGET"],
  ["backup 127.0.0.1:1 target --keep 0", "--keep needs a whole number"],
  ["backup 127.0.0.1:1 s3://id:hidden@bucket", "must be a folder or s3://bucket/name"],
  ["backup --list s3://bucket", "S3 needs AWS_ACCESS_KEY_ID"],
  ["backup --list target --name ../other", "--name needs letters"],
  ["backup --list target --keep 1", "--keep cannot be used with"],
  ["restore redis://:hidden@host:1 target", "must be the server's HOST:PORT"],
])("atoll %s is refused", async (line, cause) => {
  await using rig = new BackupRig();
  const text = await rig.run(line);
  expect([text[0], text, text.includes("hidden")]).toEqual([
    "1",
    expect.stringContaining(cause),
    false,
  ]);
});

test("functions that clash in one server stop a restore before it deletes", async () => {
  await using rig = new BackupRig();
  const [first, last] = (await clusterOf(rig, 2)).members;
  await first.must("FUNCTION", "LOAD", LIBRARY);
  await last.must("FUNCTION", "LOAD", LIBRARY.replace("lib", "other"));
  await first.must("SET", "b", "saved");
  await rig.must(`backup ${first.address} target`);
  const { address, ask } = await rig.server();
  await ask("SET b kept");
  expect(await rig.run(`restore ${address} target --yes`)).toMatch(
    /^1 .*Function one already exists.*Nothing was changed/s,
  );
  expect([await ask("GET b"), await ask("FUNCTION LIST")]).toEqual(["kept", []]);
  expect(await rig.run(`restore ${address} target --yes --force`)).toContain("not complete");
  expect(await ask("GET b")).toBe("saved");
});

test("cluster backup reads its files back", async () => {
  await using rig = new BackupRig();
  const [node] = (await clusterOf(rig, 1)).members;
  const damaging = createServer((near) => {
    const far = connect(node.port, "127.0.0.1");
    for (const socket of [near, far]) socket.on("error", () => undefined);
    near.pipe(far);
    far.on("data", (bytes) =>
      near.write(bytes.toString("latin1").replace("right", "wrong"), "latin1"),
    );
  });
  const port = freePort();
  rig.adopt(damaging.listen(port, "127.0.0.1"), (each) => void each.close());
  await node.must("SET", "key", "right");
  expect(await rig.run(`cluster backup 127.0.0.1:${port} .`)).toMatch(
    /^1 .*\[ERR\].*(checksum|CRC)/is,
  );
  expect(rig.files("nodes.json")).toEqual([]);
});

test("a function may have moved to another library since the backup", async () => {
  await using rig = new BackupRig();
  const { address, client } = await rig.server();
  await client.must("FUNCTION", "LOAD", LIBRARY);
  const before = await client.must("FUNCTION", "LIST");
  await rig.must(`backup ${address} target`);
  await client.must("FUNCTION", "FLUSH");
  await client.must("FUNCTION", "LOAD", LIBRARY.replace("lib", "other"));
  await rig.must(`restore ${address} target --yes`);
  expect(await client.must("FUNCTION", "LIST")).toEqual(before);
});

test("cluster restore needs no DEL, and bad functions cost other shards nothing", async () => {
  await using rig = new BackupRig();
  const three = (await clusterOf(rig, 3)).members;
  for (const [index, node] of three.entries()) {
    await node.must("FUNCTION", "LOAD", index === 0 ? LIBRARY.replace("lib", "other") : LIBRARY);
    await node.must("ACL", "SETUSER", "default", "-del");
  }
  await rig.must(`cluster backup ${three[0].address} .`);
  await rig.must(`cluster restore ${three[0].address} . --yes`);
  for (const node of three) expect(await node.must("DBSIZE")).toBe(0);
  const [first, last] = (await clusterOf(rig, 2)).members;
  expect(await rig.run(`cluster restore ${first.address} . --yes`)).toMatch(/^1 .*already exists/s);
  expect(await last.must("FUNCTION", "LIST")).toHaveLength(1);
});
