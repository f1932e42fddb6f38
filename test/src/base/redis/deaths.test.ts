import { expect, test } from "bun:test";
import { historyTagOf, readDeaths, textOfDeaths } from "../../../../src/base/redis/deaths.ts";

test("reports survive their text form with the largest tag and offset", () => {
  const deaths = [
    { nodeId: "a".repeat(40), historyTag: historyTagOf("f".repeat(40)), offset: 2 ** 53 - 1 },
    { nodeId: "b".repeat(40), historyTag: historyTagOf("0".repeat(40)), offset: 0 },
  ];
  expect(deaths.map(({ historyTag }) => historyTag)).toEqual([2 ** 32 - 1, 1]);
  expect(readDeaths(textOfDeaths(deaths))).toEqual(deaths);
});
