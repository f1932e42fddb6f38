/** Arrays of integers. The replies are those of redis-server 7.0.15. */
import { testReplies } from "../../support/engine/transcript.ts";

testReplies("members stay sorted and distinct while their width grows at either end", [
  ["SADD s 5 -32768 32767 5", 3],
  ["SADD s 32768", 1],
  ["SADD s -2147483649", 1],
  ["SADD s 9223372036854775807", 1],
  ["SMEMBERS s", ["-2147483649", "-32768", "5", "32767", "32768", "9223372036854775807"]],
  ["SMISMEMBER s 5 6 32768 -2147483649", [1, 0, 1, 1]],
  ["SREM s 5 -2147483649 7", 2],
  ["SMEMBERS s", ["-32768", "32767", "32768", "9223372036854775807"]],
  ["OBJECT ENCODING s", "intset"],
]);

testReplies("a number that is wider than all members is not found by its low bits", [
  ["SADD s 1", 1],
  ["SMISMEMBER s 65537 4294967297", [0, 0]],
  ["SREM s 65537", 0],
]);
