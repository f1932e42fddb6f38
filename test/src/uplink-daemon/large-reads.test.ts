import { expect, test } from "bun:test";
import { LargeReads } from "../../../src/uplink-daemon/large-reads.ts";

test("one large entry is read at a time, and a huge one in memory leaves room for 4 MB of others", () => {
  const reads = new LargeReads();
  const sizes = [30e6, 20e6, 3e6, 2e6];
  const keys = sizes.map(() => ({ track: { heldBytes: 0 } }));
  for (const [at, key] of keys.entries()) reads.enqueue(key, sizes[at]);
  for (let key = reads.next; key !== undefined; key = reads.next) {
    key.track.heldBytes = reads.begin(key);
    expect(reads.next).toBeUndefined();
    reads.end(key);
  }
  expect(keys.map(({ track }) => track.heldBytes)).toEqual([30e6, 0, 3e6, 0]);
  keys[0].track.heldBytes = 0;
  expect(reads.next).toBe(keys[1]);
});
