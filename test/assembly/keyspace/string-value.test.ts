/** The forms of string values. The replies are those of redis-server 7.0.15. */
import { testReplies } from "../../support/engine/transcript.ts";

testReplies("a value reads the same as an integer, as text, and after it was changed in place", [
  ["SET k -9223372036854775808", "OK"],
  ["OBJECT ENCODING k", "int"],
  ["STRLEN k", 20],
  ["APPEND k 0", 21],
  ["OBJECT ENCODING k", "raw"],
  ["GET k", "-92233720368547758080"],
  ["SET k 007", "OK"],
  ["OBJECT ENCODING k", "embstr"],
  ["GET k", "007"],
  ["SETRANGE k 0 1", 3],
  ["INCR k", 108],
  ["OBJECT ENCODING k", "int"],
]);
