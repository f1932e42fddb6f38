import { expect, test } from "bun:test";
import { keysToAsk } from "../../../../src/cli/uplink/heartbeat.ts";

test("a beat asks for the keys written since the last one and for one more, so idle keys cost nothing", () => {
  const connection = {};
  const asked = (times: number[], lastBeatMs: number) => {
    const keys = times.map((writtenMs) => ({ writtenMs, connection, track: { isVerified: true } }));
    return keysToAsk(keys, connection, lastBeatMs).map(({ writtenMs }) => writtenMs);
  };
  expect(asked([0, 0, 0], 0)).toEqual([0]);
  expect(asked([5, 30, 9, 7, 20], 10)).toEqual([30, 20, 9]);
  expect(asked([5, 30, 9], 40)).toEqual([30]);
});
