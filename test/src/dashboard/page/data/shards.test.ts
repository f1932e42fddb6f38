import { expect, test } from "bun:test";
import { shardsOf, stateOf } from "../../../../../src/dashboard/page/data/shards.ts";
import {
  changed,
  failedNode,
  sampleFleet,
  silentNode,
} from "../../../../support/dashboard/sample-fleets.ts";

const six = sampleFleet();
const addressOf = (index) => six.nodes[index]!.address;
const outline = (fleet) =>
  shardsOf(fleet).map((rows) => rows.map(({ node, depth }) => `${node.label}/${depth}`).join(" "));

test("a shard keeps its place and its colour after a failover", () => {
  const after = changed(six, {
    0: { role: "replica", primary: addressOf(3), slots: [] },
    3: { role: "primary", primary: null, slots: six.nodes[0]!.slots },
  });
  expect(outline(after)).toEqual(["7003/0 7000/1", "7001/0 7004/1", "7002/0 7005/1"]);
  expect(shardsOf(after)[0]![0]!.colour).toBe(shardsOf(six)[0]![0]!.colour);
});

test("each node is shown once: in a chain, without a primary, and in a ring", () => {
  const chain = changed(six, { 4: { primary: addressOf(3) }, 5: { primary: null } });
  expect(outline(chain)).toEqual(["7000/0 7003/1 7004/2", "7001/0", "7002/0", "7005/0"]);
  const ring = changed(six, { 4: { primary: addressOf(5) }, 5: { primary: addressOf(4) } });
  expect(outline(ring).at(-1)).toBe("7004/0 7005/1");
});

test.each([
  [{}, "In sync"],
  [failedNode, "Failed"],
  [silentNode, "No answer"],
  [{ facts: null, problem: { code: "denied" } }, "No access"],
  [{ ...silentNode, standing: "joining" }, "Joining"],
  [{ facts: { link: { state: "down" } } }, "No link"],
  [{ facts: { link: { state: "synchronizing" }, isLoading: true } }, "Copying"],
  [{ facts: { link: { state: "up", lagBytes: 1e8 } } }, "Behind"],
])("the state of a replica: %j", (change, text) => {
  expect(stateOf(changed(six, { 3: change }).nodes[3]!)[1]).toBe(text);
});
