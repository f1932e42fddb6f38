import { expect, test } from "bun:test";
import { engineAddresses } from "../../../../src/io/process/reservations.ts";

test.each([
  ["half of the limit", 1, 150, 1000],
  ["as much after a restart beside other programs", 1, 800, 1000],
  ["its share of that", 4, 150, 250],
  ["what leaves room for a tool", 1, 1500, 310],
  ["at least enough to save", 1, 1900, 32],
])("with strict overcommit, the engine takes %s", (_, shares, committedMib, expectedMib) => {
  const bound = { source: "overcommit", bytes: 2000 << 20, shares };
  expect(engineAddresses(bound, true, () => committedMib << 20)).toBe(expectedMib << 20);
});
