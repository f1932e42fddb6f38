import { expect, test } from "bun:test";
import { fromConfig } from "../../../src/cluster/file/saved-state.ts";
import { a, b, replica, slotsOf, threePrimaries } from "../../support/cluster/core.ts";

test("slots that change hands leave their owners, and are reported once", () => {
  const state = fromConfig(threePrimaries(), 1);
  state.takeChangedSlots();
  state.give(slotsOf([90, 109]), state.find(b));
  expect([state.myself.slotCount, state.find(a)?.slotCount]).toEqual([90, 90]);
  expect(state.find(b)?.slots).toEqual(slotsOf([90, 109], [200, 16_383]));
  expect([state.takeChangedSlots(), state.takeChangedSlots()]).toEqual([slotsOf([90, 109]), null]);
});

test("nothing refers to a removed node", () => {
  const state = fromConfig(threePrimaries(), 1);
  const node = state.find(a)!;
  state.setMigrating(0, node);
  state.setImporting(100, node);
  state.find(b)?.failReports.set(node, 1);
  state.remove(node);
  expect([state.find(a), state.owners[100], state.find(replica)?.primary]).toEqual([
    null,
    null,
    null,
  ]);
  expect([
    state.migratingTo.size,
    state.importingFrom.size,
    state.find(b)?.failReports.size,
  ]).toEqual([0, 0, 0]);
  expect(state.nodeList).toHaveLength(4);
});
