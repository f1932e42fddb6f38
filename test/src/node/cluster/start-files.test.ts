/** Tests how a cluster node tells restored data files from its own. */
import { expect, test } from "bun:test";
import { fileVariable } from "../../../../src/cluster/file/nodes-conf.ts";
import { StartFiles } from "../../../../src/node/cluster/start-files.ts";
import type { DataKind, DataPrint } from "../../../../src/node/persistence/data-files.ts";

const own = (digest: string): DataPrint => ({ digest, modifiedMs: 1000 });
const copied = (digest: string): DataPrint => ({ digest, modifiedMs: 1001 });

function startFiles(
  disk: Partial<Record<DataKind, DataPrint>>,
  record = "aa,bb,1000",
  end = { stamp: "00", bytes: 0 },
  front = { stamp: "00", bytes: 0 },
): StartFiles {
  const node = {
    configuration: { get: () => true },
    log: { warning: () => undefined },
    engine: {},
    clock: { nowMs: () => 2000 },
  };
  const files = {
    describe: (kind: DataKind) => disk[kind],
    modifiedMs: (kind: DataKind) => disk[kind]?.modifiedMs,
    describeFolder: () => ({ end, front }),
  };
  return new StartFiles(
    node as never,
    files as never,
    {
      ...fileVariable("stoppedwith", record),
      ...fileVariable("stoppedfolder", "ee,500"),
      ...fileVariable("stoppedfront", "11,90"),
    } as never,
    true,
  );
}

test.each([
  ["the same files", { rdb: own("aa"), aof: own("bb") }, undefined],
  ["no files", {}, undefined],
  ["a lost append-only file", { rdb: own("aa") }, undefined],
  [
    "a touched RDB file beside the append-only file",
    { rdb: copied("aa"), aof: own("bb") },
    undefined,
  ],
  ["an equal RDB file that was written again", { rdb: copied("aa") }, "rdb"],
  [
    "an equal append-only file that was written again",
    { rdb: own("aa"), aof: copied("bb") },
    "aof",
  ],
  ["another RDB file with an old time", { rdb: own("cc"), aof: copied("bb") }, "rdb"],
  ["two other files", { rdb: own("cc"), aof: own("dd") }, "aof"],
] as const)("a start with %s", (_, disk, restored) => {
  expect(startFiles(disk).inspect()).toBe(restored);
});

test("a damaged record counts as none", () => {
  expect(startFiles({ rdb: copied("cc") }, "aa,bb").inspect()).toBeUndefined();
});

test("a stop during the load keeps the record of the stop before", () => {
  const files = startFiles({ rdb: copied("cc") });
  files.onStopped({} as never);
  expect(files.records.stoppedWith).toEqual({ rdb: "aa", aof: "bb", timeMs: 1000 });
});

test.each([
  ["shorter", own("aa"), { stamp: "ee", bytes: 499 }, undefined],
  ["overwritten at its end", own("aa"), { stamp: "ee", bytes: 500 }, undefined],
  ["longer", own("aa"), { stamp: "ee", bytes: 501 }, "aof"],
  ["shorter in a changed folder", own("aa"), { stamp: "ff", bytes: 499 }, "aof"],
  ["shorter beside an RDB file that may be cut", own("cc"), { stamp: "ee", bytes: 499 }, undefined],
] as const)("in a site, a last file that is %s", (_, rdb, folder, restored) => {
  const files = startFiles({ rdb, aof: copied("dd") }, undefined, folder);
  expect(files.inspect()).toBe(restored);
  expect(files.wasStopped).toBe(restored !== undefined);
});

test.each([
  ["shorter", { stamp: "11", bytes: 89 }, undefined],
  ["written again", { stamp: "11", bytes: 90 }, "aof"],
  ["shorter beside another base", { stamp: "22", bytes: 89 }, "aof"],
] as const)("in a site, a manifest that is %s", (_, front, restored) => {
  const files = startFiles({ aof: copied("dd") }, undefined, undefined, front);
  expect([files.inspect(), files.hasGap]).toEqual([restored, restored === undefined]);
});

test.each([
  ["a stop", "aa,bb,1000", true],
  ["a crash", "", true],
  ["a stop without such a file", "aa,,1000", false],
])("an old RDB file without the append-only file, after %s", (_, record, hasGap) => {
  const files = startFiles({ rdb: own("aa") }, record);
  expect([files.inspect(), files.hasGap, files.wasStopped]).toEqual([undefined, hasGap, !hasGap]);
});

test.each([true, false])(
  "a stop ends the doubt of a crash if the node has served: %p",
  (served) => {
    const files = startFiles({ aof: own("bb") }, "");
    const queries = { isPrimary: true, isReturning: !served } as never;
    files.inspect();
    files.onLoaded(queries);
    files.onStopped(queries);
    files.inspect();
    expect(files.wasStopped).toBe(served);
  },
);

test.each([
  ["still waits for its replica", true, own("bb"), true],
  ["does not after it has served", false, own("bb"), false],
  ["does not after a restore", true, copied("bb"), false],
])("a damaged primary that was stopped again %s", (_, isReturning, aof, expected) => {
  const damaged = startFiles({ aof: own("bb") }, "aa,cc,1000", { stamp: "ee", bytes: 0 });
  damaged.inspect();
  damaged.onLoaded({ isPrimary: true, isReturning: true });
  damaged.onStopped({ isReturning });
  const next = startFiles({ aof });
  next.records.stoppedInDoubt = damaged.records.stoppedInDoubt;
  next.inspect();
  expect(next.hasLostData).toBe(expected);
});

test.each([false, true])("a crash ends a known loss only if the node has served: %p", (served) => {
  const damaged = startFiles({ aof: own("bb") }, "aa,cc,1000", { stamp: "ee", bytes: 0 });
  damaged.inspect();
  damaged.onLoaded({ isPrimary: true, isReturning: true });
  if (served) damaged.endDoubt();
  const next = startFiles({ aof: own("bb") });
  next.records = damaged.records;
  next.inspect();
  expect(next.hasLostData).toBe(!served);
});
