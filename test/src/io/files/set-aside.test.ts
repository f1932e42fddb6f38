/** The life of the entries that a node sets aside, from their creation to their deletion by the box. */
import { expect, test } from "bun:test";
import {
  appendFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AsideWatch } from "../../../../src/box/aside-watch.ts";
import { ASIDE_VARIABLE } from "../../../../src/io/files/aside-folder.ts";
import { withFile, writeAll } from "../../../../src/io/files/disk-steps.ts";
import { SetAside } from "../../../../src/io/files/set-aside.ts";
import { missingMount, mountDisk, unmount } from "../../../support/faults/small-disk.ts";
import { unless } from "../../../support/run/needs.ts";

const MB = 1024 * 1024;

function openBox(diskBytes?: number) {
  const directory = diskBytes ? mountDisk(diskBytes) : mkdtempSync(join(tmpdir(), "atoll-aside-"));
  const startWatch = () => new AsideWatch(directory, () => undefined);
  const { folder } = startWatch();
  const log = { warning: () => undefined };
  const aside = new SetAside(folder, 7, { log, memoryBytes: () => 0, nowMs: () => 0 });
  return {
    directory,
    folder,
    aside,
    startWatch,
    keep: (bytes = 1) => aside.keepWrites("A test", bytes, [new Uint8Array(bytes)]),
    names: () => readdirSync(folder).sort().join(" "),
    run(hours: number) {
      const watch = startWatch();
      for (let hour = 0; hour <= hours; hour++) watch.poll(hour * 3_600_000, []);
    },
    [Symbol.dispose]: () =>
      diskBytes ? unmount(directory) : rmSync(directory, { recursive: true }),
  };
}

test("neither retries nor later failovers displace the data of an incident", () => {
  using box = openBox();
  const file = join(box.directory, "dump.rdb");
  writeFileSync(file, "data");
  for (let count = 0; count < 5; count++) {
    box.aside.keepFiles("A test", [file]);
    box.keep();
  }
  expect(box.names()).toBe("7-data-1 7-writes-1 7-writes-2 7-writes-5");
  box.run(24);
  box.keep();
  expect(box.names()).toBe("7-data-1 7-writes-1 7-writes-2 7-writes-5 7-writes-6");
});

test("a log that stays in use after a crash does not change its entries", () => {
  using box = openBox();
  const log = join(box.directory, "incr.aof");
  for (const added of ["old", "", "er"]) {
    appendFileSync(log, added);
    box.aside.keepFiles("A test", [log], log);
  }
  box.aside.detachLogs();
  writeFileSync(log, "x");
  const read = (name) => readFileSync(join(box.folder, name, log), "latin1");
  expect(box.names().split(" ").map(read)).toEqual(["old", "older"]);
});

test("a growing log gets its own entry, although an earlier one links to it", () => {
  using box = openBox();
  const log = join(box.directory, "incr.aof");
  writeFileSync(log, "");
  for (const isGrowing of [false, true]) box.aside.keepFiles("A test", [log], log, isGrowing);
  expect(box.names()).toBe("7-data-1 7-data-2");
});

test("an entry does not expire, because it may be the only copy", () => {
  using box = openBox();
  box.keep();
  box.run(500);
  expect(box.names()).toBe("7-writes-1");
});

test("only a change ends the rest of a box, and an entry that a power cut has interrupted does not count", () => {
  using box = openBox();
  const watch = box.startWatch();
  expect(watch.hasChanged(0)).toBe(false);
  box.keep();
  expect([10_000, 20_000].map((ms) => watch.hasChanged(ms))).toEqual([true, false]);
  rmSync(join(box.folder, "7-writes-1/reason.txt"));
  expect(watch.poll(30_000, [])).toBeUndefined();
  box.run(1);
  expect(box.names()).toBe("");
});

unless(missingMount, test)(
  "entries give way to the live data, and no write fails for their sake",
  () => {
    using box = openBox(24 * MB);
    for (const bytes of [1, 4 * MB, 6 * MB]) box.keep(bytes);
    expect(box.names()).toBe("7-writes-1 7-writes-2");
    box.startWatch().poll(
      0,
      [7, 8].map((port) => ({ port, usedBytes: 3 * MB })),
    );
    expect(box.names()).toBe("7-writes-1 7-writes-2");
    box.startWatch().poll(0, [{ port: 7, usedBytes: 10 * MB }]);
    expect(box.names()).toBe("7-writes-1");
    box.keep(4 * MB);
    process.env[ASIDE_VARIABLE] = box.folder;
    try {
      withFile(join(box.directory, "log"), "w", (file) =>
        writeAll(file, new Uint8Array(22 * MB), 0),
      );
    } finally {
      delete process.env[ASIDE_VARIABLE];
    }
    expect(box.names()).toBe("");
  },
);

unless(missingMount, test)(
  "files are set aside on a nearly full disk, and only spare entries are ever deleted",
  () => {
    using box = openBox(24 * MB);
    const log = join(box.directory, "incr.aof");
    writeFileSync(log, new Uint8Array(12 * MB));
    for (const rank of ["sole", "confirmed", "sole", "sole", "spare"] as const)
      expect(box.aside.keepFiles("A test", [log], log, true, rank)).toBe(true);
    expect(box.keep()).toBe(false);
    box.run(1);
    expect(box.names()).toBe("7-data-1 7-data-2 7-data-3 7-data-4");
  },
);
