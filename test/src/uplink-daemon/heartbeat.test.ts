import { expect, test } from "bun:test";
import { keysInTurn, keysToAsk } from "../../../src/uplink-daemon/heartbeat.ts";

test("a beat asks for the keys written since the last one and for one more, so idle keys cost nothing", () => {
  const asked = (times: number[], lastBeatMs: number) => {
    const keys = times.map((writtenMs) => ({ writtenMs }));
    return keysToAsk(keys, lastBeatMs).map(({ writtenMs }) => writtenMs);
  };
  expect(asked([0, 0, 0], 0)).toEqual([0]);
  expect(asked([5, 30, 9, 7, 20], 10)).toEqual([30, 20, 9]);
  expect(asked([5, 30, 9], 40)).toEqual([30]);
});

test("the heartbeats of a day check every key, the longest unchecked first", () => {
  const keys = [4, 2, 9, 1, 7].map((checkedMs) => ({ checkedMs }));
  expect(keysInTurn(keys, 120_000)).toEqual([{ checkedMs: 1 }]);
  expect(keysInTurn(keys, 86_400_000 / 2).map(({ checkedMs }) => checkedMs)).toEqual([1, 2, 4]);
});
