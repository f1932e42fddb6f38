/** After FLUSHALL ASYNC the data is freed in consecutive slices, without waiting for calls of the cron. */
import { expect, test } from "bun:test";
import { Stat } from "../../../assembly/abi.ts";
import { LazyFree } from "../../../src/node/lazy-free.ts";
import type { NodeModules } from "../../../src/node/modules.ts";

/** Returns a node with this many slices to free. Each one takes all the time that a slice may use. */
function fakeNode(slices: number) {
  const counts = { left: slices, commands: 5, nowMs: 0, soon: 0, timers: 0 };
  const actions: (() => void)[] = [];
  const engine = {
    counters: { stat: (stat: Stat) => (stat === Stat.Commands ? counts.commands : counts.left) },
    lazyFree: () => {
      counts.nowMs += 1000;
      counts.left--;
      return counts.left;
    },
  };
  const system = {
    soon: (action: () => void) => {
      counts.soon++;
      actions.push(action);
    },
    after: (_milliseconds: number, action: () => void) => {
      counts.timers++;
      actions.push(action);
    },
  };
  const clock = { monotonicMs: () => counts.nowMs };
  const lazyFree = new LazyFree({ engine, clock, system } as unknown as NodeModules);
  return { counts, actions, lazyFree };
}

test("an idle server frees flushed data at once, a busy one in slices with a timer between them", () => {
  const idle = fakeNode(100);
  idle.lazyFree.begin();
  for (let action = idle.actions.shift(); action; action = idle.actions.shift()) action();
  expect(idle.counts).toMatchObject({ left: 0, soon: 98, timers: 2 });

  const busy = fakeNode(100);
  busy.lazyFree.begin();
  for (let action = busy.actions.shift(); action; action = busy.actions.shift()) {
    busy.counts.commands++;
    action();
  }
  expect(busy.counts).toMatchObject({ left: 0, soon: 0, timers: 100 });
});
