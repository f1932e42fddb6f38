/**
 * Checks that the injected disk faults take effect. Otherwise the site tests that use them would pass without proving
 * anything.
 */
import { expect, test } from "bun:test";
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync } from "node:fs";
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

unless(missingDisks(), test)(
  "processes that start together share the removal of the disks that a killed test has left",
  async () => {
    const home = mkdtempSync(join(tmpdir(), "atoll-disk-"));
    const run = async (code: string): Promise<string> => {
      const script = `
        import { TestDisk } from ${JSON.stringify(join(import.meta.dir, "disk.ts"))};
        const create = (name) => new TestDisk(name, 1024, 4, ".");
        ${code}`;
      const child = Bun.spawn([process.execPath, "-e", script], { cwd: home, stderr: "pipe" });
      await child.exited;
      return child.stderr.text();
    };
    expect(await run('for (const name of "abcdef") create(name);')).toBe("");
    expect(readdirSync(home)).toHaveLength(12);

    const errors = await Promise.all(["x", "y"].map((name) => run(`create("${name}").close();`)));
    expect(errors).toEqual(["", ""]);
    expect(readdirSync(home)).toEqual([]);
    rmdirSync(home);
  },
);
