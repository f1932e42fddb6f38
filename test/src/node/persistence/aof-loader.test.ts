/** Loading the files of a manifest, without a server. */

import { expect, test } from "bun:test";
import type { NodeModules } from "../../../../src/node/modules.ts";
import { AofLoader, type AofLoadOutcome } from "../../../../src/node/persistence/aof-loader.ts";
import type { SnapshotFiles } from "../../../../src/node/persistence/files.ts";
import { RunningSum } from "../../../../src/persistence/position-sums.ts";
import { ReserveFormat } from "../../../../src/persistence/reserve-format.ts";

test("any number of empty increments is loaded, as rewrites that always fail leave them", () => {
  const clock = { nowMs: () => 0, monotonicMs: () => 0 };
  const empty = { length: 0, read: () => new Uint8Array(), close: () => undefined };
  const files = { open: () => empty } as unknown as SnapshotFiles;
  const outcomes: AofLoadOutcome[] = [];
  const loader = new AofLoader(
    { clock } as unknown as NodeModules,
    { sumOf: () => undefined, files } as unknown as ConstructorParameters<typeof AofLoader>[1],
    (outcome) => outcomes.push(outcome),
  );
  const increments = Array.from({ length: 100_000 }, (_, at) => ({ name: "e", sequence: at + 1 }));
  loader.load({ base: undefined, increments, history: [] }, "directory");
  expect(outcomes).toEqual([
    { ok: true, baseBytes: 0, baseMemory: 0, totalBytes: 0, database: 0, hasFailures: false },
  ]);
});

test("the search for a gap in a long log leaves time for other work", () => {
  const format = new ReserveFormat("0123abcd");
  const gap = 3 << 20;
  const synced = gap + 1024;
  const log = Buffer.alloc(synced, "v");
  log.set(format.header);
  log.set(format.filler(gap, gap + 512), gap);
  const bytes = Buffer.concat([log, format.syncMarker({ position: synced, syncedBytes: synced })]);
  let nowMs = 0;
  const read = (start, count) => {
    nowMs += 10;
    return bytes.subarray(start, start + count);
  };
  const files = { open: () => ({ length: bytes.length, read, close: () => undefined }) };
  const tasks = [];
  const outcomes = [];
  const node = {
    clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
    system: { soon: (task) => tasks.push(task) },
  };
  const loader = new AofLoader(node, { sumOf: () => undefined, files }, (outcome) =>
    outcomes.push(outcome),
  );
  const increments = [1, 2].map((sequence) => ({ name: "log", sequence }));
  loader.load({ base: undefined, increments, history: [] }, "directory");
  expect(outcomes).toEqual([]);
  for (const task of tasks) task();
  expect(tasks.length).toBeGreaterThan(4);
  expect(outcomes[0].fault.lines[0]).toContain(`has a gap at offset ${gap}.`);
});

test("a log with checksums is read once", () => {
  const commands = Buffer.from("*1\r\n$4\r\nPING\r\n".repeat(100_000));
  const sum = new RunningSum(0);
  sum.add(commands);
  const bytes = Buffer.concat([commands, sum.line()]);
  let readBytes = 0;
  const read = (start, count) => {
    const part = bytes.subarray(start, start + count);
    readBytes += part.length;
    return part;
  };
  const files = { open: () => ({ length: bytes.length, read, close: () => undefined }) };
  const node = {
    clock: { nowMs: () => 0, monotonicMs: () => 0 },
    configuration: { get: () => "" },
    log: { notice: () => undefined },
  };
  const openReplay = (source, start, { done }) => ({
    run() {
      for (let at = start; at < source.length; at += 65_536) source.read(at, 65_536);
      done({ end: "complete", failures: 0, database: 0 });
    },
  });
  const load = () => {
    const outcomes = [];
    const modules = { sumOf: () => undefined, files, openReplay };
    const loader = new AofLoader(node, modules, (outcome) => outcomes.push(outcome));
    loader.load({ increments: [{ name: "log", sequence: 1 }], history: [] }, "directory");
    return outcomes[0];
  };
  expect(load().ok).toBe(true);
  expect(readBytes / bytes.length).toBeWithin(1, 1.1);
  bytes.write("O", 9);
  expect(load().fault.lines[0]).toContain("does not match its checksum");
});
