/** Integers among the arguments of a command. The replies are those of redis-server 7.0.15. */
import { notInteger, testReplies } from "../../support/engine/transcript.ts";

testReplies("only the strict form of 64 bits is an integer", [
  ["SET k abc", "OK"],
  ["GETRANGE k -9223372036854775808 9223372036854775807", "abc"],
  ["GETRANGE k 0 9223372036854775808", notInteger],
  ["GETRANGE k +0 1", notInteger],
  ["GETRANGE k -0 1", notInteger],
  ["GETRANGE k 00 1", notInteger],
  ["GETRANGE k 0 ", notInteger],
]);
