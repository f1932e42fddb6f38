import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { a, b, replica, slotsOf, Teller, threePrimaries } from "../../../support/cluster/core.ts";

const recordOf = (teller: Teller, nodeId: string) =>
  teller.core.queries.config().nodes.find(({ id }) => id === nodeId);

test("a primary that reports to be a replica loses its slots", () => {
  const teller = new Teller(threePrimaries()).connect();
  teller.pong(b, { flags: NodeFlag.replica, primaryId: a, slots: slotsOf([100, 199]) });
  expect(recordOf(teller, b)).toMatchObject({ primaryId: a, slots: slotsOf() });
  expect(teller.core.queries.ownerOf(200)).toBeNull();
});

test("a replica that reports to be a primary leaves its shard", () => {
  const teller = new Teller(threePrimaries()).connect();
  teller.pong(replica, { flags: NodeFlag.primary, primaryId: "", slots: slotsOf() });
  expect(recordOf(teller, replica)?.primaryId).toBe("");
  expect(teller.core.queries.ownerOf(100)).toBe(a);
});

test("a node that becomes a replica starts to replicate once, and tells all others", () => {
  const teller = new Teller(threePrimaries()).connect();
  teller.admin({ kind: "delSlots", slots: Array.from({ length: 100 }, (_, slot) => String(slot)) });
  const effects = teller.admin({ kind: "replicate", nodeId: b, dbEmpty: true });
  const told = effects.flatMap((effect) =>
    effect.kind === "send" ? [effect.message.primaryId] : [],
  );
  expect(told).toEqual([b, b, b, b]);
  expect([...effects, ...teller.wait(300)].filter(({ kind }) => kind === "replicate")).toEqual([
    { kind: "replicate", primaryId: b, ip: "10.0.0.1", port: 7002 },
  ]);
});
