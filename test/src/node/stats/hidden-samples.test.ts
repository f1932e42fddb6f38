import { expect } from "bun:test";
import { MaxMemoryPolicy, Setting } from "../../../../assembly/settings.ts";
import { HiddenSamples } from "../../../../src/node/stats/hidden-samples.ts";
import { fill, passTime, run } from "../../../assembly/types/series/support.ts";
import { testEngines } from "../../../support/engine/transcript.ts";

testEngines("the log reports hidden samples once a minute, and their loss", (session) => {
  const { engine } = session;
  const lines = [];
  let steadyMs = 0;
  const clock = { nowMs: () => session.nowMs, steadyMs: () => steadyMs };
  const log = { warning: (line) => lines.push(line), userData: (text) => text };
  const watch = new HiddenSamples({ engine, clock, log });
  for (; steadyMs < 200_000; steadyMs += 1000) {
    if (steadyMs < 30_000) {
      fill(session, `$k${steadyMs}`, 9);
      run(session, `TS.ALTER $k${steadyMs} RETENTION 1`);
    }
    watch.cron(steadyMs);
  }
  expect(lines).toHaveLength(2);
  expect(lines[0]).toEndWith('undo it with TS.ALTER "\\x24k0" RETENTION 0');
  expect(lines[1]).toStartWith("Samples of 30 time series are hidden");
  engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.VolatileLru);
  engine.setSetting(Setting.MaxMemory, engine.usedMemory - 1);
  engine.evictMore(session.nowMs);
  engine.setSetting(Setting.MaxMemory, 0);
  watch.cron(steadyMs);
  expect(lines[2]).toContain("freed early, because memory was needed");
});

testEngines("the log announces no loss for a series that the clock hides in part", (session) => {
  const { engine } = session;
  const lines = [];
  const clock = { nowMs: () => session.nowMs, steadyMs: () => 0 };
  const log = { warning: (line) => lines.push(line), userData: (text) => text };
  session.nowMs = 1_200_000;
  run(session, "TS.CREATE k RETENTION 1000000");
  fill(session, "k", 900);
  passTime(session, 0);
  engine.setSetting(Setting.SeriesFollowClock, 1);
  passTime(session, 0);
  new HiddenSamples({ engine, clock, log }).cron(0);
  expect(lines[0]).toMatch(/hides 200 of its samples, because .*follows-clock no$/);
});
