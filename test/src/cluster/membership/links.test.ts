/** When links of the bus are closed and opened again. */
import { describe, expect, test } from "bun:test";
import type { ClusterEffect } from "../../../../src/cluster/effects.ts";
import { unknownLinksMax } from "../../../../src/cluster/limits.ts";
import {
  a,
  b,
  kinds,
  logs,
  ping,
  replica,
  rival,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("links", () => {
  test("a link over its buffer limit is closed and counted", () => {
    const teller = new Teller(threePrimaries()).connect();
    const linkId = teller.links.get(a) ?? 0;
    const effects = teller.handle({ kind: "sendBufferExceeded", linkId, bytes: 2048 });
    expect(logs(effects)).toEqual([
      `Freeing cluster link(to node ${a}, used memory: 2048) due to exceeding send buffer memory limit.`,
    ]);
    expect(kinds(effects)).toEqual(["closeLink"]);
    expect(teller.core.queries.info()).toContain("total_cluster_links_buffer_limit_exceeded:1\r\n");
    expect(kinds(teller.tick())).toContain("openLink");
  });

  test("links of unknown nodes are closed after a minute, and the oldest one when there are too many", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(a, ping("ping"));
    const open = (linkId: number): ClusterEffect[] =>
      teller.handle({ kind: "inboundOpened", linkId, localIp: "10.0.0.9", remoteIp: "10.0.0.66" });
    for (let i = 0; i < unknownLinksMax; i++) expect(open(-100 - i)).toEqual([]);
    expect(open(-999)).toEqual([{ kind: "closeLink", linkId: -100 }]);
    const closed = teller
      .wait(62_000)
      .flatMap((effect) => (effect.kind === "closeLink" ? effect.linkId : []));
    expect(closed.filter((linkId) => linkId <= -100).length).toBe(unknownLinksMax);
    expect(closed).not.toContain(-1);
    expect(teller.core.queries.connectionCount).toBe(8);
  });

  test("a link without input for half the node timeout is opened again", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 4000 }).connect();
    for (const id of [b, replica, rival]) teller.pong(id);
    const effects = teller.wait(4300);
    const linkId = teller.links.get(a) ?? 0;
    expect(effects).toContainEqual({ kind: "closeLink", linkId });
  });

  test("an overloaded node keeps a silent link for longer, but not for ever", () => {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 4000 }).connect();
    const closed = { kind: "closeLink", linkId: teller.links.get(a) ?? 0 } as const;
    const lateTicks = (count: number): ClusterEffect[] =>
      Array.from({ length: count }, () => {
        teller.nowMs += 1000;
        return teller.tick();
      }).flat();
    expect(lateTicks(20)).not.toContainEqual(closed);
    expect(lateTicks(20)).toContainEqual(closed);
  });

  test("events of a closed link are ignored", () => {
    const teller = new Teller(threePrimaries()).connect();
    expect(teller.handle({ kind: "linkClosed", linkId: 999, reason: "x" })).toEqual([]);
    expect(teller.handle({ kind: "linkOpened", linkId: 999, localIp: "", remoteIp: "" })).toEqual(
      [],
    );
  });
});
