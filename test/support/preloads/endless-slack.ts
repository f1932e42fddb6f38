/** Loaded before a server: a timer that may be late runs only when something cancels its slack. The log shows each. */
import { writeSync } from "node:fs";
import { PolledLoop } from "../../../src/io/epoll/loop.ts";

const { after } = PolledLoop.prototype;

PolledLoop.prototype.after = function (milliseconds, action, slackMs = 0) {
  if (slackMs > 0) writeSync(1, "a timer with slack\n");
  after.call(this, milliseconds, action, slackMs > 0 ? 3_600_000 : 0);
};
