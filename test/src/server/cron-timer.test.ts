import { expect, test } from "bun:test";
import { CronTimer } from "../../../src/server/cron-timer.ts";
import { linkClient, wholeNode } from "../../support/bare-node.ts";

/** A node whose timer runs on a simulated clock. It is as late as it may be. */
function timed() {
  const node = wholeNode();
  const { say } = linkClient(node);
  let [nowMs, rounds, glances] = [0, 0, 0];
  let next = { dueMs: 0, latestMs: 0, action: () => undefined };
  const loop = {
    after(milliseconds, action, slackMs = 0) {
      next = { dueMs: nowMs + milliseconds, latestMs: nowMs + milliseconds + slackMs, action };
    },
    cancelSlack() {
      next.latestMs = Math.max(next.dueMs, nowMs);
    },
  };
  const timer = new CronTimer(loop, () => nowMs);
  node.system.cancelSlack = () => timer.hurry();
  node.cron.glance = () => void glances++;
  timer.start(node, () => void rounds++);
  /** Sends the text ten times a second, for ten seconds. Returns the rounds and the glances. */
  const run = (text = "") => {
    rounds = glances = 0;
    for (let step = 0; step < 100; step++) {
      if (text !== "") {
        say(text);
        loop.cancelSlack();
      }
      nowMs += 100;
      if (next.latestMs <= nowMs) next.action();
    }
    return [rounds, glances];
  };
  run();
  return { run, say };
}

test.each([
  ["nothing", "", [10, 0]],
  ["a few commands", "SET a 1\r\nINFO", [10, 90]],
  ["many commands", "PING\r\n".repeat(300).trim(), [100, 0]],
  ["large values", `SET a ${"v".repeat(60_000)}${"\r\nGET a".repeat(5)}`, [100, 0]],
  ["commands that may leave work", "CONFIG SET timeout 0", [100, 0]],
])("the rounds and glances of a node that gets %s", (_, text, counts) => {
  expect(timed().run(text)).toEqual(counts);
});

test("keys that expire need glances, and no rounds", () => {
  const { run, say } = timed();
  say("SET a 1 EX 1000");
  run("PING");
  expect(run()).toEqual([10, 90]);
});
