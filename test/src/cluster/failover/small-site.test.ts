/** The voter's part in the rules of a small site. Whole failovers are in `test/simulator/small/stories.slow.test.ts`. */
import { expect, test } from "bun:test";
import { a, me, ping, replica, Teller, threePrimaries } from "../../../support/cluster/core.ts";

const failure = { type: "fail", nodeId: a } as const;
const isFailed = (teller: Teller) => teller.core.queries.node(a).isFailed;

function voter(voterIds = [me]) {
  const teller = new Teller(threePrimaries()).connect();
  teller.handle({ kind: "site", voterIds, isUnfit: false, isSoleVoter: voterIds.length === 1 });
  return teller;
}

test.each([
  ["the only voter ignores", [me], false],
  ["one of several voters believes", [me, a, replica], true],
])("%s a replica's word that its primary has failed", (_, voterIds, isBelieved) => {
  const teller = voter(voterIds);
  teller.hear(replica, failure, { primaryId: a });
  expect(isFailed(teller)).toBe(isBelieved);
});

test("a primary that asks for a successor counts as failed until it says that it serves", () => {
  const teller = voter();
  teller.hear(a, failure, { state: "fail" });
  expect(isFailed(teller)).toBe(true);
  teller.hear(a, ping("ping"), { state: "fail" });
  expect(isFailed(teller)).toBe(true);
  teller.hear(a, ping("ping"), { state: "ok" });
  expect(isFailed(teller)).toBe(false);
});
