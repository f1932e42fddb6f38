/** What replicas get for XSETID. */
import { expect } from "bun:test";
import { effects, fieldsOf, run, testStream } from "../../../support/engine/streams.ts";

testStream("XSETID below a deleted entry lowers the mark of other servers only", (session) => {
  run(session, "XDEL s 8 9", "COPY s before");
  session.journalText();
  expect(run(session, "XSETID s 7-5")).toBe("OK");
  const journal = effects(session);
  expect(journal.join()).toBe(
    "MULTI,XSETID s 9-0 MAXDELETEDID 9-0 MAXDELETEDID 7-5,XSETID s 7-5,EXEC",
  );
  const info = run(session, "XINFO STREAM s");
  expect(fieldsOf(info)["max-deleted-entry-id"]).toBe("9-0");
  expect(run(session, "RENAME before s", ...journal, "XINFO STREAM s")).toEqual(info);
});

testStream("any other XSETID is journaled as it is", (session) => {
  run(session, "XDEL s 9");
  session.journalText();
  run(session, "XSETID s 9");
  expect(effects(session)).toEqual(["XSETID s 9"]);
});
