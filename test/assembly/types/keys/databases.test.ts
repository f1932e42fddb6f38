/** Commands on whole databases. The replies are those of redis-server 7.0.15. */
import { expect } from "bun:test";
import {
  notInteger,
  syntaxError,
  testEngines,
  testReplies,
} from "../../../support/engine/transcript.ts";

testReplies("each database has its own keys; FLUSHDB empties one, FLUSHALL all", [
  ["RANDOMKEY", null],
  ["SET a 0", "OK"],
  ["SELECT 15", "OK"],
  ["MSET b 1 c 1", "OK"],
  ["DBSIZE", 2],
  ["FLUSHDB ASYNC", "OK"],
  ["DBSIZE", 0],
  ["SET b 1", "OK"],
  ["SELECT 0", "OK"],
  ["RANDOMKEY", "a"],
  ["FLUSHALL SYNC", "OK"],
  ["SELECT 15", "OK"],
  ["DBSIZE", 0],
]);

testEngines("RANDOMKEY on a primary returns no expired key, however many there are", (session) => {
  for (let index = 0; index < 3000; index++) session.call("SET", `old:${index}`, "1", "PX", "10");
  session.call("SET", "living", "1");
  session.nowMs += 100;
  expect(session.call("RANDOMKEY")).toBe("living");
});

testReplies("SWAPDB changes what a client sees", [
  ["SET k zero", "OK"],
  ["SWAPDB 0 1", "OK"],
  ["GET k", null],
  ["SELECT 1", "OK"],
  ["GET k", "zero"],
]);

testReplies("errors", [
  ["SELECT 16", { error: "ERR DB index is out of range" }],
  ["SELECT -1", { error: "ERR DB index is out of range" }],
  ["SELECT x", notInteger],
  ["SWAPDB x 0", { error: "ERR invalid first DB index" }],
  ["SWAPDB 0 x", { error: "ERR invalid second DB index" }],
  ["SWAPDB 0 16", { error: "ERR DB index is out of range" }],
  ["FLUSHDB NOW", syntaxError],
  ["FLUSHALL SYNC ASYNC", syntaxError],
]);
