import { expect, test } from "bun:test";
import { keyCountOf, nodeAt, replicasOf, slotCountOf } from "../../../src/dashboard/site.ts";
import { changed, sampleSite, silentNode } from "../../support/sample-sites.ts";

test("the slots, keys and replicas of a node", () => {
  const site = changed(sampleSite(), {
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
  const primary = nodeAt(site, "10.0.0.1:7000")!;
  expect([slotCountOf(primary), keyCountOf(primary)]).toEqual([11, 7]);
  expect(replicasOf(site, primary).map((it) => [it.label, keyCountOf(it)])).toEqual([["7003", 0]]);
  expect(nodeAt(site, null)).toBeUndefined();
});
