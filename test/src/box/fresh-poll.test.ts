import { expect, test } from "bun:test";
import { FreshPoll } from "../../../src/box/fresh-poll.ts";

test("an answer waits for a poll that has begun after the figures became outdated", () => {
  const poll = new FreshPoll();
  expect(poll.awaited).toBeUndefined();
  poll.demand();
  poll.begin();
  const early = poll.awaited;
  poll.demand();
  const late = poll.awaited;
  poll.end();
  expect([early, late].map(Bun.peek.status)).toEqual(["fulfilled", "pending"]);
  poll.begin();
  poll.end();
  expect([Bun.peek.status(late), poll.awaited]).toEqual(["fulfilled", undefined]);
});
