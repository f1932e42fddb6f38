import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withFile } from "../../../../src/io/files/disk-steps.ts";
import { lockFile } from "../../../../src/io/files/file-lock.ts";

test("a file is locked until its descriptor is closed", () => {
  const directory = mkdtempSync(join(tmpdir(), "atoll-lock-"));
  const path = join(directory, "file");
  withFile(path, "w", (holder) => {
    expect(lockFile(holder)).toBe(true);
    expect(withFile(path, "r", lockFile)).toBe(false);
  });
  expect(withFile(path, "r", lockFile)).toBe(true);
  rmSync(directory, { recursive: true });
});
