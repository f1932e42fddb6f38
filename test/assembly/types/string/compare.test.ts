/** SET with a comparison, DIGEST, DELEX and DELIFEQ. */
import { ClientFlag } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import {
  err,
  expectSteps,
  START,
  testJournaled,
  testSteps,
  verbatim,
  writes,
} from "../../../support/engine/journal-steps.ts";
import { syntaxError, wrongType } from "../../../support/engine/transcript.ts";

const digestOfV = "f7042be43fb80714";
const badDigest = err("must be exactly 16 hexadecimal characters");

testSteps("SET compares, and is journaled without its condition", [
  ["SET k v IFEQ v", null],
  ["SET k v IFDEQ short", null],
  ["SET k 10 IFNE 10", "OK", "SET k 10"],
  ["SET k v IFNE 10", null],
  ["SET k v IFEQ 1 GET", "10"],
  ["SET k v IFEQ 1 IFEQ 10 GET PX 5", "10", `SET k v PXAT ${START + 5}`],
  ["DIGEST k", digestOfV],
  [`SET k w IFDNE ${digestOfV}`, null],
  [`SET k w IFDEQ ${digestOfV.toUpperCase()} XX KEEPTTL`, "OK", "SET k w KEEPTTL"],
  [`SET k v IFDNE ${digestOfV}`, "OK", "SET k v"],
  ["SET k w IFDEQ short GET", badDigest],
  ["SET k w IFEQ v IFNE w", syntaxError],
  ["SET k w NX IFEQ v", syntaxError],
  ["SET k w IFEQ", syntaxError],
  ["GETEX k IFEQ v", syntaxError],
  verbatim("RPUSH l a", 1),
  ["SET l v IFNE v", wrongType],
  ["DIGEST l", wrongType],
  ["DIGEST none", null],
]);

testSteps("DELEX and DELIFEQ are journaled as DEL", [
  verbatim("MSET a v b v c 7 d v", "OK"),
  verbatim("RPUSH l a", 1),
  ["DELEX a IFEQ w", 0],
  ["DELEX a IFNE w", 1, "DEL a"],
  ["DELEX a IFNE w", 0],
  ["DELEX b IFDEQ short", badDigest],
  [`DELEX b IFDNE ${digestOfV}`, 0],
  [`DELEX b IFDEQ ${digestOfV}`, 1, "DEL b"],
  ["DELIFEQ c 07", 0],
  ["DELIFEQ c 7", 1, "DEL c"],
  ["DELIFEQ c 7", 0],
  ["DELIFEQ l a", wrongType],
  ["DELEX d IF v", err("Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")],
  ["DELEX d IFEQ", err("wrong number of arguments for 'delex' command")],
  ["DELEX l IFEQ a", err("Key should be of string type if conditions are specified")],
  ["DELEX l", 1, "DEL l"],
  ["KEYS *", ["d"]],
]);

testJournaled(
  "an expired lock is missing for clients, but not for a primary that is ahead",
  (session) => {
    session.call("MSETEX", 2, "a", "v", "b", "v", "PX", 5);
    writes(session);
    session.nowMs += 10;
    expectSteps(session, [["SET a w IFEQ v", null, "DEL a"]]);
    session.engine.setSetting(Setting.Replica, 1);
    session.setFlag(ClientFlag.Primary, true);
    expectSteps(session, [["SET b w IFEQ v", undefined, "SET b w"]]);
  },
);
