/** The rank of the files that a full synchronization replaces. */
import { expect, test } from "bun:test";
import { ancestorsAfter, ancestorsMax, type Lineage } from "../../../src/base/redis/lineage.ts";
import { rankOfReplaced } from "../../../src/replication/given-up.ts";

const own = { replid: "first", offset: 1000, ancestors: [] };
const rankAfter = (offset: number) => (offset < own.offset ? "confirmed" : "spare");

/** Returns the history of a primary that has continued ours from this offset, and has restarted several times. */
function restarted(offset: number, starts: number): Lineage {
  let lineage: Lineage = { ...own, offset };
  for (let start = 0; start < starts; start++) {
    const ancestors = ancestorsAfter(lineage);
    lineage = { replid: `start ${start}`, offset: lineage.offset + 10, ancestors };
  }
  return lineage;
}

test.each([
  [1000, ancestorsMax, "spare"],
  [1000, ancestorsMax + 1, "sole"],
  [500, ancestorsMax, "confirmed"],
  [500, ancestorsMax + 1, "confirmed"],
])("a primary that has gone on from %i with %i starts makes them %s", (offset, starts, rank) => {
  expect(rankOfReplaced(own, restarted(offset, starts), rankAfter)).toBe(rank);
});
