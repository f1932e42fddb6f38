/** The identifier `+` of XREAD. */
import { expect } from "bun:test";
import { Yield } from "../../../../assembly/abi.ts";
import { Session } from "../../../support/engine/harness.ts";
import { run, testStream } from "../../../support/engine/streams.ts";
import { message } from "../../../support/engine/transcript.ts";

testStream("+ reads the last entry that exists", (session) => {
  expect(run(session, "XDEL s 9", "XREAD COUNT 5 STREAMS none s + +")).toEqual([
    ["s", [["8-0", ["f", "8"]]]],
  ]);
  expect(message(run(session, "XREADGROUP GROUP g a STREAMS s +"))).toStartWith(
    "ERR The + ID is meaningless",
  );
});

testStream("+ waits while the stream is empty", (session) => {
  run(session, "XTRIM s MAXLEN 0", "XREAD BLOCK 0 STREAMS s +");
  expect(session.serve().parkedOn).toBe(Yield.Blocked);
  run(new Session(session.instance), "XADD s 10 f v");
  expect(session.serve().replies()).toEqual([[["s", [["10-0", ["f", "v"]]]]]]);
});
