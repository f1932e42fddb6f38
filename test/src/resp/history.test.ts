import { expect, test } from "bun:test";
import { eventKinds, levelNames, rateNames } from "../../../src/resp/history.ts";

test("the names that the previous release reads in replies to HISTORY are still there", () => {
  const released = `memoryBytes residentBytes ceilingBytes keys clients lagBytes commands hits misses evictions
    processorSeconds inputBytes outputBytes diskBytes start failure return failover full-sync slots join leave`;
  const names = new Set<string>([...levelNames, ...rateNames, ...eventKinds]);
  expect(released.split(/\s+/).filter((name) => !names.has(name))).toEqual([]);
});
