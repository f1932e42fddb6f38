/** Tests what happens to a consumer when its attempt to get entries returns none. */
import { expect } from "bun:test";
import { effects, run, testStream } from "../../../support/engine/streams.ts";

testStream(
  "an attempt creates its consumer, also on replicas, and keeps it from looking idle",
  (session) => {
    for (const attempt of [
      "XREADGROUP GROUP h c STREAMS s >",
      "XREADGROUP GROUP h c STREAMS s 0",
      "XCLAIM s h c 0 1",
      "XAUTOCLAIM s h c 0 0",
    ]) {
      run(session, "XGROUP DESTROY s h", "XGROUP CREATE s h $");
      session.journalText();
      run(session, attempt);
      session.nowMs += 1000;
      run(session, attempt);
      expect(effects(session), attempt).toEqual(["XGROUP CREATECONSUMER s h c"]);
      expect(String(run(session, "XINFO CONSUMERS s h"))).toBe(
        "name,c,pending,0,idle,0,inactive,-1",
      );
    }
    expect(run(session, "XREADGROUP GROUP h waiting BLOCK 0 STREAMS s >")).toBeUndefined();
    expect(effects(session)).toEqual(["XGROUP CREATECONSUMER s h waiting"]);
  },
);
