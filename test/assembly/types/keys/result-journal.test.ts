/** Stored results in the journal. */
import { expect } from "bun:test";
import { testJournaled, writes } from "../../../support/engine/journal-steps.ts";

testJournaled("a large result is journaled in pieces", (session) => {
  session.call("SADD", "s", ...Array(2001).keys());
  writes(session);
  session.call("ZUNIONSTORE", "d", 1, "s", "AGGREGATE", "COUNT");
  expect(writes(session).map((line) => line.split(" ").length)).toEqual([2002, 2002, 4]);
});
