/**
 * Small RDB files as each version of Redis and Valkey writes them, with the replies that show their content. The
 * numbers of types and records are spelled out here, so that a wrong constant in the engine is noticed.
 */
import type { Reply } from "./harness.ts";
import { NOW } from "./rdb.ts";
import {
  bytes,
  float64,
  int64,
  intset,
  key,
  length,
  listpack,
  rdbFile,
  streamId,
  text,
  textScore,
  ziplist,
  zipmap,
} from "./rdb-file.ts";

export interface Sample {
  readonly name: string;
  readonly file: Buffer;
  /** Commands and their replies after the file is loaded. */
  readonly shows: readonly (readonly [command: string, reply: Reply])[];
}

const later = NOW + 100_000;
const aux = (name: string, value: string): Buffer => bytes(250, text(name), text(value));
const select = (database: number): Buffer => bytes(254, length(database));

/** Two entries with the field `f`, 5-0 and 5-1, as one listpack of a stream. */
const entries = listpack(2, 0, 1, "f", 0, 2, 0, 0, "a", 4, 2, 0, 1, "b", 4);
const node = bytes(length(1), text(streamId(5, 0)), text(entries));
const facts = bytes(length(2), length(5), length(1));
const facts2 = bytes(facts, length(5), length(0), length(0), length(0), length(2));
/** The group `g` has delivered both entries; the consumer `c` has these. */
const group = (active: boolean, ...owned: readonly Buffer[]): Buffer =>
  bytes(
    text("g"),
    length(5),
    length(1),
    length(2),
    length(2),
    ...[0, 1].map((seq) => bytes(streamId(5, seq), int64(NOW - 1000), length(1))),
    length(1),
    text("c"),
    int64(NOW - 1000),
    active ? int64(NOW - 2000) : "",
    length(owned.length),
    ...owned,
  );
const both = [streamId(5, 0), streamId(5, 1)];
/** No producers: seconds, limit, number of producers, entries added, duplicates. */
const producers = (...each: readonly Buffer[]): Buffer =>
  bytes(length(100), length(100), length(each.length), ...each, length(3), length(1));
const rangeReply: Reply = [
  ["5-0", ["f", "a"]],
  ["5-1", ["f", "b"]],
];
const pendingReply: Reply = [2, "5-0", "5-1", [["c", "2"]]];

