/** HGETDEL. */
import {
  err,
  expectSteps,
  START,
  testJournaled,
  verbatim,
} from "../../../support/engine/journal-steps.ts";

testJournaled("replies each value once, and is journaled as HDEL", (session) => {
  expectSteps(session, [
    ["HGETDEL h FIELDS 1 a", [null]],
    verbatim("HSET h a 1 b 2 c 3", 3),
    ["HGETDEL h FIELDS 1 x", [null]],
    ["HGETDEL h FIELDS 3 a a x", ["1", null, null], "HDEL h a a x"],
    ["HGETDEL h FIELDS 2 b", err("The `numfields` parameter must match the number of arguments")],
    ["HPEXPIRE h 5 FIELDS 1 b", [1], `HPEXPIREAT h ${START + 5} FIELDS 1 b`],
  ]);
  session.nowMs += 10;
  expectSteps(session, [
    ["HGETDEL h FIELDS 3 b c x", [null, "3", null], "HDEL h b; HDEL h b c x"],
    ["EXISTS h", 0],
  ]);
});
