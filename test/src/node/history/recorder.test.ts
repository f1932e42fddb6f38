import { expect, test } from "bun:test";
import { Recorder } from "../../../../src/node/history/recorder.ts";
import { levelNames, rateNames } from "../../../../src/resp/history.ts";
import { steppedClock } from "../../../support/servers/history.ts";

function rig() {
  const zeros = (names) => Object.fromEntries(names.map((name) => [name, 0]));
  const levels = zeros(levelNames);
  const totals = zeros(rateNames);
  const clock = Object.assign(steppedClock(), { now: 1_000_123 });
  const counts = { samples: 0 };
  const recorder = new Recorder(clock, {
    levels: () => {
      counts.samples++;
      return { ...levels };
    },
    totals: () => ({ ...totals }),
  });
  recorder.cron(clock.now);
  /** Lets time pass with a call of the cron every `everySeconds`. */
  const run = (seconds: number, commandsPerSecond: number, everySeconds = 1) => {
    for (let done = 0; done < seconds; done += everySeconds) {
      clock.now += everySeconds * 1000;
      totals.commands += commandsPerSecond * everySeconds;
      recorder.cron(clock.now);
    }
  };
  return { recorder, levels, totals, clock, counts, run };
}

test("every ten seconds it keeps the levels, and the rates since the last sample", () => {
  const { recorder, levels, counts, run } = rig();
  levels.keys = 5;
  levels.lagBytes = Number.NaN;
  run(10, 100);
  run(15, 300);
  const { series, ...times } = recorder.curves("hour");
  expect(times).toEqual({ nowMs: 1_025_123, lastMs: 1_020_123, stepMs: 10_000 });
  expect([series.commands, series.keys, series.lagBytes]).toEqual([
    [null, 100, 300],
    [0, 5, 5],
    [0, null, null],
  ]);
  expect(counts.samples).toBe(3);
});

test("a step of the day has the highest level and the mean rate", () => {
  const { recorder, levels, run } = rig();
  run(290, 7);
  levels.clients = 90;
  run(100, 600);
  levels.clients = 2;
  run(200, 0);
  const { commands, clients } = recorder.curves("day").series;
  expect(commands.map(Math.round)).toEqual([7, 200]);
  expect(clients).toEqual([0, 90]);
});

test("old steps make room for new ones", () => {
  const { recorder, run } = rig();
  run(3600, 1, 10);
  run(86_400, 2, 10);
  run(10, 3, 10);
  expect(recorder.curves("hour").series.commands).toEqual([...Array(359).fill(2), 3]);
  expect(recorder.curves("day").series.commands).toEqual([...Array(287).fill(2), 2.5]);
});

test("a stall leaves a gap and no spike, also one of a year", () => {
  const { recorder, run } = rig();
  run(10, 50);
  run(40, 50, 40);
  expect(recorder.curves("hour").series.commands).toEqual([null, 50, null, null, null, 50]);
  run(31_536_000, 50, 31_536_000);
  expect(recorder.curves("hour").series.commands).toEqual([...Array(359).fill(null), 50]);
});

test("a reset of the counters loses nothing", () => {
  const { recorder, totals, run } = rig();
  run(16, 100);
  recorder.acrossReset(() => Object.assign(totals, { commands: 0 }));
  run(4, 100);
  expect(recorder.curves("hour").series.commands).toEqual([null, 100, 100]);
});

test("a date that is set later moves the whole curve", () => {
  const { recorder, clock, run } = rig();
  run(10, 1);
  clock.wallOffsetMs = 1_800_000_000_000;
  run(10, 1);
  const { lastMs, series } = recorder.curves("hour");
  expect([lastMs, series.commands]).toEqual([1_800_001_020_123, [null, 1, 1]]);
});
