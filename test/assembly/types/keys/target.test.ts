/** Commands that store their result in a key. The replies are those of redis-server 7.0.15. */
import { testReplies } from "../../../support/engine/transcript.ts";

testReplies("the result replaces a value of any type, and its expiry time", [
  ["SADD s 1 2", 2],
  ["SET t text EX 100", "OK"],
  ["SUNIONSTORE t s", 2],
  ["TTL t", -1],
  ["SORT s STORE t", 2],
  ["TYPE t", "list"],
  ["ZUNIONSTORE t 1 s", 2],
  ["TYPE t", "zset"],
]);

testReplies("an empty result deletes the key", [
  ["MSET a 1 b 2 c 3", "OK"],
  ["SUNIONSTORE a missing", 0],
  ["SORT missing STORE b", 0],
  ["ZUNIONSTORE c 1 missing", 0],
  ["DBSIZE", 0],
]);
