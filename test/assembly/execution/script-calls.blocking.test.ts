import { expect, test } from "bun:test";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

const nothing = "$-1\r\n";

/** The replies are those of Redis 8.8 and Valkey 9.1. */
test("blocking commands in scripts reply at once", () => {
  const { say } = linkClient(wholeNode());
  const call = (line: string): string => say(`EVAL "return redis.call(unpack(ARGV))" 0 ${line}`);
  say("XGROUP CREATE s g $ MKSTREAM");
  for (const line of [
    "BLPOP l 0",
    "BRPOP l 0",
    "BLMOVE l m LEFT LEFT 0",
    "BRPOPLPUSH l m 0",
    "BZPOPMIN z 0",
    "BZPOPMAX z 0",
    "XREAD BLOCK 0 STREAMS s $",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
  ]) {
    expect(call(line), line).toBe(nothing);
  }
  expect(call("WAIT 1 0")).toBe(":0\r\n");
  expect(call("WAITAOF 0 1 0")).toBe("*2\r\n:0\r\n:0\r\n");
  say("RPUSH l a");
  expect(call("BLPOP l 0")).toBe("*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  expect(say("INFO clients")).toContain("blocked_clients:0\r");
});
