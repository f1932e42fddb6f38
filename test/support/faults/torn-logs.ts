/**
 * Makes a power cut keep a random subset of the sectors that were written to append-only files but not synced, as a disk
 * with a write cache may. By itself, `TestDisk` loses all of them. Used by `Machine`.
 */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeSync } from "node:fs";
import type { Prng } from "../../../src/base/prng.ts";

const SECTOR_BYTES = 512;

export class TornLogs {
  /** The unsynced sectors of all power cuts so far. */
  readonly sectors = { kept: 0, lost: 0 };

  constructor(private readonly random: Prng) {}

  /** No process may write below `directory` any more. `cut` must drop all that is not on its disk. */
  async tear(directory: string, cut: () => Promise<void>): Promise<void> {
    const paths = new Bun.Glob("*/appendonlydir/*.incr.aof").scanSync({
      cwd: directory,
      absolute: true,
    });
    const cached = new Map([...paths].map((path) => [path, readFileSync(path)]));
    await cut();
    for (const [path, bytes] of cached) if (existsSync(path)) this.keepSome(path, bytes);
  }

  /** The file keeps the size that it has on the disk, so a file without reserved space stays as it is. */
  private keepSome(path: string, cached: Buffer): void {
    const stored = readFileSync(path);
    const length = Math.min(stored.length, cached.length);
    const descriptor = openSync(path, "r+");
    for (let start = 0; start < length; start += SECTOR_BYTES) {
      const end = Math.min(start + SECTOR_BYTES, length);
      if (cached.compare(stored, start, end, start, end) === 0) continue;
      const isKept = this.random.chance(0.5);
      if (isKept) writeSync(descriptor, cached, start, end - start, start);
      this.sectors[isKept ? "kept" : "lost"]++;
    }
    fsyncSync(descriptor);
    closeSync(descriptor);
  }
}
