/** The commands of streams together. The replies are those of redis-server 7.0.15. */
import { testReplies } from "../../../support/engine/transcript.ts";

testReplies("entries are added, read, delivered, acknowledged and deleted", [
  ["XADD s 1-1 a 1", "1-1"],
  ["XADD s 1-* b 2", "1-2"],
  ["XADD s 2-0 c 3", "2-0"],
  ["XRANGE s (1-1 + COUNT 1", [["1-2", ["b", "2"]]]],
  ["XREVRANGE s + - COUNT 1", [["2-0", ["c", "3"]]]],
  ["XREAD STREAMS s 1-2", [["s", [["2-0", ["c", "3"]]]]]],
  ["XGROUP CREATE s g 0", "OK"],
  [
    "XREADGROUP GROUP g ann COUNT 2 STREAMS s >",
    [
      [
        "s",
        [
          ["1-1", ["a", "1"]],
          ["1-2", ["b", "2"]],
        ],
      ],
    ],
  ],
  ["XACK s g 1-1 9-9", 1],
  ["XCLAIM s g bob 0 1-2 JUSTID", ["1-2"]],
  ["XPENDING s g", [1, "1-2", "1-2", [["bob", "1"]]]],
  ["XAUTOCLAIM s g ann 0 0 JUSTID", ["0-0", ["1-2"], []]],
  [
    "XINFO GROUPS s",
    [
      [
        "name",
        "g",
        "consumers",
        2,
        "pending",
        1,
        "last-delivered-id",
        "1-2",
        "entries-read",
        2,
        "lag",
        1,
      ],
    ],
  ],
  ["XDEL s 1-1", 1],
  ["XTRIM s MAXLEN 0", 2],
  ["XLEN s", 0],
  ["EXISTS s", 1],
]);

testReplies("the last identifier outlives its entry, and XSETID moves it", [
  ["XADD s 5-5 a 1", "5-5"],
  [
    "XSETID s 4-0",
    { error: "ERR The ID specified in XSETID is smaller than the target stream top item" },
  ],
  ["XDEL s 5-5", 1],
  [
    "XADD s 5-5 a 1",
    { error: "ERR The ID specified in XADD is equal or smaller than the target stream top item" },
  ],
  ["XSETID s 9-0", "OK"],
  ["XADD s 9-* a 1", "9-1"],
  ["XRANGE s x +", { error: "ERR Invalid stream ID specified as stream command argument" }],
]);
