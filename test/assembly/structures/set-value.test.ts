/** The two encodings of sets. The replies are those of redis-server 7.0.15. */
import { testReplies } from "../../support/engine/transcript.ts";

testReplies("text turns an array of integers into a hash table, for good", [
  ["SADD s 1 2", 2],
  ["OBJECT ENCODING s", "intset"],
  ["SADD s 01", 1],
  ["OBJECT ENCODING s", "hashtable"],
  ["SMISMEMBER s 1 2 01 02", [1, 1, 1, 0]],
  ["SREM s 01", 1],
  ["OBJECT ENCODING s", "hashtable"],
]);

testReplies("a copy has the same encoding and its own members", [
  ["SADD ints 1 2", 2],
  ["SADD texts a b", 2],
  ["COPY ints i", 1],
  ["COPY texts t", 1],
  ["SREM ints 1", 1],
  ["DEL texts", 1],
  ["SMEMBERS i", ["1", "2"]],
  ["SMISMEMBER t a b", [1, 1]],
  ["OBJECT ENCODING i", "intset"],
  ["OBJECT ENCODING t", "hashtable"],
]);
