import { expect, test } from "bun:test";
import { judgeRoom } from "../../../src/persistence/room.ts";

const MB = 1024 * 1024;

test.each([
  // Free room, files, memory, and the last two after the last rewrite, in MB.
  ["a large disk", 9000, 31, 17, 16, 17, false, false],
  ["overwrites with room to spare", 30, 20, 17, 16, 17, false, false],
  ["overwrites that near the room of a rewrite", 23, 27, 17, 16, 17, true, false],
  ["a small disk just after a rewrite", 22, 16.5, 17, 16, 17, false, false],
  ["data that only grows", 42, 36, 37, 16, 17, false, false],
  ["a rewrite that no longer fits", 10, 30, 17, 16, 17, false, true],
  ["much data from short commands", 20, 1, 30, 0, 1, false, true],
  ["data that compresses", 40, 12, 500, 10, 500, false, false],
  ["data that was deleted", 7, 100, 1, 100, 100, true, false],
])("%s", (_, free, files, memory, base, baseMemory, isDue, isShort) => {
  const room = judgeRoom({
    freeBytes: free * MB,
    fileBytes: files * MB,
    usedMemory: memory * MB,
    baseBytes: base * MB,
    baseMemory: baseMemory * MB,
  });
  expect([room.isDue, room.missingBytes > 0]).toEqual([isDue, isShort]);
});
