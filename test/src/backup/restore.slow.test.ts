/** What `atoll restore` leaves behind: after a power cut, on a full server, and with --keys. */
import { expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { infoNumber } from "../../../src/resp/info-fields.ts";
import { UNFINISHED_KEY } from "../../../src/resp/site-instructions.ts";
import { TestDisk } from "../../support/faults/disk.ts";
import { orSoak } from "../../support/run/effort.ts";
import { testSeed } from "../../support/run/seed.ts";
import { randomMoment } from "../../support/run/time.ts";
import { describeWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { testWithWeather } from "../../support/site/weather.ts";
import { BackupRig, LIBRARY } from "../../support/tools/backups.ts";

for (const [mode, args] of [
  ["save points", ["--save", "3600 1"]],
  ["an append-only file", ["--appendonly", "yes"]],
  ["a file that it never syncs", ["--appendonly", "yes", "--appendfsync", "no"]],
]) {
  testWithWeather(
    `after a power cut, a server with ${mode} has the old data, the new, or the mark`,
    async () => {
      await using rig = new BackupRig();
      const directory = rig.path("disk");
      const disk = rig.adopt(new TestDisk(directory), (each) => each.close());
      const random = new Prng(testSeed);
      let node = await rig.server({ directory, args });
      const digest = () => node.ask("DEBUG DIGEST");
      const losePower = async () => {
        await node.server.signal("SIGKILL");
        await disk.losePower();
        node = await rig.server({ directory, args });
      };
      // A restore sends 2000 keys in each batch.
      await node.ask(`DEBUG POPULATE ${orSoak(4500, 20_000)} new 100`);
      const restored = await digest();
      await rig.must(`backup ${node.address} target`);
      let lastedMs = 0;
      // The first restore runs to its end.
      for (let cut = 0; cut <= orSoak(1, 50); cut++) {
        for (const line of [
          "FLUSHALL",
          "SELECT 2",
          "SET old 1",
          "SELECT 0",
          "SET old 2",
          "SHUTDOWN",
        ])
          await node.ask(line).catch(() => undefined);
        await node.server.process.exited;
        await losePower();
        const old = await digest();
        const child = rig.spawn(`restore ${node.address} target --yes`);
        await until(async () => (await node.client.call("GET", "old")) === null, 60_000);
        const beganMs = performance.now();
        await (cut === 0 ? child.exited : randomMoment(random, lastedMs));
        lastedMs ||= performance.now() - beganMs;
        const isDone = child.exitCode === 0;
        expect(isDone || cut > 0).toBe(true);
        child.kill("SIGKILL");
        await losePower();
        const state = (await node.ask(`EXISTS ${UNFINISHED_KEY}`)) ? "mark" : await digest();
        expect(isDone ? [restored] : [old, restored, "mark"]).toContain(state);
      }
    },
    orSoak(180_000, 1_800_000),
  );
}

describeWithRedis("Redis 7.0, which has no WAITAOF,", () => {
  test("has the data in its files at the end, or the user is warned", async () => {
    await using rig = new BackupRig();
    const { address, ask } = await rig.server({ real: true, args: ["--appendonly", "yes"] });
    await ask("SET key saved");
    await rig.must(`backup ${address} target`);
    expect(await rig.must(`restore ${address} target --yes`)).not.toContain("***");
    expect(await ask("INFO persistence")).toMatch(/aof_rewrite_in_progress:0.*aof_rewrites:1/s);
    await ask("ACL SETUSER default -bgrewriteaof -eval");
    expect(await rig.must(`restore ${address} target --yes`)).toContain(
      "may not be on its disk yet",
    );
    expect(await ask("KEYS *")).toEqual(["key"]);
  });
});

test.each([
  ["short keys that expire", "for i = 1, 70000 do redis.call('set', 'k' .. i, i, 'ex', 9999) end"],
  ...orSoak(
    [],
    [
      ["long values", "for i = 1, 9000 do redis.call('set', i, string.rep(i, 300)) end"],
      ["large sorted sets", "for i = 1, 200000 do redis.call('zadd', i % 5, i, i .. 'abcdef') end"],
      ["small hashes", "for i = 1, 200000 do redis.call('hset', i % 9000, i, 'abcdef') end"],
    ],
  ),
])(
  "a full server with %s keeps them, and the memory that it is told suffices",
  async (_, script) => {
    await using rig = new BackupRig();
    const { address, ask, client } = await rig.server({ args: ["--appendonly", "yes"] });
    await client.must("EVAL", script, 0);
    await ask(
      `CONFIG SET maxmemory ${infoNumber(String(await ask("INFO memory")), "used_memory")}`,
    );
    // Without a session, the server applies its limit to the restore, too.
    await ask("ACL SETUSER default -client|restoring");
    const digest = await ask("DEBUG DIGEST");
    await rig.must(`backup ${address} target`);
    const refusal = await rig.run(`restore ${address} target --yes`);
    expect(refusal).toMatch(/^1 .*does not fit.*Nothing was changed/s);
    expect(refusal).not.toContain("--force");
    expect(await rig.run(`restore ${address} target --yes --force`)).toMatch(
      /^1 .*Nothing was changed/s,
    );
    const megabytes = Number(/about ([\d.]+) MB/.exec(refusal)![1]) + 0.1;
    await ask(`CONFIG SET maxmemory ${Math.ceil(megabytes * 2 ** 20)}`);
    await rig.must(`restore ${address} target --yes`);
    expect(await ask("DEBUG DIGEST")).toBe(digest);
  },
);

test("--keys brings back the keys that match, and leaves all else alone", async () => {
  await using rig = new BackupRig();
  const { address, ask, client } = await rig.server();
  for (const line of ["MSET süd:1 a süd:2 b north:1 c", "SELECT 1", "SET süd:3 d", "SELECT 0"])
    await ask(line);
  await rig.must(`backup ${address} target`);
  for (const line of ["FLUSHALL", "MSET süd:2 later süd:9 later north:2 later"]) await ask(line);
  await client.must("FUNCTION", "LOAD", LIBRARY);
  const line = `restore ${address} target --keys`;
  expect(await rig.run(`${line} a --keys b --yes`)).toContain("--keys may be given only once");
  expect(await rig.run(`${line} west:*`)).toMatch(/^1 .*No key of the backup matches/s);
  expect(await rig.run(`${line} süd:*`)).toMatch(
    /^1 .*Restore the 3 keys that match.*not confirmed/s,
  );
  await ask("CONFIG SET maxmemory 1");
  expect(await rig.run(`${line} süd:* --yes`)).toMatch(/^1 .*does not fit/s);
  for (const each of ["CONFIG SET maxmemory 0", "ACL SETUSER default -flushall"]) await ask(each);
  expect(await rig.must(`${line} süd:* --yes`)).toContain("3 keys restored");
  expect(await ask("MGET süd:1 süd:2 süd:9 north:1 north:2")).toEqual([
    "a",
    "b",
    "later",
    null,
    "later",
  ]);
  expect([await ask("FCALL one 0"), await ask("SELECT 1"), await ask("GET süd:3")]).toEqual([
    1,
    "OK",
    "d",
  ]);
});
