import { expect, test } from "bun:test";
import { shortfallsOf } from "../../../src/backup/restore-consent.ts";
import { UNFINISHED_KEY } from "../../../src/resp/site-instructions.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";

test.each([
  [{ expiredKeys: 10 }, []],
  [{ expiredKeys: 11 }, ["11 of the backup's 21 keys have expired by the server's clock"]],
  [{ expiredKeys: 11, deletesKeys: false }, []],
  [{ restoredKeys: 0, expiredKeys: 1, deletesKeys: false }, [expect.stringContaining("expired")]],
  [{ restoredKeys: 0 }, ["the backup has no keys"]],
  [{ restoredKeys: 0, deletesKeys: false }, []],
  [{ endangersRules: true }, [expect.stringContaining("rules")]],
  [{ skipsSettings: true }, [expect.stringContaining("settings")]],
])("a restore with %j has the shortfalls %j", (changes, shortfalls) => {
  const usual = { restoredKeys: 10, expiredKeys: 0, deletesKeys: true };
  expect(shortfallsOf({ ...usual, ...changes })).toEqual(shortfalls);
});

test("a backup whose keys have expired deletes nothing until the user accepts that", async () => {
  await using rig = new BackupRig();
  const { address, ask, client, server } = await rig.server();
  await client.pipeline([["SET", "old", 1, "PX", 1000], ["SAVE"]]);
  await until(async () => (await ask("EXISTS old")) === 0);
  await ask("SET live 1");
  const restore = `restore ${address} ${server.directory}/dump.rdb`;
  expect(await rig.run(`${restore} --yes`)).toMatch(
    /^1 .*1 keys have expired.*add --allow-incomplete. Nothing was changed/s,
  );
  expect(await rig.run(restore, {}, "no\n")).toMatch(
    /^1 .*would be incomplete.*Delete the 1 keys/s,
  );
  expect(await ask("GET live")).toBe("1");
  expect(await rig.run(restore, {}, "yes\n")).toMatch(/^0 .*\*\*\* 0 keys restored/s);
  await rig.must(`${restore} --yes --allow-incomplete`);
});

test("an interrupted restore of mostly expired keys can be repeated", async () => {
  await using rig = new BackupRig();
  const { address, ask, client, server } = await rig.server();
  const expiring = ["a", "b"].map((key) => ["SET", key, 1, "PX", 1000]);
  await client.pipeline([...expiring, ["SET", "lasting", 1], ["SAVE"]]);
  await until(async () => (await ask("EXISTS a b")) === 0);
  const restore = `restore ${address} ${server.directory}/dump.rdb --yes`;
  expect(await rig.run(restore)).toMatch(/^1 .*2 of the backup's 3 keys have expired/s);
  await ask(`SET ${UNFINISHED_KEY} 1`);
  await rig.must(restore);
  expect(await ask("KEYS *")).toEqual(["lasting"]);
});
