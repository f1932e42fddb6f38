/** Tests the files of snapshots: why one could not be completed, and the memory that reading one takes. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskSnapshotFiles } from "../../../../src/io/files/snapshot-files.ts";
import type { SnapshotFile } from "../../../../src/node/persistence/files.ts";

const previous = process.cwd();
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "atoll-snapshot-files-"));
  process.chdir(directory);
});

afterEach(() => {
  process.chdir(previous);
  rmSync(directory, { recursive: true });
});

function create(): SnapshotFile {
  const file = new DiskSnapshotFiles().create("test", "dump.rdb");
  if (typeof file === "string") throw new Error(file);
  return file;
}

function commit(file: SnapshotFile): Promise<string | undefined> {
  return new Promise((resolve) => file.commit("dump.rdb", resolve));
}

test("a file that is discarded during fsync is deleted", async () => {
  const file = create();
  const committed = commit(file);
  file.discard();
  expect(await committed).toBe("it was discarded");
  expect(readdirSync(directory)).toEqual([]);
});

test("a save names the cause if dbfilename has become empty meanwhile", async () => {
  const failure = await new Promise((resolve) => create().commit("", resolve));
  expect(failure).toContain("dbfilename is empty");
  expect(readdirSync(directory)).toEqual([]);
});

test("a link in the place of the temporary file is not followed", async () => {
  writeFileSync("other", "text");
  symlinkSync("other", `temp-test-${process.pid}.1.rdb`);
  expect(await commit(create())).toBeUndefined();
  expect(readFileSync("other", "latin1")).toBe("text");
});

test("files of processes that were killed are deleted, but none that is being written", () => {
  const file = create();
  const [written] = readdirSync(directory) as [string];
  writeFileSync("temp-bgsave-1.7.rdb", "REDIS");
  writeFileSync("temp-mine.rdb", "");
  expect(new DiskSnapshotFiles().removeAbandoned()).toEqual(["temp-bgsave-1.7.rdb"]);
  expect(readdirSync(directory).sort()).toEqual(["temp-mine.rdb", written]);
  file.discard();
});

test("reading a long file collects garbage without waiting for the event loop", async () => {
  writeFileSync("long", Buffer.alloc(9 * 1024 * 1024));
  const source = new DiskSnapshotFiles().open("long");
  Bun.gc(true);
  const garbage = Array.from({ length: 100 }, () => new WeakRef({}));
  // A new weak reference keeps its object until the current job ends.
  await new Promise(setImmediate);
  for (let at = 0; at < source.length;) at += source.read(at, 65_536).length;
  source.close();
  // The runtime may find a few stale pointers on the stack.
  expect(garbage.filter((each) => each.deref() !== undefined).length).toBeLessThan(10);
});
