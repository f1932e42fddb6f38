/**
 * Tests that `double-format shortest` prints exactly the same digits as newer servers, even where those are not the
 * shortest possible.
 */
import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

test.each([
  ["1798398499.00079", "1.7983984990007901e+9"],
  ["1e+23", "99999999999999990000000"],
  ["100000000", "100000000"],
])("%s becomes %s, but only with the directive", (shortest, ofRedis) => {
  const { say } = linkClient(wholeNode());
  const expectText = (commands: string[], text: string): void => {
    for (const command of commands) expect(say(command).split(/[\r\n,]/), command).toContain(text);
  };
  const replies = ["ZSCORE z m", `EVAL "return {double = ${shortest}}" 0`];
  say(`ZADD z ${shortest} m`);
  expectText(replies, shortest);
  say("CONFIG SET double-format shortest");
  expectText([...replies, "ZSCAN z 0", `EVAL "return redis.call('ECHO', ${shortest})" 0`], ofRedis);
  say("HELLO 3");
  expectText(replies, ofRedis);
});
