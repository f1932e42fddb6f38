import { expect, test } from "bun:test";
import { LoopTurnMeter } from "../../../../src/io/process/turn-meter.ts";

test("a measurement that begins before the last timer of the one before counts each turn once", () => {
  const timers = [];
  const meter = new LoopTurnMeter({ after: (_, action) => timers.push(action) });
  meter.start();
  meter.stop();
  meter.start();
  for (let turn = 0; turn < 3; turn++) for (const action of timers.splice(0)) action();
  expect(meter.stop().turns).toBe(3);
});
