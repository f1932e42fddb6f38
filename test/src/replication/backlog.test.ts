import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { concat, latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { DiskSnapshotFiles } from "../../../src/io/files/snapshot-files.ts";
import { StreamFiles } from "../../../src/node/replication/stream-files.ts";
import { Backlog } from "../../../src/replication/backlog.ts";
import { between, forAll, noise, stepsOf, weighted } from "../../support/run/property.ts";

function readAll(backlog: Backlog, from: number): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let at = from; ;) {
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

  test("matches a model in 10 000 random operations", async () => {
    const operations = weighted(
      [78, fc.record({ feed: noise(899) })],
      [2, fc.record({ feed: noise(59_999) })],
      [5, fc.record({ resize: between(16 * kib, 216 * kib) })],
      [5, fc.record({ readerBehind: fc.option(fc.nat(300_000), { freq: 3 }) })],
      [10, fc.record({ readAt: fc.nat() })],
    );
    // The model keeps everything that was ever fed.
    const model = new Uint8Array(64 * 1024 * kib);
    await forAll(2, stepsOf(operations, 5000), (steps) => {
      let reader = noReader();
      const logs: string[] = [];
      const log = { notice: () => undefined, warning: (text: string) => logs.push(text) };
      const limits = { fileBytes: 50 * kib, allBytes: 64 * 1024 * kib };
      const files = new StreamFiles(new DiskSnapshotFiles(), log, limits);
      const backlog = new Backlog(16 * kib, 0, () => reader, files);
      backlog.memoryBytes = 40 * kib;
      let end = 0;
      for (const step of steps) {
        if ("feed" in step) {
          model.set(step.feed, end);
          end += step.feed.length;
          backlog.feed(step.feed);
        } else if ("resize" in step) backlog.resize(step.resize);
        else if ("readAt" in step) {
          const position = backlog.start + (step.readAt % (backlog.histlen + 1));
          expect(Buffer.compare(readAll(backlog, position), model.subarray(position, end))).toBe(0);
        } else if (step.readerBehind === null) reader = noReader();
        else reader = Math.max(backlog.start, end - step.readerBehind);
        expect(backlog.end).toBe(end);
        expect(backlog.histlen).toBeGreaterThanOrEqual(Math.min(end, 16 * kib));
        expect(reader === noReader() || backlog.canServe(reader)).toBe(true);
        expect(end - backlog.memoryStart).toBeLessThanOrEqual(backlog.memoryBytesMax + 60_000);
      }
      expect(logs).toEqual([]);
    });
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
    expect(logs[0]).toContain("have reached their total size limit. It stays in memory");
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
