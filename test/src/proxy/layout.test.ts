import { expect, test } from "bun:test";
import { SLOT_COUNT } from "../../../src/base/redis/hash-slot.ts";
import { layoutOf } from "../../../src/proxy/layout.ts";

const usual = {
  firstOwner: "other" as string | null,
  slotCount: SLOT_COUNT,
  size: 1,
  state: "ok",
  isFailed: false,
  isSuspected: false,
  hasOpenSlots: false,
  jobState: "success",
};

/** Returns the strategy, or the reason for waiting, at the node "me". */
function strategyWith(changes: Partial<typeof usual>): string {
  const facts = { ...usual, ...changes };
  const queries = {
    ...facts,
    myId: "me",
    ownerOf: () => facts.firstOwner,
    node: () => ({ ...facts, host: "127.0.0.1", port: 1 }),
  };
  const cluster = { core: { queries }, migrations: { jobs: [{ state: facts.jobState }] } };
  const route = layoutOf(cluster as never).route();
  return route.strategy === "waiting" ? route.reason : route.strategy;
}

test.each([
  [{ firstOwner: "me" }, "direct"],
  [{ firstOwner: "me", state: "fail" }, "the cluster is down"],
  [{ firstOwner: "me", hasOpenSlots: true }, "spread"],
  [{ firstOwner: "me", jobState: "connecting" }, "spread"],
  [{}, "tunnel"],
  [{ state: "fail" }, "tunnel"],
  [{ isSuspected: true }, "the primary does not answer"],
  [{ isFailed: true }, "the primary does not answer"],
  [{ slotCount: 100, size: 2, state: "fail" }, "spread"],
  [{ slotCount: 100 }, "spread"],
  [{ slotCount: 100, state: "fail" }, "not all slots have a primary"],
  [{ firstOwner: null, size: 0 }, "not all slots have a primary"],
])("%j: %s", (changes, expected) => {
  expect(strategyWith(changes)).toBe(expected);
});
