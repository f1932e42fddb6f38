/** The host gets control often enough to answer the cluster bus, although single instructions of Lua may be slow. */
import { expect, spyOn, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { encodeCommand } from "../../support/clients/resp-client.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

test.each(["redis.call('KEYS', '*')", "redis.sha1hex('text')", "collectgarbage()"])(
  "a small script gives control to the host at least once in 200 calls of %s",
  (call) => {
    const node = wholeNode();
    const user = linkClient(node);
    const interrupt = spyOn(node.scripts, "interrupt");
    const words = ["EVAL", `for i = 1, 2000 do ${call} end return 1`, "0"];
    node.execution.receive(user.client, encodeCommand(words.map(latin1)));
    expect(user.say()).toBe(":1\r\n");
    expect(interrupt.mock.calls.length).toBeGreaterThanOrEqual(10);
  },
);
