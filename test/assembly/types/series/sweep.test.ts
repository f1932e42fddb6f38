import { expect, test } from "bun:test";
import { Gate, Setting } from "../../../../assembly/settings.ts";
import { Session, startOneEngine } from "../../../support/engine/harness.ts";
import { DAY, infoOf, passTime, run } from "./support.ts";

const HOUR = DAY / 24;
const reported = ({ engine, nowMs }) => engine.holds.list(nowMs, 9).map(({ samples }) => samples);

/** Starts an engine with a series whose newest sample leaves the retention after three hours. */
async function start(followsClock: boolean): Promise<Session> {
  const session = new Session(await startOneEngine());
  session.nowMs = 1000 * DAY;
  run(
    session,
    `TS.ADD k ${999 * DAY + HOUR} 1 RETENTION ${DAY}`,
    `TS.ADD k ${999 * DAY + 3 * HOUR} 1`,
  );
  session.engine.setSetting(Setting.SeriesFollowClock, Number(followsClock));
  passTime(session, 100);
  return session;
}

test("a series that ages out on the first day after a start is deleted without a report", async () => {
  const session = await start(true);
  passTime(session, 4 * HOUR);
  expect(session.call("EXISTS", "k")).toBe(0);
});

for (const mistake of ["a jump", "turning the directive on"]) {
  for (const hasDestination of [false, true]) {
    test(`what ${mistake} hides in part stays for a day (destination: ${hasDestination})`, async () => {
      const session = await start(mistake === "a jump");
      if (hasDestination) run(session, "TS.ADD d 1 1", "TS.CREATERULE k d AGGREGATION avg 1000");
      if (mistake === "a jump") session.nowMs += 2 * HOUR;
      else passTime(session, 2 * HOUR);
      session.engine.setSetting(Setting.SeriesFollowClock, 1);
      passTime(session, 0);
      expect(session.call("TS.RANGE", "k", "-", "+")).toHaveLength(1);
      expect(reported(session)).toEqual([1]);
      for (let hour = 1; hour < 24; hour++) passTime(session, HOUR);
      session.engine.setSetting(Setting.SeriesFollowClock, 0);
      expect(infoOf(session, "k").totalSamples).toBe(2);
    });
  }
}

/** Starts an engine on this day, with a retention of ten days and hourly samples from day 990 to day 1000. */
async function startOnDay(day: number, ...commands: string[]): Promise<Session> {
  const session = new Session(await startOneEngine());
  session.nowMs = 2000 * DAY;
  for (let time = 990 * DAY; time <= 1000 * DAY; time += HOUR)
    run(session, `TS.ADD k ${time} 1 RETENTION ${10 * DAY}`);
  run(session, ...commands);
  session.nowMs = day * DAY;
  session.engine.setSetting(Setting.SeriesFollowClock, 1);
  passTime(session, 0);
  return session;
}

test("a start far ahead is reported while a destination lives, until the clock is corrected", async () => {
  const session = await startOnDay(1100, "TS.ADD d 1 1", "TS.CREATERULE k d AGGREGATION avg 1000");
  expect(reported(session)).toEqual([241]);
  session.nowMs = 1001 * DAY;
  expect(reported(session)).toEqual([]);
});

test("the report about a series that stays ends after a day or on request, and frees nothing", async () => {
  const session = await startOnDay(1003);
  expect(reported(session)).toEqual([72]);
  passTime(session, DAY);
  expect(reported(session)).toEqual([]);
  session.nowMs += DAY;
  passTime(session, 0);
  expect(reported(session)).toEqual([120]);
  run(session, "TS.ALTER k HIDDEN FREE");
  passTime(session, 0);
  expect(reported(session)).toEqual([]);
  session.engine.setSetting(Setting.SeriesFollowClock, 0);
  expect([infoOf(session, "k").totalSamples, session.engine.holds.freed("onTime")]).toEqual([
    241, 0,
  ]);
});

test("a silent sensor ages without a report, also if the clock is set only after the start", async () => {
  for (const day of [1003, 1]) {
    const session = await startOnDay(day, `TS.ADD other ${1003 * DAY - HOUR} 1`);
    session.nowMs = 1003 * DAY;
    for (const elapsedMs of [0, 12 * HOUR, DAY]) {
      passTime(session, elapsedMs);
      expect(reported(session)).toEqual([]);
    }
  }
});

test("a step of the clock during the load is judged once all series are there", async () => {
  const session = new Session(await startOneEngine());
  const { engine } = session;
  engine.setSetting(Setting.SeriesFollowClock, 1);
  engine.setSetting(Setting.Gates, Gate.Loading);
  for (const day of [1000, 1003]) engine.holds.passTime(day * DAY, 0);
  engine.setSetting(Setting.Gates, 0);
  session.nowMs = 1000 * DAY;
  run(session, `TS.ADD k ${997 * DAY} 1 RETENTION ${4 * DAY}`, "TS.ADD k * 1");
  session.nowMs = 1003 * DAY;
  passTime(session, 0);
  expect(reported(session)).toEqual([1]);
});
