/** What replicas get for XSETID, and what they accept. */
import { expect } from "bun:test";
import { ClientFlag } from "../../../../assembly/abi.ts";
import { setVersionBack } from "../../../support/engine/harness.ts";
import { effects, fieldsOf, run, testStream } from "../../../support/engine/streams.ts";

testStream("XSETID below a deleted entry lowers the mark of other servers only", (session) => {
  setVersionBack(session.instance);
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

for (const flag of [ClientFlag.Primary, ClientFlag.Internal]) {
  testStream(
    `a claim of nothing by the ${ClientFlag[flag]} client creates no consumer`,
    (session) => {
      session.setFlag(flag, true);
      run(session, "XDEL s 1", "XCLAIM s g new 0 1 FORCE JUSTID");
      session.setFlag(flag, false);
      expect(run(session, "XINFO CONSUMERS s g")).toHaveLength(1);
    },
  );

  testStream(
    `a writer of the kind ${ClientFlag[flag]} may send what only Redis 7.0 accepts`,
    (session) => {
      run(session, "XDEL s 8 9", "RPUSH l v");
      session.setFlag(flag, true);
      run(session, "XSETID s 7-5", "LREM l -9223372036854775808 v");
      session.setFlag(flag, false);
      expect(fieldsOf(run(session, "XINFO STREAM s"))["last-generated-id"]).toBe("7-5");
      expect(run(session, "EXISTS l")).toBe(0);
    },
  );
}
