import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { lockDirectory } from "../../../src/supervisor/lock.ts";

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
