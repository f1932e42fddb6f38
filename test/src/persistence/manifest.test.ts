import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  type AofManifest,
  emptyManifest,
  formatManifest,
  nextBase,
  nextIncrement,
  parseManifest,
  withBase,
  withIncrement,
} from "../../../src/persistence/manifest.ts";
import { between, forAll, listOf, textOf } from "../../support/run/property.ts";

const example = `file appendonly.aof.2.base.rdb seq 2 type b
file appendonly.aof.1.base.rdb seq 1 type h
file appendonly.aof.1.incr.aof seq 1 type h
file appendonly.aof.2.incr.aof seq 2 type i
file appendonly.aof.3.incr.aof seq 3 type i
`;

describe("the manifest of an append-only file", () => {
  test("is read and written as by Redis", () => {
    const manifest = parseManifest(example) as AofManifest;
    expect(manifest.base).toEqual({ name: "appendonly.aof.2.base.rdb", sequence: 2 });
    expect(manifest.increments.map(({ sequence }) => sequence)).toEqual([2, 3]);
    expect(formatManifest(manifest)).toBe(example);
  });

  test("may have comments, more fields, and quoted names", () => {
    const text = '# a comment\nfile "a b.aof" seq 1 type i startoffset 12\n';
    const manifest = parseManifest(text) as AofManifest;
    expect(manifest.increments).toEqual([{ name: "a b.aof", sequence: 1 }]);
    expect(formatManifest(manifest)).toBe('file "a b.aof" seq 1 type i\n');
  });

  test("is read as it was written, whatever bytes the names have", async () => {
    const names = textOf(40, undefined, 1).filter((name) => !/^\.\.?$|\//.test(name));
    const entry = fc.record({ name: names, sequence: between(1, Number.MAX_SAFE_INTEGER) });
    const increments = fc
      .uniqueArray(entry, { selector: ({ sequence }) => sequence, minLength: 1 })
      .map((entries) => entries.toSorted((a, b) => a.sequence - b.sequence));
    const base = fc.option(entry, { nil: undefined });
    await forAll(300, fc.record({ base, increments, history: listOf(entry, 5) }), (manifest) => {
      expect(parseManifest(formatManifest(manifest))).toEqual(manifest);
    });
  });

  const faults: readonly (readonly [string, string])[] = [
    ["", "Found an empty AOF manifest"],
    ["\n", "Invalid AOF manifest file format"],
    ["file a seq 1\n", "Invalid AOF manifest file format"],
    ["file a seq 0 type i\n", "Invalid AOF manifest file format"],
    ["file a/b seq 1 type i\n", "File can't be a path, just a filename"],
    ["file a seq 1 type x\n", "Unknown AOF file type"],
    ["file a seq 1 type b\nfile b seq 2 type b\n", "Found duplicate base file information"],
    ["file a seq 2 type i\nfile b seq 2 type i\n", "Found a non-monotonic sequence number"],
    [`file ${"a".repeat(1024)} seq 1 type i\n`, "The AOF manifest file contains too long line"],
    ["file a seq 1 type", "Invalid AOF manifest file format"],
    ["file a seq 1 type i\0\0\0", "Invalid AOF manifest file format"],
  ];
  for (const [text, reason] of faults) {
    test(`is refused: ${JSON.stringify(text.slice(0, 40))}`, () => {
      expect(parseManifest(text)).toMatchObject({ reason });
    });
  }

  test("after a rewrite, everything before the new base is history", () => {
    let manifest = emptyManifest;
    const first = nextIncrement(manifest, "a.aof");
    manifest = withIncrement(manifest, first);
    manifest = withBase(manifest, nextBase(manifest, "a.aof", "rdb"), first);
    const second = nextIncrement(manifest, "a.aof");
    manifest = withIncrement(manifest, second);
    manifest = withBase(manifest, nextBase(manifest, "a.aof", "aof"), second);
    expect(formatManifest(manifest)).toBe(
      "file a.aof.2.base.aof seq 2 type b\n" +
        "file a.aof.1.incr.aof seq 1 type h\n" +
        "file a.aof.1.base.rdb seq 1 type h\n" +
        "file a.aof.2.incr.aof seq 2 type i\n",
    );
  });
});
