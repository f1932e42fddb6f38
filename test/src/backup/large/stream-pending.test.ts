import { expect, test } from "bun:test";
import { CommandOutput } from "../../../../src/backup/large/command-output.ts";
import { writePending } from "../../../../src/backup/large/stream-pending.ts";
import { RdbDamage, RdbType } from "../../../../src/backup/rdb/format.ts";
import { RdbInput } from "../../../../src/backup/rdb/input.ts";
import { ByteSink } from "../../../../src/base/bytes/byte-sink.ts";
import { decode } from "../../../support/engine/harness.ts";
import { bytes, int64, length, streamId, text } from "../../../support/engine/rdb-file.ts";

/** Returns the commands for a group with the entries 1 to 5, in sections of two. */
function commandsFor(owned: number[], released: number[]): string[] {
  const list = (ids: number[]) => bytes(length(ids.length), ...ids.map((id) => streamId(id, 0)));
  const pending = [1, 2, 3, 4, 5].map((id) =>
    bytes(streamId(id, 0), int64(id * 100), length(id * 10)),
  );
  const consumer = bytes(text("c"), int64(0), int64(0), list(owned));
  const groups = bytes(1, text("g"), 5, 0, 5, 5, ...pending, 1, consumer, list(released));
  const input = new RdbInput().open((start) => [groups.subarray(start)]);
  const output = new CommandOutput("s", new ByteSink());
  Array.from(writePending(input, RdbType.Stream5, output, 2));
  return decode(Buffer.from(output.take().bytes).toString()).map((words) =>
    words.join(" ").replace(/( JUSTID)? FORCE FORCE/, ""),
  );
}

test("each entry keeps its owner, time and count across sections, and released ones their order", () => {
  expect(commandsFor([1, 3, 4], [5, 2])).toEqual([
    "XCLAIM s g c 0 1-0 TIME 100 RETRYCOUNT 10",
    "XNACK s g FAIL IDS 1 2-0 RETRYCOUNT 20",
    "XCLAIM s g c 0 3-0 TIME 300 RETRYCOUNT 30",
    "XCLAIM s g c 0 4-0 TIME 400 RETRYCOUNT 40",
    "XNACK s g FAIL IDS 1 5-0 RETRYCOUNT 50",
    "XNACK s g FAIL IDS 1 5-0",
    "XNACK s g FAIL IDS 1 2-0",
  ]);
});

test("an entry without an owner is damage", () => {
  expect(() => commandsFor([1, 3], [5, 2])).toThrow(RdbDamage);
});
