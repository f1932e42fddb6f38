/** Loading the files of a manifest, without a server. */
import { expect, test } from "bun:test";
import type { NodeModules } from "../../../../src/node/modules.ts";
import { AofLoader, type AofLoadOutcome } from "../../../../src/node/persistence/aof-loader.ts";
import type { SnapshotFiles } from "../../../../src/node/persistence/files.ts";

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
