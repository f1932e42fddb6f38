import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { lockDirectory } from "../../../src/supervisor/lock.ts";
import { missingMount, mountDisk, remount, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";

test.each([1, process.ppid, "", "x"])(
  "the holder is found although the file says %p",
  (written) => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-lock-"));
    const lock = lockDirectory(directory);
    const before = lockDirectory(directory);
    writeFileSync(join(directory, "atoll-up.lock"), `${written}\n`);
    const after = lockDirectory(directory);
    lock.release();
    rmSync(directory, { recursive: true });
    expect([before, after]).toEqual([
      { held: false, holder: process.pid },
      { held: false, holder: process.pid },
    ]);
  },
);

unless(missingMount, test).each([true, false])(
  "a read-only disk is locked (file: %p)",
  (hasFile) => {
    const directory = mountDisk(4096);
    try {
      if (hasFile) writeFileSync(join(directory, "atoll-up.lock"), "1\n");
      remount(directory, "ro");
      const lock = lockDirectory(directory);
      const during = lockDirectory(directory);
      remount(directory, "rw");
      const after = lockDirectory(directory);
      lock.release();
      expect([during, after]).toEqual(Array(2).fill({ held: false, holder: process.pid }));
    } finally {
      unmount(directory);
    }
  },
);
