import { expect, test } from "bun:test";
import { parseManifest } from "../../../src/persistence/manifest.ts";
import { findEmptiedFile, findUnlistedFile } from "../../../src/persistence/missing-data.ts";

/** "b2" is the base file 2, and "i3" the incremental file 3. */
const nameOf = (file: string): string =>
  `log.${file.slice(1)}.${file.startsWith("b") ? "base.rdb" : "incr.aof"}`;

test.each([
  ["b2", "b2 i2", "i2"],
  ["i2", "b2 i2", "b2"],
  ["i1", "b1 i1", "b1"],
  ["i2 i3", "b2 i2 i3", "b2"],
  ["b2 i2 i4", "b2 i2 i3 i4", "i3"],
  ["b2 i2", "b2 i2", undefined],
  // What a crash leaves at each step of a rewrite.
  ["b2 i2", "b2 i2 i3", undefined],
  ["b2 i2 i3", "b2 b3 i2 i3", undefined],
  ["b3 i3", "b2 b3 i2 i3", undefined],
  ["i1 i2", "b1 i1 i2", undefined],
])("the manifest %s in the folder %s lacks %s", (listed, present, lost) => {
  const lines = listed
    .split(" ")
    .map((file) => `file ${nameOf(file)} seq ${file.slice(1)} type ${file[0]}\n`);
  const folder = { names: present.split(" ").map(nameOf), appendFilename: "log" };
  const manifest = parseManifest(lines.join(""));
  expect(findUnlistedFile(manifest, folder, () => 1)?.name).toBe(lost && nameOf(lost));
  expect(findUnlistedFile(manifest, folder, () => 0)).toBeUndefined();
});

test.each([
  ["log.1.base.rdb seq 1 type b", true],
  ["log.1.base.aof seq 1 type b", false],
  ["log.1.base.aof seq 1 type b filled yes", true],
  ["log.1.incr.aof seq 1 type i", false],
  ["log.1.incr.aof seq 1 type i filled yes", true],
])("the empty file %s has lost data: %p", (line, isLost) => {
  expect(findEmptiedFile(parseManifest(`file ${line}\n`), () => 0) !== undefined).toBe(isLost);
});
