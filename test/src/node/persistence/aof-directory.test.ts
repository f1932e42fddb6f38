/** How a node watches and replaces the files of its log. */
import { expect, test } from "bun:test";
import { AofDirectory } from "../../../../src/node/persistence/aof-directory.ts";
import {
  emptyManifest,
  parseManifest,
  withBase,
  withIncrement,
} from "../../../../src/persistence/manifest.ts";
import { findUnlistedFile } from "../../../../src/persistence/missing-data.ts";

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

test("no step of a rewrite with the log off leaves files that look like a lost line", () => {
  const sizes = new Map([
    ["a.1.base.rdb", 90],
    ["a.1.incr.aof", 50],
    ["a.2.base.rdb", 100],
  ]);
  let stored = "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\n";
  const faults = [];
  function noteFault(): void {
    const folder = { names: [...sizes.keys()], appendFilename: "a" };
    faults.push(findUnlistedFile(parseManifest(stored), folder, (name) => sizes.get(name) ?? -1));
  }
  const appendFiles = {
    replace(_, text, done) {
      stored = text;
      noteFault();
      done(undefined);
    },
    remove(path) {
      sizes.delete(path.slice("a/".length));
      noteFault();
    },
  };
  const configuration = { get: (name) => (name.startsWith("append") ? "a" : false) };
  const directory = new AofDirectory(configuration, { appendFiles, log: { notice() {} } });
  directory.manifest = parseManifest(stored);
  const base = { name: "a.2.base.rdb", sequence: 2 };
  directory.save(
    (manifest) => withBase(manifest, base, undefined),
    () => {},
  );
  expect(faults.filter(Boolean)).toEqual([]);
  expect([stored, [...sizes.keys()]]).toEqual(["file a.2.base.rdb seq 2 type b\n", [base.name]]);
});
