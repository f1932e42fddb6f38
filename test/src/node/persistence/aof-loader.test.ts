/** Loading the files of a manifest, without a server. */

import { expect, test } from "bun:test";
import type { NodeModules } from "../../../../src/node/modules.ts";
import { AofLoader, type AofLoadOutcome } from "../../../../src/node/persistence/aof-loader.ts";
import type { SnapshotFiles } from "../../../../src/node/persistence/files.ts";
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
