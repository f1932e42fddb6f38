import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expandPattern } from "../../../../src/io/files/path-pattern.ts";

const root = mkdtempSync(join(tmpdir(), "atoll-pattern-"));
afterAll(() => rmSync(root, { recursive: true }));

test("matches are sorted, keep their bytes, and leave out hidden files", () => {
  for (const name of ["b.conf", "\xff.conf", "a.conf", ".hidden.conf", "c.txt"]) {
    writeFileSync(Buffer.from(`${root}/${name}`, "latin1"), "");
  }
  expect(expandPattern(`${root}/*.conf`)).toEqual(
    ["a", "b", "\xff"].map((name) => `${root}/${name}.conf`),
  );
  expect(expandPattern(`${root}/*.none`)).toEqual([]);
});
