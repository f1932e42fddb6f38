/**
 * Checks that the injected disk faults take effect. Otherwise the site tests that use them would pass without proving
 * anything.
 */
import { expect, test } from "bun:test";
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unless } from "../run/needs.ts";
import { missingDisks, TestDisk } from "./disk.ts";

unless(missingDisks(), test)(
  "a test's disk loses unsynced bytes, fills and turns read-only",
  async () => {
    const home = mkdtempSync(join(tmpdir(), "atoll-disk-"));
    const disk = new TestDisk(join(home, "disk"));
    const file = join(home, "disk", "file");
    const append = (): void => appendFileSync(file, "x".repeat(2000));
    try {
      append();
      Bun.spawnSync(["sync", file]);
      append();
      await disk.losePower();
      expect(readFileSync(file)).toHaveLength(2000);

      disk.fill();
      expect(append).toThrow("ENOSPC");
      disk.makeRoom();
      append();

      disk.turnReadOnly();
      expect(append).toThrow("EROFS");
      await disk.losePower("ro");
      expect(append).toThrow("EROFS");
      disk.allowWrites();
      append();
    } finally {
      disk.close();
      rmSync(home, { recursive: true });
    }
  },
);
