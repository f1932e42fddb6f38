/** XNACK. */
import { expect } from "bun:test";
import { effects, fieldsOf, run, testStream } from "../../../support/engine/streams.ts";
import { expectReplies, message } from "../../../support/engine/transcript.ts";

testStream("a released entry has no consumer, and the mode sets its deliveries", (session) => {
  const commands = [
    "XNACK s g SILENT IDS 1 1",
    "XNACK s g FAIL IDS 2 2 7",
    "XNACK s g FATAL IDS 1 3 RETRYCOUNT 5",
    "XNACK s g FAIL FORCE IDS 2 7 99",
  ];
  for (const command of commands) expect(run(session, command)).toBe(1);
  expect(run(session, "XNACK s g FAIL IDS 1 8")).toBe(0);
  expect(effects(session)).toEqual(commands);
  expectReplies(session, [
    ["XPENDING s g", [7, "1-0", "7-0", [["a", "3"]]]],
    [
      "XPENDING s g IDLE 9999999999999 - + 9",
      [
        ["1-0", "", -1, 0],
        ["2-0", "", -1, 1],
        ["3-0", "", -1, 5],
        ["7-0", "", -1, 0],
      ],
    ],
    ["XGROUP DELCONSUMER s g a", 3],
    ["XACK s g 1", 1],
    ["XDEL s 2", 1],
  ]);
  session.journalText();
  expect(run(session, "XAUTOCLAIM s g b 9999999999999 - JUSTID")).toEqual([
    "0-0",
    ["3-0", "7-0"],
    ["2-0"],
  ]);
  expect(effects(session)).toContain("XACK s g 2-0");
});

testStream("after FATAL the count of deliveries stays at its maximum", (session) => {
  run(session, "XNACK s g FATAL IDS 1 1", "XCLAIM s g b 0 1", "XREADGROUP GROUP g b STREAMS s 0");
  expect(run(session, "XPENDING s g - + 1")).toEqual([["1-0", "b", 0, 2 ** 63]]);
});

testStream("XINFO has nacked-count only while entries are released", (session) => {
  const group = () =>
    fieldsOf((fieldsOf(run(session, "XINFO STREAM s FULL"))["groups"] as [])[0 as number]);
  expect(group()).not.toHaveProperty("nacked-count");
  run(session, "XNACK s g FAIL IDS 2 1 2");
  expect(Object.entries(group()).slice(4, 6)).toEqual([
    ["pel-count", 6],
    ["nacked-count", 2],
  ]);
});

testStream("bad arguments change nothing", (session) => {
  for (const [rest, error] of [
    ["h FAIL IDS 1 1", "NOGROUP No such key 's' or consumer group 'h'"],
    ["g NO IDS 1 1", "ERR mode must be SILENT, FAIL, or FATAL"],
    ["g FAIL IDS 0 1", "ERR numids must be a positive integer"],
    ["g FAIL IDS 2 1", "ERR number of IDs doesn't match numids"],
    ["g FAIL IDS 1 1 RETRYCOUNT", "ERR Unrecognized XNACK option 'RETRYCOUNT'"],
    ["g FAIL IDS 1 1 RETRYCOUNT -1", "ERR Invalid RETRYCOUNT value, must be >= 0"],
    ["g FAIL FORCE FORCE FORCE", "ERR syntax error, expected IDS keyword"],
    ["g FAIL IDS 2 1 x", "ERR Invalid stream ID specified as stream command argument"],
  ]) {
    expect(message(run(session, `XNACK s ${rest}`))).toBe(error!);
  }
  expect(run(session, "XPENDING s g")).toEqual([6, "1-0", "6-0", [["a", "6"]]]);
});
