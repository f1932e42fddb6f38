import { expect, test } from "bun:test";
import { ByteQueue } from "../../../../src/base/bytes/byte-queue.ts";
import { seeded } from "../../../support/run/seed.ts";

test("bytes leave in their order, however they are divided", () => {
  const random = seeded(1);
  const lengths = [1, 9, 32_768, 65_535, 65_536, 65_537, 1_500_000];
  const anyLength = () => lengths[random() % lengths.length];
  const stream = Buffer.alloc(20_000_000, Uint8Array.from({ length: 1009 }, random));
  const queue = new ByteQueue();
  for (let added = 0, taken = 0; taken < stream.length;) {
    const piece = Buffer.from(stream.subarray(added, added + anyLength()));
    queue.add(piece);
    added += piece.length;
    piece.fill(0);
    for (const end = Math.min(added, taken + anyLength()); taken < end;) {
      const part = queue.take(end - taken);
      expect(stream.subarray(taken, Math.min(end, taken + part.length)).equals(part)).toBe(true);
      taken += part.length;
    }
    expect(queue.length).toBe(added - taken);
  }
});

test("its blocks are used again, and about a megabyte of them is kept", () => {
  const queue = new ByteQueue();
  const buffers = new Set<ArrayBufferLike>();
  const pass = (length: number) => {
    queue.add(new Uint8Array(length));
    while (queue.length > 0) buffers.add(queue.take(length).buffer);
  };
  for (let round = 0; round < 10; round++) pass(512 * 1024);
  expect(buffers.size).toBe(8);
  pass(8_000_000);
  expect([...buffers].filter((buffer) => buffer.byteLength > 0)).toHaveLength(17);
});
