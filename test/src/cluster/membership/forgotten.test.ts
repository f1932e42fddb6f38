import { expect, test } from "bun:test";
import { isPing, MessageFlag, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { about, b, ping, rival, Teller, threePrimaries } from "../../../support/cluster/core.ts";

/** Forgets a node, and hears gossip about it later. Returns if we contact it, and whom we tell the reporter to forget. */
function afterGossip(laterMs: number, flags: number) {
  const teller = new Teller(threePrimaries()).connect();
  teller.admin({ kind: "forget", nodeId: rival });
  teller.nowMs += laterMs;
  const entry = { ...about(rival, NodeFlag.replica | flags), port: 7004, busPort: 17_004 };
  const told = teller
    .hear(b, ping("ping", [entry]), { messageFlags: MessageFlag.extensions })
    .flatMap((effect) =>
      effect.kind === "send" && isPing(effect.message.body)
        ? (effect.message.body.extensions.forgotten ?? [])
        : [],
    );
  const isBack = teller.core.queries.nodes(true).includes(":7004@");
  return { isBack, told: told.map(({ nodeId }) => nodeId) };
}

test("gossip brings a running node back only after a minute", () => {
  expect(afterGossip(59_000, 0)).toEqual({ isBack: false, told: [] });
  expect(afterGossip(61_000, 0)).toEqual({ isBack: true, told: [] });
});

test("a failed node stays away, and the reporter is told to forget it", () => {
  expect(afterGossip(61_000, NodeFlag.fail)).toEqual({ isBack: false, told: [rival] });
});
