/** String commands. The replies are those of redis-server 7.0.15. */
import { notInteger, testReplies, wrongType } from "../../../support/engine/transcript.ts";

testReplies("SET, GET and their variants", [
  ["GET k", null],
  ["SET k a", "OK"],
  ["SETNX k b", 0],
  ["SETNX n b", 1],
  ["GETSET k c", "a"],
  ["GETSET new c", null],
  ["STRLEN k", 1],
  ["STRLEN missing", 0],
  ["GETDEL k", "c"],
  ["GETDEL k", null],
  ["EXISTS k", 0],
]);

testReplies("MSETNX sets all keys or none", [
  ["MSET a 1 b 2 a 3", "OK"],
  ["MSETNX c 1 b 9", 0],
  ["MGET a b c", ["3", "2", null]],
  ["MSETNX c 1 d 2", 1],
  ["MGET c d", ["1", "2"]],
  ["MSET a 1 b", { error: "ERR wrong number of arguments for 'mset' command" }],
]);

testReplies("APPEND and SETRANGE extend a value, also an integer", [
  ["APPEND k 12", 2],
  ["APPEND k 34", 4],
  ["SETRANGE k 1 x", 4],
  ["SETRANGE k 6 y", 7],
  ["GET k", "1x34\0\0y"],
  ["SETRANGE missing 5 ", 0],
  ["EXISTS missing", 0],
  ["SETRANGE k -1 x", { error: "ERR offset is out of range" }],
  [
    "SETRANGE k 536870912 x",
    { error: "ERR string exceeds maximum allowed size (proto-max-bulk-len)" },
  ],
]);

testReplies("GETRANGE counts from both ends and cuts the range to the value", [
  ["SET k abcdef", "OK"],
  ["GETRANGE k 1 3", "bcd"],
  ["GETRANGE k -3 -1", "def"],
  ["GETRANGE k -100 100", "abcdef"],
  ["GETRANGE k 4 2", ""],
  ["GETRANGE missing 0 -1", ""],
  ["SET n 12345", "OK"],
  ["SUBSTR n 1 2", "23"],
  ["GETRANGE k a 1", notInteger],
]);

testReplies("SETEX and PSETEX set an expiry time; APPEND keeps it, and GETSET removes it", [
  ["SETEX k 100 v", "OK"],
  ["APPEND k w", 2],
  ["TTL k", 100],
  ["GETSET k v", "vw"],
  ["TTL k", -1],
  ["PSETEX k 50000 v", "OK"],
  ["TTL k", 50],
  ["SETEX k 0 v", { error: "ERR invalid expire time in 'setex' command" }],
  ["PSETEX k x v", notInteger],
]);

testReplies("a key of another type is refused, except by MGET and SET", [
  ["RPUSH l a", 1],
  ["GET l", wrongType],
  ["GETDEL l", wrongType],
  ["APPEND l a", wrongType],
  ["STRLEN l", wrongType],
  ["SET l v GET", wrongType],
  ["MGET l", [null]],
  ["SET l v", "OK"],
  ["TYPE l", "string"],
]);
