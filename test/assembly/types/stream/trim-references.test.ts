/** KEEPREF, DELREF and ACKED in XADD and XTRIM. */
import { expect } from "bun:test";
import { effects, numbersIn, run, testStream } from "../../../support/engine/streams.ts";
import { expectReplies, syntaxError } from "../../../support/engine/transcript.ts";

testStream("KEEPREF and DELREF are journaled as commands of Redis 7.0", (session) => {
  expect(run(session, "XTRIM s KEEPREF MINID 2")).toBe(1);
  expect(run(session, "XADD s DELREF MAXLEN 7 10-* f v")).toBe("10-0");
  expect(numbersIn(run(session, "XPENDING s g - + 9"))).toEqual([1, 4, 5, 6]);
  expect(effects(session).join()).toBe(
    "XTRIM s MAXLEN 8,MULTI,XADD s 10-0 f v,XACK s g 2-0,XACK s g 3-0,XTRIM s MAXLEN 7,EXEC",
  );
});

testStream("ACKED keeps pending and unread entries, and a replica ends up the same", (session) => {
  run(session, "XACK s g 1 3 4 6", "COPY s before");
  session.journalText();
  expect(run(session, "XTRIM s MAXLEN 0 ACKED")).toBe(4);
  expect(numbersIn(run(session, "XRANGE s - +"))).toEqual([2, 5, 7, 8, 9]);
  const journal = effects(session);
  expect(journal.join()).toBe(
    "MULTI,XDEL s 3-0,XDEL s 4-0,XDEL s 6-0,XSETID s 9-0 MAXDELETEDID 0-1 MAXDELETEDID 0-0,XTRIM s MAXLEN 5,EXEC",
  );
  const trimmed = run(session, "XINFO STREAM s FULL");
  expect(run(session, "RENAME before s", ...journal, "XINFO STREAM s FULL")).toEqual(trimmed);
});

testStream("ACKED with ~ trims, up to LIMIT in whole nodes", (session) => {
  run(session, "XGROUP DESTROY s g");
  expectReplies(session, [
    ["XTRIM s ACKED MAXLEN ~ 1 LIMIT 2", 0],
    ["XTRIM s ACKED MAXLEN ~ 1 LIMIT 5", 3],
    ["XTRIM s ACKED MINID ~ 9", 5],
    ["XTRIM s ACKED DELREF MAXLEN 0", syntaxError],
  ]);
});

testStream("ACKED ends in the node that has the threshold", (session) => {
  run(session, "XACK s g 3 4 5 6");
  expect(run(session, "XTRIM s ACKED MAXLEN 7")).toBe(1);
});

testStream(
  "as in Redis 8.8, only XDELEX and XACKDEL remove references to a deleted entry",
  (session) => {
    run(session, "XDEL s 2 5", "XTRIM s DELREF MINID 4", "XADD s DELREF MAXLEN 1 10 f v");
    expect(numbersIn(run(session, "XPENDING s g - + 9"))).toEqual([2, 5]);
    run(session, "XDELEX s DELREF IDS 1 2", "XACKDEL s g DELREF IDS 1 5");
    expect(run(session, "XPENDING s g - + 9")).toEqual([]);
  },
);
