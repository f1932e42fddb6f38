import { expect, test } from "bun:test";
import { historyEventsMax, slotEventsMergeMs } from "../../../../src/base/limits.ts";
import { EventLog } from "../../../../src/node/history/event-log.ts";
import { eventLines, steppedClock } from "../../../support/servers/history.ts";

test("it keeps the newest events, and dates them by the wall clock as it is now", () => {
  const clock = steppedClock();
  const log = new EventLog(clock);
  clock.wallOffsetMs = 500;
  expect(log.list().events).toMatchObject([{ kind: "start", atMs: 1_000_500 }]);
  for (let at = 0; at <= historyEventsMax; at++) log.add("join", `n${at}`);
  const lines = eventLines(log.list().events);
  expect([lines.length, lines[0]]).toEqual([historyEventsMax, "join n1"]);
});

test("the slots that a node gets are one event until there is a break", () => {
  const clock = steppedClock();
  const log = new EventLog(clock);
  for (const move of ["b a", "c a", "b a", "c d", "c a"]) {
    clock.now += slotEventsMergeMs / 2;
    log.addSlots(...move.split(" "), 2);
  }
  clock.now += slotEventsMergeMs;
  log.addSlots("b", "a", 1);
  expect(eventLines(log.list().events)).toEqual([
    "start me",
    "slots b a 4",
    "slots c 6",
    "slots b a 1",
  ]);
});
