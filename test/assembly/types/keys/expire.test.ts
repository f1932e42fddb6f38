/** The EXPIRE and TTL commands, and PERSIST. The replies are those of redis-server 7.0.15. */
import { notInteger, testReplies } from "../../../support/engine/transcript.ts";

testReplies("times are set and read in each unit", [
  ["TTL k", -2],
  ["EXPIRE k 100", 0],
  ["SET k v", "OK"],
  ["TTL k", -1],
  ["EXPIRETIME k", -1],
  ["PEXPIRE k 50000", 1],
  ["TTL k", 50],
  ["EXPIREAT k 4000000000", 1],
  ["PEXPIRETIME k", 4000000000000],
  ["PEXPIREAT k 4000000000999", 1],
  ["EXPIRETIME k", 4000000001],
  ["PERSIST k", 1],
  ["PERSIST k", 0],
  ["PTTL k", -1],
]);

testReplies("for GT and LT, no expiry time is later than any", [
  ["SET k v", "OK"],
  ["EXPIRE k 100 XX", 0],
  ["EXPIRE k 100 GT", 0],
  ["EXPIRE k 100 LT", 1],
  ["EXPIRE k 200 NX", 0],
  ["EXPIRE k 200 LT", 0],
  ["EXPIRE k 200 XX GT", 1],
  ["TTL k", 200],
]);

testReplies("a time in the past deletes the key", [
  ["MSET a 1 b 2", "OK"],
  ["EXPIRE a -1", 1],
  ["PEXPIREAT b 1", 1],
  ["DBSIZE", 0],
]);

testReplies("errors", [
  ["SET k v", "OK"],
  ["EXPIRE k x", notInteger],
  [
    "EXPIRE k 1 NX XX",
    { error: "ERR NX and XX, GT or LT options at the same time are not compatible" },
  ],
  ["EXPIRE k 1 GT LT", { error: "ERR GT and LT options at the same time are not compatible" }],
  ["EXPIRE k 1 SOON", { error: "ERR Unsupported option SOON" }],
  ["EXPIRE k 9223372036854775807", { error: "ERR invalid expire time in 'expire' command" }],
  ["PEXPIRE k 9223372036854775807", { error: "ERR invalid expire time in 'pexpire' command" }],
  ["TTL k", -1],
]);
