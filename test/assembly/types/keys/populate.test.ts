import { expect } from "bun:test";
import { expectReplies, testEngines } from "../../../support/engine/transcript.ts";

testEngines(
  "DEBUG POPULATE keeps existing keys, and pads or cuts values to the size",
  (session) => {
    const { debug } = session.engine;
    session.call("SET", "key:1", "mine");
    expect(debug.populate(0, 3, "key", 0, session.nowMs)).toBe(true);
    debug.populate(0, 1, "long", 9, session.nowMs);
    debug.populate(0, 1, "short", 3, session.nowMs);
    expectReplies(session, [
      ["MGET key:0 key:1 key:2 key:3", ["value:0", "mine", "value:2", null]],
      ["MGET long:0 short:0", ["value:0\0\0", "val"]],
    ]);
  },
);
