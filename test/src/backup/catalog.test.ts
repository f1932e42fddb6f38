import { expect, test } from "bun:test";
import { dwarfs } from "../../../src/backup/catalog.ts";
import { BackupRig } from "../../support/tools/backups.ts";

function backupOf(keysBySlots: Record<string, number>) {
  const files = Object.entries(keysBySlots).map(([slots, keys]) => ({ slots, keys, bytes: keys }));
  return { manifest: { files } };
}

test("the loss of a shard is noticed after its slots have moved, but a mere move is no loss", () => {
  const whole = backupOf({ "0-2": 100, "3-5": 100, "6-8": 100 });
  expect(dwarfs(whole, backupOf({ "0-2": 100, "3-8": 110 }))).toBe(true);
  expect(dwarfs(whole, backupOf({ "0-1": 70, "2-3": 70, "4-8": 70 }))).toBe(true);
  expect(dwarfs(whole, backupOf({ "0-4": 150, "5-8": 140 }))).toBe(false);
});

test("--keep spares the backup from before a small hash was replaced by one field", async () => {
  await using rig = new BackupRig();
  const { address, ask } = await rig.server();
  const line = `backup ${address} target --keep 2`;
  await ask("HSET settings a 1 b 2 c 3");
  await rig.must(line);
  await ask("DEL settings");
  await ask("HSET settings a 1");
  for (const _ of [2, 3, 4]) await rig.must(line);
  expect(await rig.numbers("target")).toEqual([1, 3, 4]);
});

test("the values of one small shard count beside larger shards", () => {
  const withValues = (...sizes: number[]) => ({
    manifest: {
      files: sizes.map((valueBytes, slots) => ({ slots, keys: 1, bytes: 200, valueBytes })),
    },
  });
  expect(dwarfs(withValues(90, 900), withValues(40, 900))).toBe(true);
  expect(dwarfs(withValues(90, 900), withValues(45, 900))).toBe(false);
  expect(dwarfs(withValues(90, 900), withValues(undefined, undefined))).toBe(false);
});
