/** XDELEX and XACKDEL. */
import { expect } from "bun:test";
import { Notify } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { effects, fieldsOf, numbersIn, run, testStream } from "../../../support/engine/streams.ts";
import { expectReplies, syntaxError, wrongType } from "../../../support/engine/transcript.ts";

const second = ["XGROUP CREATE s h 0", "XREADGROUP GROUP h a COUNT 2 STREAMS s >"];

testStream("XDELEX keeps references, deletes them, or waits for them", (session) => {
  run(session, ...second, "XACK s g 2 3", "XACK s h 2");
  session.journalText();
  expectReplies(session, [
    ["XDELEX s ACKED IDS 3 1 2 3", [2, 1, 2]],
    ["XDELEX s IDS 3 4 4 99", [1, -1, -1]],
    ["XPENDING s g", [4, "1-0", "6-0", [["a", "4"]]]],
    ["XDELEX s IDS 2 1 4 DELREF", [1, -1]],
    ["XPENDING s g", [2, "5-0", "6-0", [["a", "2"]]]],
    ["XDELEX none IDS 2 1 x", [-1, -1]],
  ]);
  expect(effects(session).join()).toBe(
    "XDEL s 2-0,XDEL s 4-0,MULTI,XACK s g 1-0,XACK s h 1-0,XDEL s 1-0,XACK s g 4-0,EXEC",
  );
  expect(fieldsOf(run(session, "XINFO STREAM s"))).toMatchObject({
    length: 6,
    "max-deleted-entry-id": "4-0",
    "recorded-first-entry-id": "3-0",
  });
});

testStream("XACKDEL deletes only what is pending in its group", (session) => {
  run(session, ...second, "XDEL s 5");
  session.journalText();
  expectReplies(session, [
    ["XACKDEL s g ACKED IDS 2 1 7", [2, -1]],
    ["XACKDEL s h ACKED IDS 1 1", [1]],
    ["XACKDEL s g DELREF IDS 1 2", [1]],
    ["XACKDEL s g KEEPREF IDS 1 5", [1]],
    ["XACKDEL s none IDS 1 3", [-1]],
  ]);
  expect(numbersIn(run(session, "XRANGE s - +"))).toEqual([3, 4, 6, 7, 8, 9]);
  expect(effects(session).join()).toBe(
    "XACK s g 1-0,MULTI,XACK s h 1-0,XDEL s 1-0,EXEC," +
      "MULTI,XACK s g 2-0,XACK s h 2-0,XDEL s 2-0,EXEC,XACK s g 5-0",
  );
});

testStream("only a deletion notifies and ends a WATCH", (session) => {
  session.engine.setSetting(Setting.NotifyEvents, Notify.Stream | Notify.Keyevent);
  expect(run(session, "WATCH s", "XDELEX s ACKED IDS 1 1", "MULTI", "EXEC")).toEqual([]);
  expect(run(session, "WATCH s", "XACKDEL s g IDS 2 1 2", "MULTI", "EXEC")).toBe(null);
  expect(session.events).toEqual(["xdel 0:s"]);
});

testStream("bad arguments change nothing", (session) => {
  expectReplies(session, [
    ["XDELEX s IDS 0 1", { error: "ERR Number of IDs must be a positive integer" }],
    [
      "XDELEX s IDS 2 1",
      { error: "ERR The `numids` parameter must match the number of arguments" },
    ],
    ["XDELEX s IDS 1 1 2", syntaxError],
    ["XDELEX s ACKED DELREF IDS 1 1", syntaxError],
    [
      "XACKDEL s g IDS 2 1 x",
      { error: "ERR Invalid stream ID specified as stream command argument" },
    ],
  ]);
  expect(effects(session)).toEqual([]);
  expect(run(session, "SET t x", "XDELEX t IDS 1 1")).toEqual(wrongType);
});
