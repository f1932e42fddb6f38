import { expect } from "bun:test";
import { testEngines } from "../../../support/engine/transcript.ts";

testEngines("SSCAN returns a large set in steps, and MATCH filters each step", (session) => {
  const members = Array.from({ length: 1000 }, (_, index) => `m${index}`);
  session.call("SADD", "s", ...members);
  const steps: string[][] = [];
  let cursor = "0";
  do {
    const reply = session.call("SSCAN", "s", cursor, "MATCH", "*7") as [string, string[]];
    cursor = reply[0];
    steps.push(reply[1]);
  } while (cursor !== "0");
  expect(steps.length).toBeGreaterThan(10);
  expect(new Set(steps.flat())).toEqual(new Set(members.filter((member) => member.endsWith("7"))));
});
