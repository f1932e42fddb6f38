/** Makes the server's classes use a simulated disk. Must be imported before them, in a process of its own. */
import { mock } from "bun:test";
import * as fileSystem from "node:fs";
import { fileFunctions, type VolatileDisk } from "./volatile-disk.ts";

let disk: VolatileDisk | undefined;
const functions = fileFunctions({ ...fileSystem }, () => disk as VolatileDisk);
mock.module("node:fs", () => functions);
// The lock is a function of the system, which does not know these files.
mock.module("../../../src/io/files/file-lock.ts", () => ({ lockFile: () => true }));
mock.module("../../../src/io/files/page-cache.ts", () => ({
  dropCachedPages: (descriptor: number, start: number, length: number) =>
    disk?.dropCachedPages(descriptor, start, length),
}));

export function useDisk(next: VolatileDisk): void {
  disk = next;
}

/**
 * Runs a simulation for each seed of the program's arguments: the first seed, and their number, which is returned. If
 * one fails, prints why and ends the process.
 */
export function runSeeds<Run extends { readonly disk: VolatileDisk; run(): void }>(
  create: (seed: number) => Run,
  describe: (run: Run) => string,
): number {
  const [first = 0, count = 1] = process.argv.slice(2).map(Number);
  for (let seed = first; seed < first + count; seed++) {
    const run = create(seed);
    useDisk(run.disk);
    try {
      run.run();
    } catch (reason) {
      const { stack } = reason as Error;
      process.stdout.write(`seed ${seed}: ${stack}\n${describe(run)}\n${run.disk.listing}\n`);
      process.exit(1);
    }
  }
  return count;
}
