/** What pings say about other nodes, and what a node takes from them. */
import { describe, expect, test } from "bun:test";
import { isPing, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import {
  a,
  about,
  b,
  c,
  ping,
  replica,
  rival,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("failure detection", () => {
  test("gossip includes a failed node without an address, because the FAIL message may have been lost", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(b, { type: "fail", nodeId: a });
    teller.links.set(c, teller.links.get(a) ?? 0);
    teller.pong(c);
    const answers = Array.from({ length: 10 }, () => teller.hear(b, ping("ping"))).flat();
    const told = answers.flatMap((effect) =>
      effect.kind === "send" && isPing(effect.message.body) ? effect.message.body.gossip : [],
    );
    const entry = told.find(({ nodeId }) => nodeId === a);
    expect((entry?.flags ?? 0) & NodeFlag.fail).toBe(NodeFlag.fail);
  });

  test("a pong that another node received just now replaces a ping of our own", () => {
    const teller = new Teller(threePrimaries()).connect();
    for (const id of [a, b, replica, rival]) teller.pong(id);
    teller.wait(400);
    const seen = { ...about(a, NodeFlag.primary), pongReceivedMs: teller.nowMs - 10 };
    teller.hear(b, ping("ping", [seen]));
    const pinged = new Set<string | undefined>();
    for (const effect of teller.wait(300)) {
      if (effect.kind !== "send") continue;
      pinged.add([...teller.links].find(([, linkId]) => linkId === effect.linkId)?.[0]);
    }
    expect([...pinged].sort()).toEqual([b, replica, rival]);
  });
});
