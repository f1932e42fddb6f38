/** XREADGROUP CLAIM. */
import { expect } from "bun:test";
import { Yield } from "../../../../assembly/abi.ts";
import { Session } from "../../../support/engine/harness.ts";
import { NOW } from "../../../support/engine/rdb.ts";
import { claimed, effects, numbersIn, run, testStream } from "../../../support/engine/streams.ts";
import { expectReplies } from "../../../support/engine/transcript.ts";

testStream("CLAIM takes released entries, then the longest idle, then new ones", (session) => {
  run(session, "XCLAIM s g a 0 4 IDLE 500 JUSTID", "XNACK s g FAIL IDS 3 6 3 5", "XDEL s 1 3");
  session.nowMs += 100;
  expect(claimed(session, "CLAIM 100 COUNT 5")).toEqual([
    `6-0 ${NOW + 100} 1`,
    `5-0 ${NOW + 100} 1`,
    "4-0 600 1",
    "2-0 100 1",
    "7-0 0 0",
  ]);
  expect(claimed(session, "CLAIM 1 NOACK")).toEqual(["8-0 0 0", "9-0 0 0"]);
  expect(claimed(session, "CLAIM 1")).toEqual([]);
  expect(claimed(session, "CLAIM 0")).toEqual([
    "6-0 0 2",
    "5-0 0 2",
    "4-0 0 2",
    "2-0 0 2",
    "7-0 0 1",
  ]);
  expect(numbersIn(run(session, "XPENDING s g - + 9"))).toEqual([1, 2, 3, 4, 5, 6, 7]);
});

testStream(
  "a claim is journaled as XCLAIM; the history ignores CLAIM, and counts as a delivery",
  (session) => {
    claimed(session, "CLAIM 0 COUNT 1");
    expect(effects(session)).toEqual([
      `XCLAIM s g b 0 1-0 TIME ${NOW} RETRYCOUNT 2 FORCE JUSTID LASTID 6-0`,
    ]);
    expect(run(session, "XREADGROUP GROUP g a CLAIM 0 COUNT 1 STREAMS s 0")).toEqual([
      ["s", [["2-0", ["f", "2"]]]],
    ]);
    expect(claimed(session, "CLAIM 0 COUNT 6").slice(4)).toEqual(["1-0 0 2", "2-0 0 2"]);
  },
);

testStream("an identifier that is used again can be claimed again", (session) => {
  run(session, "XTRIM s MAXLEN 0");
  expect(claimed(session, "CLAIM 0")).toEqual([]);
  run(session, "XSETID s 1", "XADD s 2 f v");
  expect(claimed(session, "CLAIM 0")).toEqual(["2-0 0 1"]);
});

testStream("a blocked client learns when to look again", (session) => {
  const other = new Session(session.instance, { nowMs: NOW });
  const wait = "XREADGROUP GROUP g b BLOCK 0 CLAIM 1000 STREAMS s >";
  run(other, "XGROUP SETID s g $", "XACK s g 1 2 3 4 5 6");
  run(session, wait);
  expect([session.parkedOn, session.engine.blockedRetryMs]).toEqual([Yield.Blocked, Infinity]);
  run(other, "XCLAIM s g a 0 1 FORCE IDLE 300 JUSTID");
  expect(other.ready.splice(0)).toEqual(["0:s"]);
  expect([session.serve().parkedOn, session.engine.blockedRetryMs]).toEqual([Yield.Blocked, 700]);
  run(other, "XCLAIM s g a 0 2 FORCE");
  expect(other.ready).toEqual([]);
  session.nowMs += 700;
  expect(session.serve().replies()).toEqual([[["s", [["1-0", ["f", "1"], 1000, 1]]]]]);
  run(session, wait);
  run(other, "XNACK s g FAIL IDS 1 1");
  expect(other.ready).toEqual(["0:s"]);
  expect(session.serve().replies()).toEqual([[["s", [["1-0", ["f", "1"], NOW + 700, 2]]]]]);
});

testStream("a signal for CLAIM gives other blocked clients no empty reply", (session) => {
  run(
    session,
    "XDEL s 7 8 9",
    "XREADGROUP GROUP g b CLAIM 1000 STREAMS s >",
    "XREAD BLOCK 0 STREAMS s 6",
  );
  expect(session.serve().parkedOn).toBe(Yield.Blocked);
});

testStream("CLAIM needs a group and a time", (session) => {
  expectReplies(session, [
    [
      "XREAD CLAIM 1 STREAMS s 0",
      { error: "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead." },
    ],
    [
      "XREADGROUP GROUP g b CLAIM x STREAMS s >",
      { error: "ERR min-idle-time is not an integer or out of range" },
    ],
    [
      "XREADGROUP GROUP g b CLAIM -1 STREAMS s >",
      { error: "ERR min-idle-time must be a positive integer" },
    ],
  ]);
});
