import { expect, test } from "bun:test";
import { refusesOwnFiles, refusesSync } from "../../../../src/cluster/failover/bad-files.ts";

/** A restarted primary of an asynchronous site whose log has lost its end. */
function primary(handOver = {}, facts = { loadedOffset: 5 }) {
  return {
    site: {},
    electorate: { mode: "boxes" },
    myself: { slotCount: 1, replicas: [{ is: () => false }] },
    facts,
    handOver: { isPossible: true, hasLostData: true, startMs: 0, syncCount: 0, ...handOver },
  };
}

test("a short log is served only after a replica has turned out not to be ahead", () => {
  const states = [{}, { syncCount: 1, startMs: 9 }, { syncCount: 1 }];
  expect(states.map((each) => refusesOwnFiles(primary(each)))).toEqual([true, true, false]);
});

test("a caller without a history cannot end that wait", () => {
  const refusals = [undefined, "?", "a".repeat(40)].map((replid) => refusesSync(primary(), replid));
  expect(refusals).toEqual([true, true, false]);
});

test("damaged files go to nobody", () => {
  expect(refusesSync(primary({ damage: "It is missing", syncCount: 1 }), "a".repeat(40))).toBe(
    true,
  );
});

test("an old log that was not loaded keeps no primary waiting", () => {
  expect(refusesOwnFiles(primary({}, {}))).toBe(false);
});
