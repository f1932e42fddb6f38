import { expect, test } from "bun:test";
import { Waits } from "../../../../src/node/clients/waits.ts";

test("waits share a timer, and each still ends at its own time", () => {
  let nowMs = 0;
  const timers: [number, () => void][] = [];
  const after = (ms: number, action: () => void) => timers.push([nowMs + ms, action]);
  const waits = new Waits({ clock: { steadyMs: () => nowMs }, system: { after } } as never);
  const ended = new Set<number>();
  for (const untilMs of [Number.POSITIVE_INFINITY, ...Array(1000).fill(2500), 30, 70])
    waits.add({
      client: {},
      untilMs,
      progress: () => ({}),
      answer: () => ended.add(nowMs),
    } as never);
  expect(timers).toHaveLength(2);
  while (timers.length > 0) {
    const [dueMs, action] = timers.sort(([left], [right]) => left - right).shift()!;
    nowMs = dueMs;
    action();
  }
  expect([[...ended], waits.size]).toEqual([[31, 71, 2501], 1]);
});

test("a client that continues at once may wait again", () => {
  const waits = new Waits({} as never);
  const waiter = (reached: boolean, answer = () => {}) =>
    ({
      client: {},
      untilMs: Number.POSITIVE_INFINITY,
      progress: () => ({ reached }),
      answer,
    }) as never;
  let answers = 0;
  waits.add(
    waiter(true, () => {
      if (++answers > 1) return;
      waits.check(0);
      waits.add(waiter(false));
    }),
  );
  waits.check(0);
  expect([answers, waits.size]).toEqual([1, 1]);
});
