import { expect, test } from "bun:test";
import { closeSync, existsSync, mkdirSync, openSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DiskWatch, PROBE_FILE, ROOM_BYTES_MIN } from "../../../src/box/disk.ts";
import { missingMount, mountDisk, remount, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

/** Runs a round, and returns the verdict when its probe has ended. */
async function settled(watch, nowMs, isSuspect = false) {
  watch.trouble(nowMs, isSuspect);
  await until(() => watch.call === undefined);
  return watch.trouble(nowMs, isSuspect);
}

test("a disk is probed once a minute, and every 2 s while it is suspect or fails", async () => {
  const directory = newFolder();
  const watch = new DiskWatch(directory);
  const probe = join(directory, PROBE_FILE);
  const fails = "has a failing disk (EISDIR)";
  expect([await settled(watch, 0), existsSync(probe)]).toEqual([undefined, false]);
  mkdirSync(probe);
  expect(await settled(watch, 59_000)).toBeUndefined();
  expect(await settled(watch, 60_000)).toBe(fails);
  rmSync(probe, { recursive: true });
  expect(await settled(watch, 61_000)).toBe(fails);
  expect(await settled(watch, 62_000)).toBeUndefined();
  mkdirSync(probe);
  expect(await settled(watch, 63_000, true)).toBeUndefined();
  // The suspicion still counts, although the node that raised it has died.
  expect(await settled(watch, 64_000)).toBe(fails);
});

const FAILS = "has a failing disk (EISDIR)";

/** Returns a watch whose node has just synced, and whose probes fail after the first one, which makes them visible. */
async function watchWithSyncs() {
  const directory = newFolder();
  const sync = { folder: directory, ageMs: 0 };
  const watch = new DiskWatch(directory, () => [sync]);
  await settled(watch, 0);
  mkdirSync(join(directory, PROBE_FILE));
  return { watch, sync };
}

test("a probe waits while a node syncs, and follows 15 s after the last sync", async () => {
  const { watch, sync } = await watchWithSyncs();
  expect(await settled(watch, 60_000)).toBeUndefined();
  sync.ageMs = 14_000;
  expect(await settled(watch, 200_000)).toBeUndefined();
  sync.ageMs = 15_000;
  expect(await settled(watch, 201_000)).toBe(FAILS);
});

test("syncs delay no probe of a suspect disk, and none beyond ten minutes", async () => {
  for (const [nowMs, isSuspect] of [
    [61_000, true],
    [600_000, false],
  ]) {
    const { watch } = await watchWithSyncs();
    expect(await settled(watch, nowMs - 1000)).toBeUndefined();
    expect(await settled(watch, nowMs, isSuspect)).toBe(FAILS);
  }
});

test.each(["/proc", "/missing"])(
  "a sync in %s proves nothing about the box's disk",
  async (folder) => {
    const { watch, sync } = await watchWithSyncs();
    sync.folder = folder;
    expect(await settled(watch, 60_000)).toBe(FAILS);
  },
);

unless(missingMount, test)("syncs do not hide that a disk has run out of inodes", async () => {
  const directory = mountDisk(3 * ROOM_BYTES_MIN);
  try {
    const watch = new DiskWatch(directory, () => [{ folder: directory, ageMs: 0 }]);
    await settled(watch, 0);
    remount(directory, "nr_inodes=2");
    writeFileSync(join(directory, "last"), "");
    expect(await settled(watch, 60_000)).toBe("has a full disk");
  } finally {
    unmount(directory);
  }
});

test("a call that has not returned after 2 s is trouble, and blocks no round", async () => {
  const directory = newFolder();
  const watch = new DiskWatch(directory);
  const probe = join(directory, PROBE_FILE);
  // Opening a pipe waits for its reader.
  Bun.spawnSync(["mkfifo", probe]);
  watch.trouble(0, false);
  await until(() => watch.call.hasThread);
  expect([1_000, 2_999, 3_000].map((nowMs) => watch.trouble(nowMs, false))).toEqual([
    undefined,
    undefined,
    "has a disk that does not respond",
  ]);
  closeSync(openSync(probe, "r"));
  await until(() => watch.call === undefined);
  rmSync(probe);
  expect(await settled(watch, 4_000)).toBeUndefined();
});

unless(missingMount, test)("a full or read-only disk is seen at once", async () => {
  const directory = mountDisk(3 * ROOM_BYTES_MIN);
  try {
    const watch = new DiskWatch(directory);
    await settled(watch, 0);
    const withRoom = (share) => {
      writeFileSync(join(directory, "filler"), Buffer.alloc((3 - share) * ROOM_BYTES_MIN));
      return watch.trouble(1, false);
    };
    const full = "has a full disk";
    expect([1.5, 0.5, 1.5, 2.5].map(withRoom)).toEqual([undefined, full, full, undefined]);
    remount(directory, "ro");
    expect(watch.trouble(2, false)).toBe("has a read-only disk");
    remount(directory, "rw");
    expect(watch.trouble(3, false)).toBeUndefined();
  } finally {
    unmount(directory);
  }
});
