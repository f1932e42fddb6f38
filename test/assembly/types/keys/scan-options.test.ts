/** The cursor and options of SCAN, SSCAN, HSCAN and ZSCAN. The replies are those of redis-server 7.0.15. */
import { notInteger, syntaxError, testReplies } from "../../../support/engine/transcript.ts";

testReplies("the last MATCH applies, and only to names", [
  ["HSET h a b b a", 2],
  ["HSCAN h 0 match a MATCH b", ["0", ["b", "a"]]],
  ["ZADD z 1 a 2 b", 2],
  ["ZSCAN z 0 MATCH a", ["0", ["a", "1"]]],
]);

testReplies("errors; a missing key is noticed before the options", [
  ["SADD s 1", 1],
  ["SCAN x", { error: "ERR invalid cursor" }],
  ["SSCAN s 1x", { error: "ERR invalid cursor" }],
  ["SCAN 0 COUNT 0", syntaxError],
  ["SCAN 0 COUNT x", notInteger],
  ["SCAN 0 MATCH", syntaxError],
  ["SSCAN s 0 TYPE set", syntaxError],
  ["SSCAN missing 0 COUNT 0", ["0", []]],
]);
