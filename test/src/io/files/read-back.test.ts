import { afterAll, expect, test } from "bun:test";
import {
  appendFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { attempt } from "../../../../src/base/attempt.ts";
import { readBack } from "../../../../src/io/files/read-back.ts";
import { FileSum } from "../../../../src/persistence/file-sum.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-read-back-"));
const path = join(directory, "file");
const content = Buffer.alloc(5_000_001, "seven b");
const intact = { kind: "intact", isFromDisk: true };
afterAll(() => rmSync(directory, { recursive: true }));

function written() {
  writeFileSync(path, content);
  return { path, sum: new FileSum(content) };
}

test("a file may grow while it is read, and keeps its access time", async () => {
  const file = written();
  utimesSync(path, 1, 2);
  const reading = readBack(file);
  while (Bun.peek.status(reading) === "pending") {
    appendFileSync(path, "x");
    file.sum.add(Buffer.from("x"), file.sum.length);
    await new Promise(setImmediate);
  }
  expect(await reading).toEqual(intact);
  expect(statSync(path).atimeMs).toBe(1000);
});

const diskBytes = () =>
  Number(/^read_bytes: (\d+)/m.exec(readFileSync("/proc/self/io", "latin1"))[1]);
const isExt4 = statfsSync(directory).type === 0xef53;

test.skipIf(!isExt4 || attempt(diskBytes) === undefined)(
  "a cached file is read from the disk (on ext4, which counts that)",
  async () => {
    const file = written();
    const before = diskBytes();
    expect(await readBack(file)).toEqual(intact);
    expect(diskBytes() - before).toBeGreaterThan(content.length / 2);
  },
);

test.each([
  ["is missing", () => rmSync(path)],
  ["is cut short", () => writeFileSync(path, content.subarray(0, -1))],
  ["is longer than when it was written", () => appendFileSync(path, "\n")],
  [
    "does not match its checksum",
    () => writeFileSync(path, Buffer.from(content).fill(0, 5_000_000)),
  ],
])("a file that %s is damaged", async (reason, damage) => {
  const file = written();
  damage();
  expect(await readBack(file)).toEqual({ kind: "damaged", reason });
});

test("a read error is damage", async () => {
  expect(await readBack({ path: directory, sum: new FileSum(content) })).toEqual({
    kind: "damaged",
    reason: "cannot be read (Is a directory)",
  });
});
