/** Tests when the replies of CLUSTER SLOTS, SHARDS and NODES are made again. */

import { expect, test } from "bun:test";
import { encodeReply, simple } from "../../../../src/base/redis/reply.ts";
import type { HostCall } from "../../../../src/node/commands/host-call.ts";
import { LayoutReplies } from "../../../../src/node/commands/layout-replies.ts";
import { newConfiguration } from "../../config/fake-environment.ts";

test("a reply is made once per kind of client, until the next event of the cluster", () => {
  const core = { eventCount: 1 };
  const layout = new LayoutReplies(core);
  const node = { configuration: newConfiguration() };
  let made = 0;
  const ask = (fullName: string, protocol: 2 | 3, remoteAddress: string): string => {
    const call = { node, row: { fullName }, protocol, client: { link: { remoteAddress } } };
    const reply = layout.get(call as unknown as HostCall, (origin) =>
      simple(`${++made} ${origin}`),
    );
    return new TextDecoder().decode(encodeReply(reply, protocol)).trim();
  };
  expect(ask("cluster|slots", 2, "127.0.0.1:1")).toBe("+1 ipv4");
  expect(ask("cluster|slots", 2, "127.0.0.1:2")).toBe("+1 ipv4");
  expect(ask("cluster|slots", 2, "[::1]:3")).toBe("+2 ipv6");
  expect(ask("cluster|slots", 3, "127.0.0.1:1")).toBe("+3 ipv4");
  expect(ask("cluster|nodes", 2, "127.0.0.1:1")).toBe("+4 ipv4");
  core.eventCount++;
  expect(ask("cluster|slots", 2, "127.0.0.1:1")).toBe("+5 ipv4");
});
