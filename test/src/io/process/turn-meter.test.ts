import { expect, test } from "bun:test";
import { runtimeLoop } from "../../../../src/io/event-loop.ts";
import { LoopTurnMeter } from "../../../../src/io/process/turn-meter.ts";

function startedMeter() {
  const timers: (() => void)[] = [];
  const meter = new LoopTurnMeter({
    ...runtimeLoop,
    after: (_, action) => void timers.push(action),
  });
  meter.start();
  return { meter, timers, endTurn: () => timers.shift()?.() };
}

test("a turn is reported with its kinds of work, the most expensive first", () => {
  const { meter, endTurn } = startedMeter();
  meter.note("cron", 1);
  meter.note("save", 2);
  meter.note("save", 3);
  endTurn();
  expect(meter.stop()).toMatchObject({
    turns: 1,
    parts: [
      { name: "save", count: 2, cpuMs: 5 },
      { name: "cron", count: 1, cpuMs: 1 },
    ],
  });
});

test("work counts once for each turn; a new start forgets it, and the timer ends after a stop", () => {
  const { meter, timers, endTurn } = startedMeter();
  for (const count of [2, 0, 1]) {
    for (let done = 0; done < count; done++) meter.note("save", 1);
    endTurn();
  }
  expect(meter.counts()).toMatchObject([{ name: "save", turns: 2 }]);
  meter.start();
  expect([meter.counts(), timers.length]).toEqual([[], 1]);
  meter.stop();
  endTurn();
  expect(timers).toEqual([]);
});
