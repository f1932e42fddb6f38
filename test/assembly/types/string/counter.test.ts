/** INCR and related commands. The replies are those of redis-server 7.0.15. */
import { notInteger, testReplies, wrongType } from "../../../support/engine/transcript.ts";

testReplies("a missing key counts from zero, and the expiry time stays", [
  ["INCR n", 1],
  ["INCRBY n 41", 42],
  ["EXPIRE n 100", 1],
  ["DECR n", 41],
  ["DECRBY n 50", -9],
  ["GET n", "-9"],
  ["TTL n", 100],
]);

testReplies("a result beyond 64 bits is refused and changes nothing", [
  ["SET n 9223372036854775807", "OK"],
  ["INCR n", { error: "ERR increment or decrement would overflow" }],
  ["GET n", "9223372036854775807"],
  ["SET n -9223372036854775808", "OK"],
  ["DECR n", { error: "ERR increment or decrement would overflow" }],
  ["DECRBY zero -9223372036854775808", { error: "ERR decrement would overflow" }],
  ["EXISTS zero", 0],
]);

testReplies("only integers in the strict form count", [
  ["MSET a 01 b +1 c 1.0", "OK"],
  ["INCR a", notInteger],
  ["INCR b", notInteger],
  ["INCR c", notInteger],
  ["INCRBY n 1.5", notInteger],
  ["RPUSH l 1", 1],
  ["INCR l", wrongType],
]);

testReplies("INCRBYFLOAT writes no exponent and no trailing zeros", [
  ["INCRBYFLOAT f 10.5", "10.5"],
  ["INCRBYFLOAT f 0.25", "10.75"],
  ["INCRBYFLOAT f 5.0e3", "5010.75"],
  ["INCRBYFLOAT f -0.75", "5010"],
  ["INCR f", 5011],
  ["INCRBYFLOAT f x", { error: "ERR value is not a valid float" }],
  ["INCRBYFLOAT f inf", { error: "ERR increment would produce NaN or Infinity" }],
  ["GET f", "5011"],
]);
