import { expect, test } from "bun:test";
import { Load } from "../../../src/backup/restore-load.ts";
import { memoryRefusal } from "../../../src/backup/restore-memory.ts";

const MB = 2 ** 20;

test("a shard that is above its plan asks before a restore that could not be repeated", () => {
  const info = `maxmemory:${150 * MB}\r\ncluster_site_empty_maxmemory:${118 * MB}\r\n`;
  const room = { address: "a:7000", info, comingLimit: 0, budgetBytes: 166 * MB, replacedBytes: 0 };
  const refusalFor = (megabytes, isForced) => {
    const load = new Load({ isWary: true, isForced });
    const abilities = { isAtoll: true, hasSession: true };
    Object.assign(load, { keys: 1, bytes: megabytes * MB, savedBytes: Infinity, abilities });
    return memoryRefusal(load, room);
  };
  expect(refusalFor(148, false)).toMatch(/118 MiB.*interrupted.*--force/);
  expect([refusalFor(148, true), refusalFor(118, false)]).toEqual([undefined, undefined]);
});
