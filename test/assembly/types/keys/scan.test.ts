/** KEYS and SCAN. Walks while keys change are in `test/assembly/keyspace/walk.slow.test.ts`. The replies are those of redis-server 7.0.15. */
import { testReplies } from "../../../support/engine/transcript.ts";

testReplies("KEYS takes a pattern", [
  ["MSET one 1 two 2 t*o 3", "OK"],
  ["KEYS o*", ["one"]],
  ["KEYS t[u-x]?", ["two"]],
  ["KEYS t\\*o", ["t*o"]],
  ["KEYS one", ["one"]],
  ["KEYS on", []],
]);

testReplies("SCAN filters by pattern and type", [
  ["SCAN 0", ["0", []]],
  ["MSET one 1 two 2", "OK"],
  ["RPUSH other x", 1],
  ["SCAN 0 COUNT 100000 MATCH t*", ["0", ["two"]]],
  ["SCAN 0 COUNT 100000 TYPE LIST", ["0", ["other"]]],
  ["SCAN 0 COUNT 100000 MATCH o* TYPE string", ["0", ["one"]]],
  ["SCAN 0 COUNT 100000 TYPE hash", ["0", []]],
]);
