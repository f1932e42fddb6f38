import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

test("one round deletes the few fields that are due in a large hash", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  let nowMs = node.clock.nowMs();
  node.clock.nowMs = () => nowMs;
  node.clock.nowMicroseconds = () => nowMs * 1000;
  node.cron.tick();
  for (let index = 0; index < 10_000; index++)
    say(`HSETEX h PXAT ${nowMs + 1000 + index * 60} FIELDS 1 f${index} v`);
  nowMs += 1000 + 58 * 60;
  node.cron.tick();
  expect(say("HLEN h")).toBe(`:${10_000 - 58}\r\n`);
});
