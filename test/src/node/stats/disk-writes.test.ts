import { expect, test } from "bun:test";
import { DiskWrites } from "../../../../src/node/stats/disk-writes.ts";

const hourMs = 3_600_000;

test("bytes written are counted since the start and for 24 hours", () => {
  let nowMs = 1000 * hourMs;
  const clock = { steadyMs: () => nowMs } as ConstructorParameters<typeof DiskWrites>[0];
  const writes = new DiskWrites(clock);
  writes.add("aof", 5);
  nowMs += hourMs;
  writes.add("aof", 7);
  writes.add("rdb", 100);
  expect([writes.total("aof"), writes.lastDay("aof")]).toEqual([12, 12]);
  nowMs += 23 * hourMs;
  expect([writes.total("aof"), writes.lastDay("aof")]).toEqual([12, 7]);
  nowMs += 100 * hourMs;
  expect([writes.total("rdb"), writes.lastDay("rdb")]).toEqual([100, 0]);
});
