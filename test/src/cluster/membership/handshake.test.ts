/** How a node joins. Names in brackets are sections of the Redis Cluster Specification. */
import { describe, expect, test } from "bun:test";
import { a, b, c, kinds, me, ping, Teller, threePrimaries } from "../../../support/cluster/core.ts";

describe("handshake (Nodes handshake)", () => {
  test("after MEET and PONG, the node has its real ID", () => {
    const teller = new Teller(null);
    teller.handle({ kind: "start" });
    teller.admin({ kind: "meet", ip: "10.0.0.1", port: "7001", busPort: null });
    const opened = teller.tick().find((effect) => effect.kind === "openLink");
    expect([opened?.host, opened?.busPort]).toEqual(["10.0.0.1", 17_001]);
    const linkId = opened?.linkId ?? 0;
    const place = { localIp: "10.0.0.9", remoteIp: "10.0.0.1" };
    expect(kinds(teller.handle({ kind: "linkOpened", linkId, ...place }))).toEqual(["send meet"]);
    expect(teller.core.queries.config().nodes.length).toBe(1);
    teller.links.set(a, linkId);
    teller.pong(a);
    expect(teller.core.queries.config().nodes.map(({ id }) => id)).toContain(a);
  });

  test("an unknown node gets a PONG but is not added", () => {
    const teller = new Teller(null);
    teller.handle({ kind: "start" });
    expect(kinds(teller.hear(a, ping("ping")))).toContain("send pong");
    expect(teller.core.queries.nodes(false).split("\n").length).toBe(2);
    teller.hear(b, ping("meet"));
    expect(teller.core.queries.nodes(false)).toContain(" handshake ");
    expect(teller.core.queries.nodes(false)).toContain("10.0.0.9:6379@16379 myself,master");
  });

  test("a handshake without a reply ends after the timeout, at least one second", () => {
    const teller = new Teller(null, { nodeTimeoutMs: 300 });
    teller.handle({ kind: "start" });
    teller.admin({ kind: "meet", ip: "10.0.0.1", port: "7001", busPort: null });
    teller.wait(900);
    expect(teller.core.queries.nodes(false)).toContain(" handshake ");
    teller.wait(300);
    expect(teller.core.queries.nodes(false)).not.toContain(" handshake ");
  });

  test("when another node replies at a peer's address, that address is deleted", () => {
    const teller = new Teller(threePrimaries()).connect();
    const linkId = teller.links.get(b) ?? 0;
    teller.links.set(c, linkId);
    expect(kinds(teller.pong(c))).toEqual(["saveConfig", "closeLink"]);
    const { queries } = teller.core;
    expect(queries.nodes(false)).toContain(`${b} :0@0 master,noaddr `);
    // Clients are not sent to an empty address.
    expect(queries.ownerOf(200)).toBe(b);
    expect(queries.endpointOfSlot(200, false)).toBeNull();
    const primaries = queries.slots(false).map(({ nodes: [primary] }) => primary);
    expect(primaries.map((primary) => [primary?.id, primary?.port])).toEqual([
      [me, 6379],
      [a, 7001],
      [b, 6379],
    ]);
  });
});
