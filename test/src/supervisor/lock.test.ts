import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { lockDirectory } from "../../../src/supervisor/lock.ts";

test("a holder that is process 1 of a container is not taken for this machine's init", () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-lock-"));
  const lock = lockDirectory(directory);
  const before = lockDirectory(directory);
  writeFileSync(join(directory, "atoll-up.lock"), "1\n");
  const after = lockDirectory(directory);
  lock.release();
  rmSync(directory, { recursive: true });
  expect([before, after]).toEqual([
    { held: false, holder: process.pid },
    { held: false, holder: undefined },
  ]);
});
