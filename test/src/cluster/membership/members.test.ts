import { expect, test } from "bun:test";
import { a, b, me, rival, Teller, threePrimaries } from "../../../support/cluster/core.ts";

test("a forgotten node loses its link", () => {
  const teller = new Teller(threePrimaries()).connect();
  const effects = teller.admin({ kind: "forget", nodeId: rival });
  expect(effects.filter(({ kind }) => kind === "closeLink")).toMatchObject([
    { linkId: teller.links.get(rival) },
  ]);
  expect(teller.core.queries.nodes(true)).not.toContain(rival);
});

test.each([
  ["a replica", rival, false],
  ["this node", me, true],
  ["a primary that a replica may replace", a, true],
])("another node has forgotten %s", (_, nodeId, stays) => {
  const teller = new Teller(threePrimaries()).connect();
  teller.hear(b, {
    type: "ping",
    gossip: [],
    extensions: { forgotten: [{ nodeId, seconds: 60 }] },
  });
  expect(teller.core.queries.config().nodes.some(({ id }) => id === nodeId)).toBe(stays);
});
