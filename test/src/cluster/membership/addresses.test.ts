/** Nodes with a changed, missing or invalid address. */
import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ClusterEffect } from "../../../../src/cluster/effects.ts";
import {
  a,
  about,
  b,
  c,
  kinds,
  me,
  ping,
  record,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

const lostPrimary = NodeFlag.primary | NodeFlag.noAddress;

describe("addresses of nodes", () => {
  const place = { ip: "10.0.0.8", port: 7008, busPort: 17_008 };
  const replicated = (effects: readonly ClusterEffect[]): string[] =>
    effects.flatMap((effect) =>
      effect.kind === "replicate" ? [`${effect.ip}:${effect.port}`] : [],
    );

  test("a replica of a node without an address stops replicating from its former primary", () => {
    const config = threePrimaries();
    config.nodes[0] = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: b });
    config.nodes[1] = record(a, {
      ip: "",
      port: 0,
      busPort: 0,
      flags: lostPrimary,
      configEpoch: 2,
    });
    const teller = new Teller(config).connect();
    expect(replicated(teller.admin({ kind: "replicate", nodeId: a, dbEmpty: true }))).toEqual([
      ":0",
    ]);
    // Another member reports a new address.
    teller.hear(b, ping("ping", [{ ...about(a, NodeFlag.primary), ...place }]));
    expect(replicated(teller.tick())).toEqual(["10.0.0.8:7008"]);
  });

  test("a port whose bus port would be above 65535 is invalid", () => {
    const teller = new Teller(threePrimaries()).connect();
    const odd = { ip: "10.0.0.8", port: 60_000, busPort: 0 };
    const effects = [
      ...teller.hear(b, ping("ping", [{ ...about(c, NodeFlag.primary), ...odd }]), odd),
      ...teller.hear("9".repeat(40), ping("meet"), odd),
      ...teller.wait(1000),
    ];
    expect(kinds(effects)).not.toContain("openLink");
    expect(teller.core.queries.nodes(false)).not.toContain("60000");
  });
});

test("a message of another node at a peer's address is not taken for the peer's", () => {
  const teller = new Teller(threePrimaries()).connect();
  const update = { type: "update", nodeId: b, configEpoch: 3, slots: new Uint8Array(2048) };
  teller.pong(a, { sender: c, configEpoch: 9, body: update });
  const peer = teller.core.queries.config().nodes.find(({ id }) => id === a);
  expect(peer.configEpoch).toBe(2);
  expect(peer.flags & NodeFlag.noAddress).not.toBe(0);
});
