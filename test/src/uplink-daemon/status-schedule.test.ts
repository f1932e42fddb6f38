import { expect, test } from "bun:test";
import { StatusSchedule } from "../../../src/uplink-daemon/status-schedule.ts";

/** Plays a day with the default timeout, and checks that each record comes within the period that the last one has stated. */
function attemptsInADay({
  intervalMs = 5000,
  isResting = false,
  isFlapping = false,
  isRefused = false,
}) {
  const schedule = new StatusSchedule(intervalMs, 60_000);
  let attempts = 0;
  let promised = Infinity;
  for (let now = 0; now < 86_400_000; now += 5000) {
    const summary = isFlapping ? `${now}` : "steady";
    if (isResting) schedule.noteRest(now);
    if (!schedule.isDue(summary, !isResting, now)) continue;
    expect(now <= promised).toBe(true);
    promised = now + schedule.periodAt(now);
    attempts++;
    schedule.noteAttempt(now);
    if (isRefused) schedule.noteRefusal(now);
    else schedule.noteWritten(summary, schedule.periodAt(now), now);
  }
  return attempts;
}

test.each([
  [288, {}],
  [24, { intervalMs: 3_600_000 }],
  [36, { isResting: true }],
  [1444, { isFlapping: true }],
  [289, { isRefused: true }],
  [2, { isRefused: true, isResting: true }],
])("a day has %d attempts with %j", (count, day) => {
  expect(attemptsInADay(day)).toBe(count);
});

test("an uplink that begins to rest keeps the period that it has stated", () => {
  const schedule = new StatusSchedule(5000, 60_000);
  schedule.noteWritten("steady", schedule.periodAt(0), 0);
  schedule.noteRest(1000);
  expect(schedule.isDue("steady", false, 300_000)).toBe(true);
});

test("several new keys within a timeout are reported at once, and leave the burst to the status", () => {
  const schedule = new StatusSchedule(5000, 60_000);
  schedule.noteWritten("steady", schedule.periodAt(0), 0);
  const reportsNewKey = (now: number) => {
    schedule.hasten(now);
    if (!schedule.isDue("steady", true, now)) return false;
    schedule.noteAttempt(now);
    schedule.noteWritten("steady", schedule.periodAt(now), now);
    return true;
  };
  expect([1, 2, 3, 4, 5, 6].filter(reportsNewKey)).toEqual([1, 2, 3, 4, 5]);
  expect(schedule.isDue("changed", true, 7)).toBe(true);
  expect([60_001, 60_002].filter(reportsNewKey)).toEqual([60_001]);
});
