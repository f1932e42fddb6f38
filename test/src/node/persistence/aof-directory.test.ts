/** How a durable copy watches its files. */
import { expect, test } from "bun:test";
import { AofDirectory } from "../../../../src/node/persistence/aof-directory.ts";
import { emptyManifest, withIncrement } from "../../../../src/persistence/manifest.ts";

function watch(sizes) {
  const appendFiles = { size: (path) => sizes[path.slice("a/".length)] ?? -1 };
  const directory = new AofDirectory({ get: () => "a" }, { appendFiles });
  directory.manifest = { ...emptyManifest, base: { name: "base", sequence: 1 } };
  directory.noteSizes();
  return directory;
}

test("a file that was missing when the sizes were noted is still missing", () => {
  expect(watch({ "a.manifest": 50 }).hasAllFiles()).toBe(false);
});

test.each([
  ["base", true, false],
  ["a.manifest", true, true],
  ["a.manifest", false, false],
])("%s shrinks; with a new manifest: %p; that is in order: %p", (name, isNew, expected) => {
  const sizes = { "a.manifest": 50, base: 100, next: 0 };
  const directory = watch(sizes);
  if (isNew) directory.manifest = withIncrement(directory.manifest, { name: "next", sequence: 1 });
  sizes[name] = 20;
  expect([directory.hasAllFiles(), directory.hasAllFiles()]).toEqual([expected, expected]);
});

test.each([
  [100, true],
  [99, false],
])("a base of 100 bytes has %d when its rewrite ends; that is in order: %p", (base, expected) => {
  const directory = watch({ "a.manifest": 50, base });
  directory.noteSizes(100);
  expect(directory.hasAllFiles()).toBe(expected);
});
