import { expect, test } from "bun:test";
import { PolledListener } from "../../../../src/io/epoll/listener.ts";

test("a single connection takes one call of accept, and a burst is accepted in portions", () => {
  let waiting = 0;
  let calls = 0;
  const system = {
    errno: 11,
    peerName() {},
    localName() {},
    accept: () => (calls++ < waiting ? 1000 : -1),
  };
  const counts = { turns: 0 };
  const idle = { system, counts, watch: () => true, takeFromRuntime() {} };
  const own = PolledListener.open(idle, { fd: 999 }, { accepted() {} });
  const callsIn = ([turn, connections]: number[]): number => {
    counts.turns = turn;
    waiting = connections;
    calls = 0;
    own.onReady();
    return calls;
  };
  expect([callsIn([1, 1]), callsIn([5, 1])]).toEqual([1, 1]);
  expect([callsIn([9, 100]), callsIn([10, 99]), callsIn([11, 35])]).toEqual([1, 64, 36]);
  // A script that takes long serves others without ending its turn.
  expect([callsIn([20, 3]), callsIn([20, 2])]).toEqual([1, 3]);
});