export const samples: readonly Sample[] = [
  {
    name: "Redis 2.4 (version 2)",
    file: rdbFile(
      "REDIS0002",
      select(0),
      key(0, "text", text("value")),
      bytes(253, int64(later / 1000).subarray(0, 4)),
      key(0, "short", text("lived")),
      key(1, "list", length(2), text("a"), text("b")),
      key(2, "set", length(2), text("a"), text("b")),
      key(3, "zset", length(3), text("a"), textScore(1.5), text("b"), textScore(Infinity)),
      text("c"),
      textScore(Number.NEGATIVE_INFINITY),
      key(4, "hash", length(1), text("f"), text("v")),
      key(9, "zipmap", text(zipmap(["f", "v"], ["g", "w"]))),
      key(10, "ziplist", text(ziplist("a", "b"))),
      key(11, "intset", text(intset(-5, 7))),
      key(12, "zset-ziplist", text(ziplist("a", "1", "b", "2.5"))),
    ),
    shows: [
      ["GET text", "value"],
      ["PEXPIRETIME short", later],
      ["LRANGE list 0 -1", ["a", "b"]],
      ["SMISMEMBER set a b c", [1, 1, 0]],
      ["ZRANGE zset 0 -1 WITHSCORES", ["c", "-inf", "a", "1.5", "b", "inf"]],
      ["HGETALL hash", ["f", "v"]],
      ["HGETALL zipmap", ["f", "v", "g", "w"]],
      ["LRANGE ziplist 0 -1", ["a", "b"]],
      ["SMEMBERS intset", ["-5", "7"]],
      ["ZRANGE zset-ziplist 0 -1 WITHSCORES", ["a", "1", "b", "2.5"]],
    ],
  },
  {
    name: "Redis 2.6 (version 6)",
    file: rdbFile(
      "REDIS0006",
      select(0),
      bytes(252, int64(later)),
      key(13, "hash", text(ziplist("f", "v"))),
      select(3),
      key(0, "compressed", 0xc3, length(9), length(100), "\x01aa\xe0W\0\x01aa"),
    ),
    shows: [
      ["HGETALL hash", ["f", "v"]],
      ["PEXPIRETIME hash", later],
      ["SELECT 3", "OK"],
      ["GET compressed", "a".repeat(100)],
    ],
  },
  {
    name: "Redis 3.2 (version 7)",
    file: rdbFile(
      "REDIS0007",
      aux("redis-ver", "3.2.13"),
      select(0),
      bytes(251, length(1), length(0)),
      key(14, "list", length(2), text(ziplist("a", "b")), text(ziplist("c"))),
    ),
    shows: [["LRANGE list 0 -1", ["a", "b", "c"]]],
  },
  {
    name: "Redis 4 (version 8)",
    file: rdbFile("REDIS0008", select(0), key(5, "zset", length(1), text("a"), float64(0.1))),
    shows: [["ZSCORE zset a", "0.1"]],
  },
  {
    name: "Redis 5 and 6 (version 9)",
    file: rdbFile(
      "REDIS0009",
      select(0),
      bytes(248, length(77)),
      key(0, "idle", text("v")),
      bytes(249, 9),
      key(0, "frequent", text("v")),
      key(
        15,
        "stream",
        node,
        facts,
        length(1),
        // Groups have no number of entries read yet.
        bytes(text("g"), length(5), length(1), length(0), length(0)),
      ),
    ),
    shows: [
      ["OBJECT IDLETIME idle", 77],
      ["GET frequent", "v"],
      ["XRANGE stream - +", rangeReply],
      ["XPENDING stream g", [0, null, null, null]],
    ],
  },
  {
    name: "Redis 7.0 (version 10)",
    file: rdbFile(
      "REDIS0010",
      aux("redis-ver", "7.0.15"),
      bytes(245, text("#!lua name=a\n")),
      select(0),
      key(16, "hash", text(listpack("f", 100))),
      key(17, "zset", text(listpack("a", 1, "b", "2.5"))),
      key(18, "list", length(2), length(2), text(listpack("a", 5)), length(1), text("plain")),
      key(19, "stream", node, facts2, length(1), group(false, ...both)),
    ),
    shows: [
      ["HGETALL hash", ["f", "100"]],
      ["ZRANGE zset 0 -1 WITHSCORES", ["a", "1", "b", "2.5"]],
      ["LRANGE list 0 -1", ["a", "5", "plain"]],
      ["XRANGE stream - +", rangeReply],
      ["XPENDING stream g", pendingReply],
    ],
  },
  {
    name: "Redis 7.2 and Valkey 8 (version 11)",
    file: rdbFile(
      "REDIS0011",
      aux("valkey-ver", "8.0.1"),
      select(0),
      key(20, "set", text(listpack("a", 5))),
      key(21, "stream", node, facts2, length(1), group(true, ...both)),
    ),
    shows: [
      ["SMISMEMBER set a 5 b", [1, 1, 0]],
      ["XPENDING stream g", pendingReply],
    ],
  },
  {
    name: "Redis 7.4 and 8.0 (version 12)",
    file: rdbFile(
      "REDIS0012",
      select(0),
      bytes(251, length(4), length(0)),
      bytes(244, length(3300), length(1), length(0)),
      key(
        22,
        "rc",
        length(2),
        length(later),
        text("f"),
        text("v"),
        length(0),
        text("g"),
        text("w"),
      ),
      key(23, "rc-small", text(listpack("f", "v", later, "g", "w", 0))),
      key(
        24,
        "table",
        int64(later),
        length(3),
        bytes(length(0), text("f"), text("v")),
        bytes(length(1), text("g"), text("w")),
        bytes(length(501), text("h"), text("x")),
      ),
      key(25, "small", int64(later), text(listpack("f", "v", later, "g", "w", 0))),
    ),
    shows: [
      ["HMGET rc f g", ["v", "w"]],
      ["HPEXPIRETIME rc FIELDS 2 f g", [later, -1]],
      ["HPEXPIRETIME rc-small FIELDS 2 f g", [later, -1]],
      ["HPEXPIRETIME table FIELDS 3 f g h", [-1, later, later + 500]],
      ["HPEXPIRETIME small FIELDS 2 f g", [later, -1]],
      ["HMGET small f g", ["v", "w"]],
    ],
  },
  {
    name: "Redis 8.6 (version 13)",
    file: rdbFile(
      "REDIS0013",
      select(0),
      // Metadata of a module class that may be ignored.
      bytes(243, length(1), 1, 0, 0, 0, length(5), text("data"), length(2), length(9), length(0)),
      key(0, "text", text("v")),
      key(
        26,
        "stream",
        node,
        facts2,
        length(1),
        group(true, ...both),
        producers(
          bytes(
            bytes(text("p"), length(2)),
            bytes(text("i"), length(5), length(0), text("j"), length(5), length(1)),
          ),
          bytes(text("q"), length(0)),
        ),
      ),
      key(0, "last", text("v")),
    ),
    shows: [
      ["MGET text last", ["v", "v"]],
      ["XRANGE stream - +", rangeReply],
      ["XPENDING stream g", pendingReply],
    ],
  },
  {
    name: "Redis 8.8 (version 14)",
    file: rdbFile(
      "REDIS0014",
      select(0),
      key(
        27,
        "stream",
        node,
        facts2,
        length(1),
        // The consumer has given one entry back.
        bytes(group(true, streamId(5, 1)), length(1), streamId(5, 0)),
        producers(),
      ),
      key(0, "last", text("v")),
    ),
    shows: [
      ["XPENDING stream g", [2, "5-0", "5-1", [["c", "1"]]]],
      ["XPENDING stream g - + 1", [["5-0", "", -1, 1]]],
      ["XCLAIM stream g d 0 5-0 JUSTID", ["5-0"]],
      ["GET last", "v"],
    ],
  },
  {
    name: "Redis 8.10 (version 15)",
    file: rdbFile(
      "REDIS0015",
      bytes(242, length(7), length(2), text("age"), text("name")),
      bytes(242, length(2), length(1), text("f")),
      select(0),
      key(30, "small", text(listpack(7, 42, "Ann"))),
      key(32, "table", length(7), text("43"), text("Bob")),
      key(32, "other", length(2), text("v")),
    ),
    shows: [
      ["HGETALL small", ["age", "42", "name", "Ann"]],
      ["HGETALL table", ["age", "43", "name", "Bob"]],
      ["HGETALL other", ["f", "v"]],
    ],
  },
  {
    name: "Valkey 9.0 (version 80)",
    file: rdbFile(
      "VALKEY080",
      aux("valkey-ver", "9.0.0"),
      // The slot of "foo" was being imported.
      bytes(
        243,
        text("m".repeat(40)),
        length(2),
        length(1),
        length(2),
        length(12182),
        length(12182),
      ),
      select(0),
      bytes(244, length(3300), length(1), length(0)),
      key(0, "foo", text("incomplete")),
      key(
        22,
        "hash",
        length(3),
        bytes(text("f"), text("v"), int64(-1)),
        bytes(text("g"), text("w"), int64(later)),
        bytes(text("h"), text("x"), int64(0)),
      ),
      key(0, "last", text("v")),
    ),
    shows: [
      ["EXISTS foo", 0],
      ["HMGET hash f g h", ["v", "w", null]],
      ["HPEXPIRETIME hash FIELDS 3 f g h", [-1, later, -2]],
      ["GET last", "v"],
    ],
  },
];

