import { expect, test } from "bun:test";
import { sentinelDiscoveryMs } from "../../../../src/base/limits.ts";
import { SentinelEvents } from "../../../../src/node/history/sentinel-events.ts";
import { eventLines, steppedClock } from "../../../support/servers/history.ts";

test("each change is one event, however often it is announced", () => {
  const clock = steppedClock();
  const events = new SentinelEvents(clock);
  const publish = (lines: string) => {
    for (const line of lines.split(/\n\s*/)) events.onPublished(...line.split(/ (.*)/));
  };
  publish(`+monitor master g h 1 quorum 2
    +slave slave h:2 h 2 @ g h 1`);
  clock.now += sentinelDiscoveryMs;
  publish(`+sentinel sentinel id ::1 9 @ g h 1
    +sentinel sentinel id ::1 9 @ other h 5
    +sdown master g h 1
    +odown master g h 1 #quorum 2/2
    +switch-master g h 1 h 2
    +slave slave h:1 h 1 @ g h 2
    +sdown slave h:1 h 1 @ g h 2
    +reboot slave h:1 h 1 @ g h 2
    -sdown slave h:1 h 1 @ g h 2
    -monitor master g h 2`);
  expect(eventLines(events.log.list().events).join(", ")).toBe(
    "start me, join [::1]:9, failure h:1, failover h:2 h:1, start h:1, return h:1, leave h:2",
  );
});
