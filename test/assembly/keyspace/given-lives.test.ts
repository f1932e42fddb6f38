import { expect } from "bun:test";
import { testEngines } from "../../support/engine/transcript.ts";

testEngines("only times that a client has derived from the clock are noted", (session) => {
  const given = (line: string) => {
    session.call(...line.split(" "));
    return Math.max(session.engine.expiry.takeLatestGiven() - session.nowMs, 0);
  };
  const relative = ["SET k v PX 500", "PEXPIRE k 500", "HSETEX h PX 500 FIELDS 1 f v"];
  expect(relative.map(given)).toEqual([500, 500, 500]);
  const others = [`PEXPIREAT k ${session.nowMs + 500}`, "EXPIRE k 999999999", "SET k v"];
  expect(others.map(given)).toEqual([0, 0, 0]);
});
