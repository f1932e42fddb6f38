/** KEEPREF, DELREF and ACKED in XADD and XTRIM. */
import { expect } from "bun:test";
import { effects, fieldsOf, numbersIn, run, testStream } from "../../../support/engine/streams.ts";
import { expectReplies, syntaxError } from "../../../support/engine/transcript.ts";

testStream("KEEPREF and DELREF are journaled as commands of Redis 7.0", (session) => {
  expect(run(session, "XTRIM s KEEPREF MINID 2")).toBe(1);
  expect(run(session, "XADD s DELREF MAXLEN 7 10-* f v")).toBe("10-0");
  expect(numbersIn(run(session, "XPENDING s g - + 9"))).toEqual([1, 4, 5, 6]);
  expect(effects(session).join()).toBe(
    "XTRIM s MAXLEN 8,MULTI,XADD s 10-0 f v,XACK s g 2-0,XACK s g 3-0,XTRIM s MAXLEN 7,EXEC",
  );
});

for (const command of [
  "XTRIM s DELREF MINID 4",
  "XTRIM s ACKED MINID 4",
  "XDELEX s DELREF IDS 3 1 2 3",
  "XACKDEL s g IDS 3 4 5 6",
]) {
  testStream(`${command} frees the node that it empties`, (session) => {
    const countNodes = () => fieldsOf(run(session, "XINFO STREAM s"))["radix-tree-keys"];
    run(session, "XACK s g 1 2 3");
    expect(countNodes()).toBe(3);
    run(session, command);
    expect(countNodes()).toBe(2);
  });
}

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

testStream("DELREF also ends the references to deleted entries, as far as it trims", (session) => {
  const pending = () => numbersIn(run(session, "XPENDING s g - + 9"));
  run(session, "XDEL s 1 2 5", "XTRIM s DELREF MAXLEN 100");
  expect(pending()).toEqual([1, 2, 3, 4, 5, 6]);
  session.journalText();
  expect(run(session, "XTRIM s DELREF MINID 2")).toBe(0);
  expect(effects(session)).toEqual(["XACK s g 1-0"]);
  run(session, "XTRIM s DELREF MINID 4");
  expect(pending()).toEqual([4, 5, 6]);
  run(session, "XADD s DELREF MAXLEN 1 10 f v");
  expect(pending()).toEqual([]);
  run(session, "XREADGROUP GROUP g c STREAMS s >", "XDEL s 10", "XTRIM s DELREF MAXLEN 0");
  expect(pending()).toEqual([]);
});
