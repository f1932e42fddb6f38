/** Whose data a replica holds, as nodes.conf records it. */
import { expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import {
  a,
  b,
  me,
  record,
  replica,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

function replicaOfA(): Teller {
  const config = threePrimaries();
  const own = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a });
  return new Teller({ ...config, nodes: [own, ...config.nodes.slice(1)] }).connect();
}

test.each([
  ["its own primary", a, "current"],
  ["the primary of another shard", b, "foreign"],
] as const)("after CLUSTER REPLICATE of %s", (_, nodeId, heldData) => {
  const teller = replicaOfA();
  teller.admin({ kind: "replicate", nodeId, dbEmpty: false });
  expect(teller.core.queries.config().heldData).toBe(heldData);
});

test("the data is only older when another replica of the shard has taken over", () => {
  const teller = replicaOfA();
  const claim = { flags: NodeFlag.primary, primaryId: "", configEpoch: 6, currentEpoch: 6 };
  teller.pong(replica, claim);
  expect(teller.core.queries.primaryId).toBe(replica);
  expect(teller.core.queries.config().heldData).toBe("older");
});

test("the data is foreign when the winner has got more slots, despite a link to the old primary", () => {
  const teller = replicaOfA();
  const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: true, loading: false };
  teller.handle({ kind: "replication", facts });
  const claim = { flags: NodeFlag.primary, primaryId: "", configEpoch: 6, currentEpoch: 6 };
  teller.pong(replica, { ...claim, slots: slotsOf([100, 250]) });
  expect(teller.core.queries.primaryId).toBe(replica);
  expect(teller.core.queries.config().heldData).toBe("foreign");
});

test.each([
  ["less than", 800, 800],
  ["as much as", 1000, 999],
  ["more than", 5000, 999],
])(
  "a replica that had %s a new primary shows their common part when that fails",
  (_, offset, shown) => {
    const teller = replicaOfA();
    const shownOffset = () => teller.core.context.comparableOffset;
    const facts = { offset, lastContactMs: teller.nowMs, linkUp: false, loading: false };
    teller.handle({ kind: "replication", facts });
    teller.pong(replica, { replicationOffset: 1000 });
    const claim = { flags: NodeFlag.primary, primaryId: "", configEpoch: 6, currentEpoch: 6 };
    teller.pong(replica, { ...claim, replicationOffset: 2000 });
    expect(shownOffset()).toBe(0);
    teller.hear(b, { type: "fail", nodeId: replica });
    expect(shownOffset()).toBe(shown);
  },
);

/** A replica at offset 100, whose link is open and has just delivered something. */
function linkedReplica() {
  const teller = replicaOfA();
  const reach = (offset: number, linkUp = true) => {
    const facts = { offset, lastContactMs: teller.nowMs, linkUp, loading: false };
    teller.handle({ kind: "replication", facts });
  };
  reach(100);
  return { teller, reach, held: () => teller.core.queries.config().heldData };
}

const moreSlots = { configEpoch: 6, slots: slotsOf([100, 250]) };

test("new slots of the primary need the offset of its claim, whatever the link's state", () => {
  const { teller, reach, held } = linkedReplica();
  teller.pong(a, { ...moreSlots, replicationOffset: 5000 });
  reach(4999);
  expect(held()).toBe("foreign");
  reach(5000, false);
  expect(held()).toBe("current");
});

test("a replica that has reached that offset stays current", () => {
  const { teller, held } = linkedReplica();
  teller.pong(a, { ...moreSlots, replicationOffset: 100 });
  expect(held()).toBe("current");
});

test("a stalled link proves nothing about slots of which only another node has told", () => {
  const { teller, reach, held } = linkedReplica();
  teller.hear(b, { type: "update", nodeId: a, ...moreSlots });
  reach(100);
  teller.wait(100);
  expect(held()).toBe("foreign");
  teller.pong(a, { ...moreSlots, replicationOffset: 100 });
  teller.tick();
  expect(held()).toBe("current");
});
