/** Deletions that a durable shard postpones or forbids. */
import { expect, test } from "bun:test";
import { exportRetryMs } from "../../../../src/base/limits.ts";
import { SlotDeletions } from "../../../../src/node/migration/slot-deletions.ts";

type Deletion = "now" | "later" | "never";

/** Returns the deletions of a node that has three keys in each slot, and deletes one at a time. */
function nodeWith(verdicts: Deletion[]) {
  const keyCounts = verdicts.map(() => 3);
  const timers: { delayMs: number; run: () => void }[] = [];
  const deleteKeys = (slot: number): number => {
    if (keyCounts[slot] === 0) return 0;
    keyCounts[slot]--;
    return 1;
  };
  const node = {
    engine: { slots: { countKeys: (slot: number) => keyCounts[slot], deleteKeys } },
    clock: { monotonicMs: () => 0, nowMs: () => 0 },
    system: {
      after: (delayMs: number, run: () => void) => timers.push({ delayMs, run }),
      soon: (run: () => void) => timers.push({ delayMs: 0, run }),
    },
    pauses: new Set(),
    journal: { take: () => undefined },
    execution: { afterChanges: () => undefined },
    diagnostics: { hotKeys: { forget: () => undefined } },
  };
  const deletions = new SlotDeletions(node as never, (slot) => verdicts[slot]);
  deletions.add([...verdicts.keys()]);
  return { deletions, keyCounts, timers };
}

test("a postponed or forbidden deletion does not hold up the others", () => {
  const { deletions, keyCounts } = nodeWith(["later", "never", "now"]);
  expect(keyCounts).toEqual([3, 3, 0]);
  expect([0, 1, 2].map((slot) => deletions.countKeys(slot))).toEqual([0, 3, 0]);
});

test("a postponed deletion is tried again by one timer, until it is allowed", () => {
  const verdicts: Deletion[] = ["later"];
  const { deletions, keyCounts, timers } = nodeWith(verdicts);
  deletions.add([0]);
  timers.shift().run();
  expect(timers.map(({ delayMs }) => delayMs)).toEqual([exportRetryMs]);
  expect(keyCounts).toEqual([3]);
  verdicts[0] = "now";
  timers.shift().run();
  expect(keyCounts).toEqual([0]);
  expect(timers).toEqual([]);
});

test("a postponed deletion is dropped when the slot becomes this node's", () => {
  const verdicts: Deletion[] = ["later"];
  const { deletions, timers } = nodeWith(verdicts);
  verdicts[0] = "never";
  timers.shift().run();
  expect(deletions.countKeys(0)).toBe(3);
  expect(timers).toEqual([]);
});

test("finishing deletes only what may be deleted now, and drops the rest for good", () => {
  const verdicts: Deletion[] = ["later", "later", "later"];
  const { deletions, keyCounts, timers } = nodeWith(verdicts);
  verdicts[1] = "never";
  verdicts[2] = "now";
  deletions.finishAll();
  expect(keyCounts).toEqual([3, 3, 0]);
  verdicts.fill("now");
  timers.shift().run();
  expect(keyCounts).toEqual([3, 3, 0]);
  expect(timers).toEqual([]);
});

test("a deletion that is cancelled does not happen when its obstacle is gone", () => {
  const verdicts: Deletion[] = ["later"];
  const { deletions, keyCounts, timers } = nodeWith(verdicts);
  deletions.cancel();
  verdicts[0] = "now";
  timers.shift().run();
  expect(keyCounts).toEqual([3]);
});
