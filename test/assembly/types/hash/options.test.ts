/** HGETEX, and the conditions of HEXPIRE and HSETEX. */
import { ClientFlag } from "../../../../assembly/abi.ts";
import {
  err,
  expectSteps,
  START,
  testJournaled,
  testSteps,
  verbatim,
  writes,
} from "../../../support/engine/journal-steps.ts";
import { syntaxError, testReplies } from "../../../support/engine/transcript.ts";

const at = START + 5000;

testSteps("HGETEX is journaled as the commands of Redis 7.4", [
  ["HGETEX h EX 5 FIELDS 1 a", [null]],
  verbatim("HSET h a 1 b 2", 2),
  ["HGETEX h FIELDS 2 a x", ["1", null]],
  ["HGETEX h EX 5 FIELDS 2 a x", ["1", null], `HPEXPIREAT h ${at} FIELDS 1 a`],
  ["HGETEX h FIELDS 2 a b PERSIST", ["1", "2"], "HPERSIST h FIELDS 2 a b"],
  ["HGETEX h PERSIST FIELDS 1 a", ["1"]],
  [
    "HGETEX h EX 1 PERSIST FIELDS 1 a",
    err("Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified"),
  ],
  ["HGETEX h FNX FIELDS 1 a", err("unknown argument: FNX")],
  ["HGETEX h FIELDS 2 a", err("wrong number of arguments")],
  ["HGETEX h PX 0 FIELDS 3 a a b", ["1", null, "2"], "HDEL h a; HDEL h b"],
  ["EXISTS h", 0],
]);

testJournaled("HGETEX does not revive a field that has expired", (session) => {
  for (const option of ["PERSIST", "EX 5"]) {
    session.call("HSETEX", "h", "PX", 5, "FIELDS", 1, "a", 1);
    writes(session);
    session.nowMs += 10;
    expectSteps(session, [
      [`HGETEX h ${option} FIELDS 1 a`, [null], "HDEL h a"],
      ["EXISTS h", 0],
    ]);
  }
});

testReplies("conditions of HEXPIRE may follow the fields, and XX may have GT or LT", [
  ["HSET h a 1 nx 2", 2],
  ["HEXPIRE h 100 FIELDS 1 a XX", [0]],
  ["HEXPIRE h 100 XX LT FIELDS 1 a", [0]],
  ["HEXPIRE h 100 FIELDS 2 a nx", [1, 1]],
  ["HEXPIRE h 100 NX FIELDS 1 a NX", [0]],
  ["HEXPIRE h 50 XX FIELDS 1 a GT", [0]],
  ["HEXPIRE h 50 XX LT FIELDS 1 a", [1]],
  ["HEXPIRE h 50 NX FIELDS 1 a GT", err("Multiple condition flags specified")],
  ["HEXPIRE h 50 GT LT FIELDS 1 a", err("Multiple condition flags specified")],
]);

testSteps("NX and XX of HSETEX are about the key", [
  ["HSETEX h XX FIELDS 1 a 1", 0],
  ["HSETEX h NX FNX FIELDS 1 a 1", 1, "HSET h a 1"],
  ["HSETEX h NX FIELDS 1 b 1", 0],
  ["HSETEX h XX FIELDS 1 b 1", 1, "HSET h b 1"],
  ["HSETEX h NX XX FIELDS 1 b 1", syntaxError],
]);

testJournaled("a time of the primary beyond the limit becomes the limit", (session) => {
  expectSteps(session, [verbatim("HSET h a 1", 1)]);
  session.setFlag(ClientFlag.Primary, true);
  expectSteps(session, [
    [`HPEXPIREAT h ${2 ** 50} FIELDS 1 a`, undefined, `HPEXPIREAT h ${2 ** 46 - 1} FIELDS 1 a`],
  ]);
});

testJournaled("HPERSIST does not pass on a field that has expired", (session) => {
  session.call("HSETEX", "h", "PX", 5, "FIELDS", 1, "a", 1);
  session.call("HSETEX", "h", "PX", 50, "FIELDS", 1, "b", 1);
  writes(session);
  session.nowMs += 10;
  expectSteps(session, [["HPERSIST h FIELDS 2 a b", [-2, 1], "HPERSIST h FIELDS 1 b"]]);
});
