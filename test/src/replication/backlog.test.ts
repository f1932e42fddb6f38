import { describe, expect, test } from "bun:test";
import { concat, latin1, latin1Text } from "../../../src/base/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import { DiskSnapshotFiles } from "../../../src/io/files/snapshot-files.ts";
import { StreamFiles } from "../../../src/node/replication/stream-files.ts";
import { Backlog } from "../../../src/replication/backlog.ts";
import { testSeed as seed } from "../../support/seed.ts";

function readAll(backlog: Backlog, from: number): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let at = from; ; ) {
    const part = backlog.view(at);
    if (part === null) return concat(parts);
    // What comes from a file is valid until the next call.
    parts.push(part.slice());
    at += part.length;
  }
}

const noReader = (): number => Number.POSITIVE_INFINITY;
const kib = 1024;

describe("backlog", () => {
  test("returns to its size when a slow reader has gone", () => {
    let reader = 0;
    const backlog = new Backlog(16 * kib, 0, () => reader);
    backlog.feed(new Uint8Array(1024 * kib));
    reader = noReader();
    backlog.shrink();
    expect(backlog.allocatedBytes).toBe(16 * kib);
  });

  test("counts positions from its start and returns the stored bytes", () => {
    const backlog = new Backlog(16 * kib, 100, noReader);
    expect(backlog.firstByteOffset).toBe(101);
    expect(backlog.canServe(100)).toBe(true);
    expect(backlog.view(100)).toBeNull();
    backlog.feed(latin1("hello"));
    backlog.feed(latin1(" world"));
    expect([backlog.start, backlog.end, backlog.histlen]).toEqual([100, 111, 11]);
    expect(latin1Text(readAll(backlog, 106))).toBe("world");
    expect(backlog.canServe(99)).toBe(false);
    expect(backlog.canServe(112)).toBe(false);
  });

  test("has at least 16 KiB", () => {
    expect(new Backlog(1, 0, noReader).size).toBe(16 * kib);
  });

  test("keeps at least its size and at most one more segment", () => {
    const backlog = new Backlog(64 * kib, 0, noReader);
    for (let i = 0; i < 5000; i++) backlog.feed(new Uint8Array(97));
    expect(backlog.histlen).toBeGreaterThanOrEqual(64 * kib);
    expect(backlog.histlen).toBeLessThanOrEqual(64 * kib + 2 * 16 * kib);
    expect(backlog.allocatedBytes).toBeLessThanOrEqual(64 * kib + 3 * 16 * kib);
  });

  test("keeps bytes for a slow reader, and frees them when it disconnects", () => {
    let reader = 10;
    const backlog = new Backlog(16 * kib, 0, () => reader);
    backlog.feed(latin1("0123456789after ten"));
    for (let i = 0; i < 100; i++) backlog.feed(new Uint8Array(4 * kib));
    expect(latin1Text(backlog.view(10)!.subarray(0, 9))).toBe("after ten");
    reader = Number.POSITIVE_INFINITY;
    backlog.trim();
    expect(backlog.canServe(10)).toBe(false);
    expect(backlog.allocatedBytes).toBeLessThanOrEqual(3 * 16 * kib);
  });

  test("shrinks at once and grows with new bytes", () => {
    const backlog = new Backlog(256 * kib, 0, noReader);
    for (let i = 0; i < 80; i++) backlog.feed(new Uint8Array(4 * kib));
    backlog.resize(16 * kib);
    expect(backlog.histlen).toBeLessThanOrEqual(32 * kib);
    backlog.resize(128 * kib);
    for (let i = 0; i < 80; i++) backlog.feed(new Uint8Array(4 * kib));
    expect(backlog.histlen).toBeGreaterThanOrEqual(128 * kib);
  });

  test("matches a model in 10 000 random operations", () => {
    const random = new Prng(seed);
    let reader = Number.POSITIVE_INFINITY;
    const logs: string[] = [];
    const log = { notice: () => undefined, warning: (text: string) => logs.push(text) };
    const limits = { fileBytes: 50 * kib, allBytes: 64 * 1024 * kib };
    const files = new StreamFiles(new DiskSnapshotFiles(), log, limits);
    const backlog = new Backlog(16 * kib, 0, () => reader, files);
    backlog.memoryBytes = 40 * kib;
    // The model keeps everything that was ever fed.
    const model = new Uint8Array(64 * 1024 * kib);
    let end = 0;
    for (let step = 0; step < 10_000; step++) {
      const choice = random.below(100);
      if (choice < 80) {
        const bytes = random.bytes(random.below(choice < 2 ? 60_000 : 900));
        model.set(bytes, end);
        end += bytes.length;
        backlog.feed(bytes);
      } else if (choice < 85) {
        backlog.resize(16 * kib + random.below(200 * kib));
      } else if (choice < 90) {
        reader = random.chance(0.3)
          ? Number.POSITIVE_INFINITY
          : Math.max(backlog.start, end - random.below(300_000));
      } else {
        const position = backlog.start + random.below(backlog.histlen + 1);
        const wanted = Buffer.from(model.subarray(position, end));
        const same = wanted.equals(readAll(backlog, position));
        expect(same, `seed ${seed}, step ${step}, position ${position}`).toBe(true);
      }
      const enough = backlog.histlen >= Math.min(end, 16 * kib);
      const forReader = reader === Number.POSITIVE_INFINITY || backlog.canServe(reader);
      const small = backlog.end - backlog.memoryStart <= backlog.memoryBytesMax + 60_000;
      expect(
        backlog.end === end && enough && forReader && small,
        `seed ${seed}, step ${step}`,
      ).toBe(true);
    }
    expect(logs).toEqual([]);
  });

  test("keeps bytes in memory when the files have no room, and drops what cannot be read", () => {
    const logs: string[] = [];
    const log = { notice: () => undefined, warning: (text: string) => logs.push(text) };
    const disk = new DiskSnapshotFiles();
    const limits = { fileBytes: 32 * kib, allBytes: 64 * kib };
    const files = new StreamFiles(disk, log, limits);
    const backlog = new Backlog(16 * kib, 0, () => 0, files);
    backlog.memoryBytes = 0;
    for (let i = 0; i < 100; i++) backlog.feed(new Uint8Array(4 * kib).fill(i));
    expect(logs).toHaveLength(7);
    expect(logs[0]).toContain("there is too much of it. It stays in memory");
    expect(backlog.memoryStart).toBe(64 * kib);
    expect(backlog.allocatedBytes).toBeGreaterThan(330 * kib);
    expect([...readAll(backlog, 0)].filter((byte, at) => byte !== at >> 12)).toEqual([]);
    const broken = { length: 0, read: () => new Uint8Array(), close: () => undefined };
    Object.assign((files as unknown as { parts: { source: unknown }[] }).parts[0]!, {
      source: broken,
    });
    expect(backlog.view(0)).toBeNull();
    expect(backlog.canServe(0)).toBe(false);
    expect(backlog.start).toBe(backlog.memoryStart);
  });
});
