import { expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { DAY, infoOf, passTime, run } from "./support.ts";

const HOUR = DAY / 24;

/** Starts an engine with a series whose newest sample leaves the retention after three hours. */
async function start(followsClock: boolean): Promise<Session> {
  const session = new Session((await startEngines())[0]);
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
      for (let hour = 1; hour < 24; hour++) passTime(session, HOUR);
      session.engine.setSetting(Setting.SeriesFollowClock, 0);
      expect(infoOf(session, "k").totalSamples).toBe(2);
    });
  }
}
