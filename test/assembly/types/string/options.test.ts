/** The options of SET and GETEX. The replies are those of redis-server 7.0.15. */
import { notInteger, syntaxError, testReplies } from "../../../support/engine/transcript.ts";

testReplies("NX, XX and GET", [
  ["SET k a XX", null],
  ["SET k a nx", "OK"],
  ["SET k b NX", null],
  ["SET k b NX GET", "a"],
  ["SET k c XX GET", "a"],
  ["GET k", "c"],
]);

testReplies("expiry times of SET", [
  ["SET k v EX 100", "OK"],
  ["SET k w KEEPTTL", "OK"],
  ["TTL k", 100],
  ["SET k v", "OK"],
  ["TTL k", -1],
  ["SET k v EXAT 4000000000", "OK"],
  ["PEXPIRETIME k", 4000000000000],
  ["SET k v PXAT 1", "OK"],
  ["GET k", null],
]);

testReplies("expiry times of GETEX", [
  ["SET k v", "OK"],
  ["GETEX k PX 50000", "v"],
  ["GETEX k", "v"],
  ["TTL k", 50],
  ["GETEX k PERSIST", "v"],
  ["TTL k", -1],
  ["GETEX k EXAT 1", "v"],
  ["EXISTS k", 0],
]);

testReplies("options that contradict each other, and invalid times", [
  ["SET k v NX XX", syntaxError],
  ["SET k v EX 1 PX 1", syntaxError],
  ["SET k v EX 1 KEEPTTL", syntaxError],
  ["SET k v EX", syntaxError],
  ["SET k v PERSIST", syntaxError],
  ["GETEX k NX", syntaxError],
  ["SET k v EX 0", { error: "ERR invalid expire time in 'set' command" }],
  ["SET k v EX 9223372036854775807", { error: "ERR invalid expire time in 'set' command" }],
  ["SET k v PX x", notInteger],
  ["EXISTS k", 0],
]);
