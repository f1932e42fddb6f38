import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { matchedBytesMax } from "../../../src/base/limits.ts";
import { StreamMatcher } from "../../../src/persistence/stream-matcher.ts";
import { encodeCommand } from "../../../src/resp/command.ts";

const resp = (lines: string) =>
  lines
    .split(",")
    .filter(Boolean)
    .map((line) => (line === "_" ? "\n" : latin1Text(encodeCommand(line.split(" ")))))
    .join("");

function match(matcher, journal: string, database = 0) {
  const pieces = matcher.match(latin1(resp(journal)), database)?.pieces;
  return pieces?.map(({ offset, bytes }) => [offset, latin1Text(bytes)]);
}

function executed(stream: string) {
  const matcher = new StreamMatcher();
  matcher.add(latin1(resp(stream)), 1000 + resp(stream).length);
  return matcher;
}

test.each([
  ["INCR a,INCR b", "INCR a,INCR b", [["", "INCR a,INCR b"]]],
  ["PING,_,INCR a,ping", "INCR a", [["PING,_", "INCR a"]]],
  [
    "INCR a,REPLCONF GETACK *,INCR b",
    "INCR a,INCR b",
    [
      ["", "INCR a"],
      ["INCR a,REPLCONF GETACK *", "INCR b"],
    ],
  ],
  // A replica that is served from this file may need the SELECT that its own journal spares.
  ["SELECT 0,INCR a", "INCR a", [["", "SELECT 0,INCR a"]]],
  ["INCR a", "SELECT 0,INCR a", [["", "INCR a"]]],
  [
    "SELECT 1,INCR a,SELECT 1,INCR b",
    "SELECT 1,INCR a,INCR b",
    [["", "SELECT 1,INCR a,SELECT 1,INCR b"]],
  ],
])("the stream %s with the journal %s", (stream, journal, pieces) => {
  const expected = pieces.map(([before, text]) => [1000 + resp(before).length, resp(text)]);
  expect(match(executed(stream), journal)).toEqual(expected);
});

test.each([
  ["INCR a,DEL b,INCR c", "INCR a,INCR c"],
  ["INCR a", "INCR a,DEL own"],
  ["INCR a", "SELECT 1,INCR a"],
  ["SET a 1", "SET a 2"],
])("the stream %s differs from the journal %s", (stream, journal) => {
  expect(match(executed(stream), journal)).toBeUndefined();
});

test("a SELECT does not wait for its write", () => {
  const matcher = executed("INCR a,SELECT 1");
  const end = 1000 + resp("INCR a,SELECT 1").length;
  expect(matcher.match(latin1(resp("INCR a")), 0).database).toBe(1);
  expect(matcher.reached(end)).toBe(end);
  matcher.add(latin1(resp("INCR b")), end + resp("INCR b").length);
  expect(match(matcher, "SELECT 1,INCR b", 1)).toEqual([[end, resp("INCR b")]]);
});

test("a write beyond the bound is not kept for a comparison", () => {
  const write = `SET a ${"x".repeat(matchedBytesMax)}`;
  expect(match(executed(write), write)).toBeUndefined();
});
