/** Loaded before a server: a timer that may be late runs only when something cancels its slack. The log shows both. */
import { writeSync } from "node:fs";
import { PolledLoop } from "../../../src/io/epoll/loop.ts";

const { after, cancelSlack } = PolledLoop.prototype;

PolledLoop.prototype.after = function (milliseconds, action, slackMs = 0) {
  if (slackMs > 0) writeSync(1, "a timer with slack\n");
  after.call(this, milliseconds, action, slackMs > 0 ? 3_600_000 : 0);
};

PolledLoop.prototype.cancelSlack = function () {
  if (this.hasSlack) writeSync(1, "the slack is cancelled\n");
  cancelSlack.call(this);
};