/** Records with data that Atoll does not have, by signature. */
export const foreign: readonly (readonly [name: string, signature: string, record: Buffer])[] = [
  [
    "a module's value",
    "REDIS0010",
    key(
      7,
      "gone",
      length(2 ** 40),
      length(5),
      text("abc"),
      length(3),
      "1234",
      length(4),
      float64(1),
      length(1),
      length(7),
      length(0),
    ),
  ],
  [
    "what a module keeps",
    "REDIS0010",
    bytes(247, length(2 ** 40), length(2), length(1), length(5), text("abc"), length(0)),
  ],
  [
    "metadata of a key",
    "REDIS0013",
    bytes(243, length(1), 0, 0, 0, 0, length(5), text("abc"), length(0)),
  ],
  [
    "a sparse array",
    "REDIS0014",
    key(
      28,
      "gone",
      length(4),
      length(1),
      length(9),
      length(0),
      length(0),
      text("long text"),
      length(1),
      length(1),
      int64(-5),
      length(2),
      length(2),
      float64(0.5),
      length(1000),
      length(3),
      text("x"),
    ),
  ],
  [
    "a hash of hashes",
    "VALKEY081",
    key(
      23,
      "gone",
      length(3),
      text("p"),
      length(2),
      text("f"),
      text("v"),
      text("g"),
      text("w"),
      text("q"),
      length(0),
      text("r"),
      length(1),
      text("f"),
      text("v"),
    ),
  ],
];
