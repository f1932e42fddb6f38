/** A real file with reserved space, and the other code that looks at it while it is open. */
import { expect, test } from "bun:test";
import { appendFileSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { concat, latin1 } from "../../../../src/base/bytes/bytes.ts";
import { diskAppendFiles } from "../../../../src/io/files/append-files.ts";
import { readBack } from "../../../../src/io/files/read-back.ts";
import { SetAside } from "../../../../src/io/files/set-aside.ts";
import type { AppendFile } from "../../../../src/node/persistence/append-files.ts";
import { FileSum } from "../../../../src/persistence/file-sum.ts";
import { ReserveFormat } from "../../../../src/persistence/reserve-format.ts";
import { missingMount, mountDisk, unmount } from "../../../support/faults/small-disk.ts";
import { unless } from "../../../support/run/needs.ts";
import { until } from "../../../support/servers/server.ts";
import { folders } from "../../../support/site/box-folder.ts";

const SIZE = 8192;
const format = new ReserveFormat("0123abcd");
const newFolder = folders();
const line = (bytes: number) => latin1(`${"#".repeat(bytes - 2)}\r\n`);

function openLog(directory = newFolder()) {
  const path = join(directory, "incr.aof");
  const file = diskAppendFiles.openAppend(path, true) as AppendFile;
  file.sum = new FileSum();
  file.append(format.header);
  expect(file.reserve(format.filler(file.length, SIZE, file.length))).toBe(true);
  return { path, file, [Symbol.dispose]: () => file.close() };
}

test.each([-5000, -4, -1, 0, 1])(
  "writes continue after one that ends %d bytes past the space",
  (excess) => {
    using log = openLog();
    const written = [format.header];
    for (const bytes of [line(log.file.reservedBytes + excess), line(3)]) {
      log.file.append(bytes);
      written.push(bytes);
      const { length } = log.file;
      const space = format.filler(length, Math.max(length, SIZE), length);
      expect(readFileSync(log.path).equals(concat([...written, space]))).toBe(true);
    }
    expect(log.file.isInPlace()).toBe(true);
  },
);

test.each([10, SIZE])("a write of %d bytes does not hide a cut by another program", (bytes) => {
  using log = openLog();
  truncateSync(log.path, 5);
  log.file.append(line(bytes));
  log.file.trim();
  expect(log.file.isInPlace()).toBe(false);
});

test("the file check accepts the space, but nothing beyond it", async () => {
  using log = openLog();
  const stored = { kind: "log", path: log.path, sum: log.file.sum! } as const;
  expect((await readBack(stored)).kind).toBe("intact");
  log.file.trim();
  appendFileSync(log.path, "x");
  expect((await readBack(stored)).kind).toBe("damaged");
});

test("a log that is set aside does not get the writes that fill its space later", () => {
  using log = openLog();
  const folder = join(newFolder(), "aside");
  const aside = new SetAside(folder, 7, {
    log: { warning() {} },
    memoryBytes: () => 0,
    nowMs: () => 0,
  });
  aside.keepFiles("A test", [log.path], log.path);
  log.file.append(line(10));
  aside.detachLogs();
  expect(readFileSync(join(folder, "7-data-1", log.path)).equals(format.header)).toBe(true);
});

test("a torn end is saved, then overwritten, and only then cut off", () => {
  const path = join(newFolder(), "incr.aof");
  writeFileSync(path, "log torn");
  const seen: string[] = [];
  function* refill() {
    yield latin1("#####");
    seen.push(readFileSync(`${path}.cut`, "latin1"), readFileSync(path, "latin1"));
  }
  diskAppendFiles.cut(path, 3, `${path}.cut`, refill());
  expect([...seen, readFileSync(path, "latin1")]).toEqual([" torn", "log#####", "log"]);
});

unless(missingMount, test)(
  "a full disk refuses space and large writes, and the log stays whole",
  () => {
    const directory = mountDisk(2 * SIZE);
    try {
      using log = openLog(directory);
      expect(log.file.reserve(format.filler(SIZE, 4 * SIZE))).toBe(false);
      expect(log.file.append(line(SIZE))).toBeUndefined();
      expect(log.file.append(line(SIZE))).toBeDefined();
      expect(log.file.append(line(3))).toBeUndefined();
      expect(readFileSync(log.path).equals(concat([format.header, line(SIZE), line(3)]))).toBe(
        true,
      );
    } finally {
      unmount(directory);
    }
  },
);

test("a file that is closed during a sync counts as being freed until it is really closed", async () => {
  await until(() => !diskAppendFiles.isFreeing());
  const { file } = openLog();
  file.sync(() => undefined);
  file.close();
  expect(diskAppendFiles.isFreeing()).toBe(true);
  await until(() => !diskAppendFiles.isFreeing());
});
