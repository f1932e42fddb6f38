import { expect } from "bun:test";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines("a write to a held key starts from nothing", (session) => {
  session.call("SET", "n", 5, "PX", 10);
  session.nowMs += 100;
  session.engine.expiry.hold(session.nowMs);
  expect([session.call("GET", "n"), session.call("DBSIZE")]).toEqual([null, 1]);
  expect([session.call("INCR", "n"), session.call("TTL", "n")]).toEqual([1, -1]);
});
