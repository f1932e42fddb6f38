import { expect, test } from "bun:test";
import { leapEpoch } from "../../../../src/cluster/slots/leap.ts";
import { scenario } from "../../../simulator/scenario.ts";
import { formBoxes, siteDirectives, tell } from "../../../support/cluster/boxes.ts";

test("the primaries of one recovery share a leap, and the next recovery leaps again", () => {
  expect(leapEpoch(1, 6, 0)).toBe(1_000_006);
  expect(leapEpoch(2, 1_000_006, 0)).toBe(1_001_006);
  expect(leapEpoch(1_000_006, 1_001_006, 0)).toBe(2_001_006);
});

test("a recovery outranks an earlier one of which it has not heard", () => {
  const earlier = leapEpoch(50, 50, Date.UTC(2027, 0, 1));
  expect(leapEpoch(1, 6, Date.UTC(2027, 0, 2))).toBeGreaterThan(earlier);
});

test.each([1970, 2059, 2200])("5000 recoveries in the year %d fit into 31 bits", (year) => {
  let epoch = 1;
  for (let count = 0; count < 5000; count++) epoch = leapEpoch(epoch, epoch, Date.UTC(year));
  expect(epoch).toBeLessThan(2 ** 31);
  expect(leapEpoch(epoch, epoch, 0)).toBeGreaterThan(epoch + 1000);
});

const options = { runs: 2, directives: siteDirectives, isQuick: true };

scenario("a stale survivor keeps its slots when the lost boxes return", options, (simulation) => {
  const [[a, f], [b, d], [c, e]] = formBoxes(simulation);
  for (const node of [a, f]) node.crash();
  simulation.until("A is replaced", 15_000, () => d.serves(100));
  for (const node of [c, d, c, d, c, d]) {
    node.admin({ kind: "bumpEpoch" });
    simulation.run(200);
  }
  for (const node of [b, c, d, e]) node.crash();
  for (const node of [a, f]) node.start();
  for (const node of [a, f]) tell(node, simulation);
  simulation.run(5000);
  f.admin({ kind: "failover", mode: "takeover" });
  a.admin({ kind: "outrank" });
  simulation.run(500);
  for (const node of [b, c, d, e]) node.start();
  simulation.run(10_000);
  expect([a.owns(100), f.owns(12_000)]).toEqual([true, true]);
  expect([d.owns(100), c.owns(12_000)]).toEqual([false, false]);
});
