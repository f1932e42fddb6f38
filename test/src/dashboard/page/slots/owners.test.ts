import { expect, test } from "bun:test";
import { ownershipOf, slotOf } from "../../../../../src/dashboard/page/slots/owners.ts";
import { rangesText } from "../../../../../src/deployment/fleet.ts";
import { pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

test("owners are in the order of their slots; gaps and moves are found", () => {
  const nodes = [
    pretendedNode(1, undefined, {
      slots: [
        [100, 199],
        [300, 300],
        [302, 302],
      ],
      migrating: [[150, "h:2"]],
    }),
    pretendedNode(2, undefined, { slots: [[0, 99]] }),
    pretendedNode(3),
  ];
  const { owners, bySlot, unownedCount, moves } = ownershipOf({ nodes });
  expect(owners.map(({ node, colour }) => node.label + colour)).toEqual([
    "2--series-0",
    "1--series-1",
  ]);
  expect([99, 100, 200].map((slot) => bySlot[slot]?.node.label)).toEqual(["2", "1", undefined]);
  expect([unownedCount, [...moves]]).toEqual([16_384 - 202, [[150, "h:2"]]]);
  expect(rangesText(nodes[0])).toBe("100–199, 300 +1");
});

test("only the number of a slot is taken from the address", () => {
  expect(["0", "16383"].map(slotOf)).toEqual([0, 16_383]);
  for (const text of [null, "", "16384", "-1", "1.5", "1e2", "x"])
    expect(slotOf(text)).toBeUndefined();
});
