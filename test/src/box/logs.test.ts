import { expect, test } from "bun:test";
import {
  closeSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { boxLogBytesMax } from "../../../src/base/limits.ts";
import { LogTrimmer } from "../../../src/box/logs.ts";
import { missingMount, mountDisk, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

test("a long log gets one older file, and its process continues at the beginning", () => {
  const directory = newFolder();
  const path = join(directory, "atoll.log");
  const log = openSync(path, "a");
  const trimmer = new LogTrimmer();
  const trimAt = (size: number, minutes: number): string[] => {
    ftruncateSync(log, size);
    trimmer.trim([join(directory, "missing.log"), path], minutes * 60_000);
    return readdirSync(directory).sort();
  };
  expect(trimAt(boxLogBytesMax, 0)).toEqual(["atoll.log"]);
  trimAt(boxLogBytesMax + 1, 1);
  expect(trimAt(boxLogBytesMax + 2, 2)).toEqual(["atoll.log", "atoll.log.1"]);
  writeSync(log, "next\n");
  closeSync(log);
  expect(readFileSync(path, "utf8")).toBe("next\n");
  expect(statSync(`${path}.1`).size).toBe(boxLogBytesMax + 2);
});

unless(missingMount, test)("a long log is cut also if the disk has no room for its copy", () => {
  const directory = mountDisk(boxLogBytesMax + 65_536);
  try {
    const path = join(directory, "atoll.log");
    writeFileSync(path, Buffer.alloc(boxLogBytesMax + 1, "x"));
    new LogTrimmer().trim([path], 0);
    expect(statSync(path).size).toBe(0);
  } finally {
    unmount(directory);
  }
});
