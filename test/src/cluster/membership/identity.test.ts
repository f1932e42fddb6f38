/** Tests which address a node shows for itself. Clients get it in CLUSTER SLOTS. */
import { expect, test } from "bun:test";
import { a, b, c, me, ping, Teller, threePrimaries } from "../../../support/cluster/core.ts";

/** nodes.conf has 10.0.0.1, and `hear` delivers its messages to 10.0.0.9. */
const savedIp = "10.0.0.1";
const newIp = "10.0.0.9";
const ownIp = ({ core }: Teller): string | undefined => core.queries.node(me)?.host;

function restarted(): Teller {
  const config = threePrimaries();
  return new Teller({
    ...config,
    nodes: config.nodes.map((node) => ({ ...node, ip: savedIp })),
  }).connect();
}

test("a node that has moved learns its address from a member's PING", () => {
  const teller = restarted();
  teller.hear(c, ping("ping"));
  expect(ownIp(teller)).toBe(savedIp);
  teller.hear(a, ping("ping"));
  expect(ownIp(teller)).toBe(newIp);
});

test("a node with two addresses keeps the known one while it is used", () => {
  const teller = restarted();
  teller.handle({ kind: "inboundOpened", linkId: -100, localIp: savedIp, remoteIp: "10.0.0.2" });
  teller.hear(b, ping("ping"));
  expect(ownIp(teller)).toBe(savedIp);
});
