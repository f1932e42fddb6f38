/** The writer of the append-only file: the times that it reports for LATENCY, and when it calls a write durable. */
import { expect, test } from "bun:test";
import { AofWriter, type AofWriterHost } from "../../../../src/node/persistence/aof-writer.ts";
import type { AppendFile } from "../../../../src/node/persistence/append-files.ts";

test("how long writes and syncs take, and whether the disk was busy", () => {
  let nowMs = 0;
  let endSync: (() => void) | undefined;
  const file = {
    length: 0,
    append: () => {
      nowMs += 3;
      return undefined;
    },
    syncNow: () => {
      nowMs += 40;
      return undefined;
    },
    sync: (done: (failure: string | undefined) => void) => {
      endSync = () => done(undefined);
    },
    close: () => {},
  } as unknown as AppendFile;
  const reported: unknown[] = [];
  const host: AofWriterHost = {
    policy: "no",
    maySync: true,
    monotonicMs: () => nowMs,
    takeOffset: () => 7,
    onWritten: (bytes, tookMs, isSyncing) => reported.push(["written", bytes, tookMs, isSyncing]),
    onSynced: (offset, waitedMs) => reported.push(["synced", offset, waitedMs]),
    onFailure: () => {},
    onRecovered: () => {},
    onLost: () => {},
    onDelayed: () => {},
  };
  const writer = new AofWriter(file, host);
  writer.append(new Uint8Array(5));
  expect(writer.syncNow()).toBe(true);
  expect(reported.splice(0)).toEqual([
    ["written", 5, 3, false],
    ["synced", 7, 40],
  ]);

  const busy = new AofWriter(file, { ...host, policy: "everysec" });
  busy.append(new Uint8Array(1));
  nowMs += 2000;
  busy.tick();
  busy.append(new Uint8Array(2));
  nowMs += 5000;
  busy.tick();
  expect(reported.splice(0)).toEqual([
    ["written", 1, 3, false],
    ["written", 2, 3, true],
  ]);
  endSync?.();
  expect(reported).toEqual([["synced", 7, 0]]);
});

/** A writer with `appendfsync always` whose syncs in the background end when the test says so. */
function slowWriter(shareBytes?: number) {
  const calls: string[] = [];
  const running: ((failure: string | undefined) => void)[] = [];
  const file = (name: string): AppendFile => ({
    length: 0,
    append: () => void calls.push(`append to ${name}`),
    syncNow: () => void calls.push(`sync ${name}`),
    sync: (done) => void running.push(done),
    close: () => {},
  });
  let offset = 0;
  const writer = new AofWriter(file("first"), {
    policy: "always",
    shareBytes,
    maySync: true,
    monotonicMs: () => 0,
    takeOffset: () => ++offset,
    onWritten: () => {},
    onSynced: (synced) => calls.push(`synced ${synced}`),
    onFailure: () => {},
    onRecovered: () => calls.push("recovered"),
    onLost: (cause, reason) => calls.push(`lost: ${cause}, ${reason}`),
    onDelayed: () => {},
  });
  writer.append(new Uint8Array(1));
  calls.length = 0;
  return { writer, calls, file, endSync: (failure?: string) => running.shift()?.(failure) };
}

test("a write is not on disk while its sync runs, and a slow sync takes no offset back", () => {
  const { writer, calls, endSync } = slowWriter();
  writer.requestSync();
  writer.tick();
  expect(writer.isDirty).toBe(true);
  expect(writer.syncNow()).toBe(true);
  expect(writer.isDirty).toBe(false);
  endSync();
  expect(calls).toEqual(["sync first", "synced 2"]);
});

test("nothing follows a file whose last sync has failed", () => {
  const { writer, calls, file, endSync } = slowWriter();
  writer.switchTo(file("second"));
  expect(writer.isDirty).toBe(true);
  writer.append(new Uint8Array(1));
  endSync("Input/output error");
  writer.append(new Uint8Array(1));
  writer.requestSync();
  writer.tick();
  expect(writer.syncNow()).toBe(false);
  expect(calls).toEqual(["lost: sync, Input/output error"]);
});

test("short writes that a sync has held reach the file whole, with few calls", () => {
  const { writer, file, endSync } = slowWriter();
  const written: Buffer[] = [];
  writer.switchTo({ ...file("next"), append: (bytes) => void written.push(Buffer.from(bytes)) });
  const parts = Array.from({ length: 5000 }, (_, at) => Buffer.alloc(at === 99 ? 70_000 : 40, at));
  for (const part of parts) writer.append(part);
  endSync();
  expect(Buffer.concat(written).equals(Buffer.concat(parts))).toBe(true);
  expect(written.length).toBeLessThan(20);
});

test("no more than the node's share waits for a busy disk", () => {
  const { writer } = slowWriter(1000);
  writer.startSync();
  writer.append(new Uint8Array(1000));
  expect(writer.bufferBytes).toBe(1000);
  writer.append(new Uint8Array(1));
  expect([writer.bufferBytes, writer.isLost]).toEqual([0, false]);
});
