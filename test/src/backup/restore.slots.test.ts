import { expect, test } from "bun:test";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { BackupRig } from "../../support/tools/backups.ts";

test("the restore of a backup that lacks slots ends with a warning", async () => {
  await using rig = new BackupRig();
  const { ask, server, address } = await rig.server();
  await ask("SET b 1");
  await ask("SAVE");
  mkdirSync(rig.path("folder"));
  copyFileSync(`${server.directory}/dump.rdb`, rig.path("folder/node-a.rdb"));
  writeFileSync(
    rig.path("folder/nodes.json"),
    JSON.stringify([{ name: "a", slots: [[0, 15_999]] }]),
  );
  const output = await rig.must(`restore ${address} folder --yes`);
  expect(output).toMatch(/\*\*\* 1 keys restored.*384 slots that the backup lacks/s);
});
