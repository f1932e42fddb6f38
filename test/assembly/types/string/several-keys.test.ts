/** MSETEX. */
import { ClientFlag } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import {
  err,
  expectSteps,
  START,
  testJournaled,
  testSteps,
} from "../../../support/engine/journal-steps.ts";
import { syntaxError } from "../../../support/engine/transcript.ts";

const at = START + 5000;

testSteps("sets all keys or none, and is journaled as SET", [
  ["MSETEX 2 a 1 b 2 XX", 0],
  ["MSETEX 2 a 1 b 2 EX 5 NX", 1, `SET a 1 PXAT ${at}; SET b 2 PXAT ${at}`],
  ["MSETEX 2 c 1 b 3 NX", 0],
  ["MSETEX 2 b 3 c 1 XX", 0],
  ["MSETEX 2 a 3 c 4 KEEPTTL", 1, "SET a 3 KEEPTTL; SET c 4 KEEPTTL"],
  ["MSETEX 2 b 5 b 6 XX", 1, "SET b 5; SET b 6"],
  ["MGET a b c", ["3", "6", "4"]],
  ["TTL a", 5],
  ["TTL b", -1],
  ["TTL c", -1],
  ["MSETEX 0 a 1", err("invalid numkeys value")],
  ["MSETEX 2 a 1 b", err("wrong number of key-value pairs")],
  ["MSETEX 1 a 1 EX 0", err("invalid expire time in 'msetex' command")],
  ["MSETEX 1 a 1 GET", syntaxError],
  ["MSETEX 1 a 1 EX 1 PXAT 1", syntaxError],
]);

testJournaled("follows a primary that has rewritten only the last of two times", (session) => {
  session.setFlag(ClientFlag.Primary, true);
  expectSteps(session, [[`MSETEX 1 a 1 EX 1 PXAT ${at}`, undefined, `SET a 1 PXAT ${at}`]]);
});

testJournaled("its values and options are not keys in a cluster", (session) => {
  session.engine.setSetting(Setting.ClusterEnabled, 1);
  session.engine.slots.statesView().fill(1);
  expectSteps(session, [
    ["MSETEX 2 {t}a 1 {t}b 2 NX", 1, "SET {t}a 1; SET {t}b 2"],
    ["MSETEX 2 {t}a 1 b 2", { error: "CROSSSLOT Keys in request don't hash to the same slot" }],
  ]);
});
