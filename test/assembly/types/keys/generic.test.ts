/** Commands on keys of any type. The replies are those of redis-server 7.0.15. */
import { syntaxError, testReplies } from "../../../support/engine/transcript.ts";

testReplies("EXISTS and TOUCH count a key each time, DEL and UNLINK once", [
  ["MSET a 1 b 2 c 3", "OK"],
  ["EXISTS a a missing", 2],
  ["TOUCH a a missing", 2],
  ["DEL a a missing", 1],
  ["UNLINK b c c", 2],
  ["DBSIZE", 0],
]);

testReplies("TYPE", [
  ["SET a 1", "OK"],
  ["RPUSH b 1", 1],
  ["SADD c 1", 1],
  ["HSET d f 1", 1],
  ["ZADD e 1 m", 1],
  ["XADD f 1-1 f 1", "1-1"],
  ["TYPE a", "string"],
  ["TYPE b", "list"],
  ["TYPE c", "set"],
  ["TYPE d", "hash"],
  ["TYPE e", "zset"],
  ["TYPE f", "stream"],
  ["TYPE missing", "none"],
]);

testReplies("RENAME replaces the target and takes the expiry time along", [
  ["SET a 1 EX 100", "OK"],
  ["RPUSH b x", 1],
  ["RENAMENX a b", 0],
  ["RENAME a a", "OK"],
  ["RENAME a b", "OK"],
  ["MGET a b", [null, "1"]],
  ["TTL b", 100],
  ["RENAMENX b c", 1],
  ["RENAME missing x", { error: "ERR no such key" }],
]);

testReplies("COPY makes an independent value", [
  ["RPUSH a x", 1],
  ["EXPIRE a 100", 1],
  ["COPY a b", 1],
  ["RPUSH a y", 2],
  ["COPY a b", 0],
  ["LRANGE b 0 -1", ["x"]],
  ["TTL b", 100],
  ["COPY a b REPLACE", 1],
  ["LLEN b", 2],
  ["COPY a a", { error: "ERR source and destination objects are the same" }],
  ["COPY a a DB 1", 1],
  ["COPY a a DB 16", { error: "ERR DB index is out of range" }],
  ["COPY a b NOW", syntaxError],
]);

testReplies("MOVE never replaces a key", [
  ["SET k 0 EX 100", "OK"],
  ["MOVE k 0", { error: "ERR source and destination objects are the same" }],
  ["MOVE k 16", { error: "ERR DB index is out of range" }],
  ["MOVE k 1", 1],
  ["SET k other", "OK"],
  ["MOVE k 1", 0],
  ["SELECT 1", "OK"],
  ["GET k", "0"],
  ["TTL k", 100],
]);
