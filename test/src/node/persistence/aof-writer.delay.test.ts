/** What a crash of the process can lose with `appendfsync everysec`: the writes that wait in memory during a sync. */
import { expect, test } from "bun:test";
import { AofWriter } from "../../../../src/node/persistence/aof-writer.ts";

test("writes wait for a sync that does not end for two seconds, and no longer", () => {
  const ignore = (): undefined => undefined;
  let nowMs = 0;
  let written = 0;
  let delays = 0;
  const writer = new AofWriter(
    { length: 0, append: () => void written++, syncNow: ignore, sync: ignore, close: ignore },
    {
      policy: "everysec",
      maySync: true,
      monotonicMs: () => nowMs,
      takeOffset: () => 0,
      onWritten: ignore,
      onSynced: ignore,
      onFailure: ignore,
      onRecovered: ignore,
      onLost: ignore,
      onDelayed: () => delays++,
    },
  );
  const tickAt = (timeMs: number): number[] => {
    nowMs = timeMs;
    writer.tick();
    return [written, delays];
  };
  writer.append(new Uint8Array(1));
  expect(tickAt(1000)).toEqual([1, 0]);
  writer.append(new Uint8Array(1));
  expect(tickAt(2999)).toEqual([1, 0]);
  // A later write does not extend the wait.
  writer.append(new Uint8Array(1));
  expect(tickAt(3000)).toEqual([3, 1]);
});
