import { expect, test } from "bun:test";
import { keyCountOf, nodeAt, replicasOf, slotCountOf } from "../../../src/deployment/fleet.ts";
import { changed, sampleFleet, silentNode } from "../../support/dashboard/sample-fleets.ts";

test("the slots, keys and replicas of a node", () => {
  const fleet = changed(sampleFleet(), {
    0: {
      slots: [
        [0, 9],
        [20, 20],
      ],
      facts: {
        keys: [
          [0, 3],
          [5, 4],
        ],
      },
    },
    3: silentNode,
  });
  const primary = nodeAt(fleet, "10.0.0.1:7000")!;
  expect([slotCountOf(primary), keyCountOf(primary)]).toEqual([11, 7]);
  expect(replicasOf(fleet, primary).map((it) => [it.label, keyCountOf(it)])).toEqual([["7003", 0]]);
  expect(nodeAt(fleet, null)).toBeUndefined();
});
