import { expect, test } from "bun:test";
import { planCatchUp } from "../../../src/replication/catch-up.ts";

const own = { replid: "b", offset: 900, ancestors: [{ replid: "a", offset: 500 }] };

test.each([
  ["is behind in our history", "b", 700, 0, { kind: "continue", offset: 700 }],
  ["is behind in the one before", "a", 400, 0, { kind: "continue", offset: 400 }],
  ["went on in the one before", "a", 600, 0, { kind: "rewind", offset: 500 }],
  ["has rewritten its file since", "a", 600, 501, { kind: "copy" }],
  ["is older than our files", "a", 99, 0, { kind: "copy" }],
  ["is of another history", "c", 400, 0, { kind: "copy" }],
])("a replica that %s", (_, replid, offset, cutFrom, plan) => {
  const claim = { offset: cutFrom, ancestors: [] };
  expect(planCatchUp(own, { replid, offset }, claim, (from) => from >= 100)).toMatchObject(plan);
});
