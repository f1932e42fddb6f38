import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { bitmapOf, slotsIn } from "../../../../src/cluster/durable/holding.ts";
import { isAwaitingSlots } from "../../../../src/cluster/durable/homes.ts";
import {
  addAbandonedSlots,
  admitClaim,
  advanceMove,
  deletionOf,
  hasOpenMove,
  termForMove,
} from "../../../../src/cluster/durable/listed-slots.ts";
import { newHardState } from "../../../../src/cluster/durable/status.ts";
import {
  a,
  b,
  c,
  DurableView,
  d,
  high,
  low,
  shardState,
  statusOf,
} from "../../../support/cluster/durable-view.ts";

const awaiting = `${low}/awaited.1.1.1.9000-9009`;

/** Returns the view of the primary of the low slots, before its election. */
function site(holding = low, other = shardState(1, [b], high)): DurableView {
  const view = new DurableView(shardState(0, [a], holding), other);
  view.primary(a, holding.split("/")[0]);
  view.primary(b, high);
  return view;
}

test("a move keeps its nodes in the mode until it is decided, or its source has left", () => {
  const isOpen = ({ state, durable }: DurableView) => hasOpenMove(state, durable);
  const view = site(awaiting);
  expect([isOpen(site()), isOpen(view)]).toEqual([false, true]);
  expect(isOpen(site(awaiting, shardState(1, [b], high, 2))), "it was refused").toBe(false);
  view.durable.shards.notePeer(b, statusOf(shardState(1, [b], high)), []);
  view.primary(b).lacksStatus = true;
  expect(isOpen(view), "the source has spoken without a status").toBe(false);
});

test("a move that half of the voters have left can never be decided, so it keeps nobody in the mode", () => {
  const source = shardState(1, [b], high);
  source.members.voterIds = [a, b, c, d];
  const view = site(awaiting, source);
  view.primary(c).lacksStatus = true;
  expect(hasOpenMove(view.state, view.durable)).toBe(true);
  view.primary(d).lacksStatus = true;
  expect(hasOpenMove(view.state, view.durable)).toBe(false);
});

test("a leader awaits slots although it is not a member yet", () => {
  const { state, durable } = new DurableView(shardState(0, [b], awaiting));
  expect(isAwaitingSlots(state, durable)).toBe(false);
  Object.defineProperty(durable.core, "isLeader", { value: true });
  expect(isAwaitingSlots(state, durable)).toBe(true);
});

describe("admitClaim", () => {
  const admitted = (view: DurableView, id: string, won: string) =>
    slotsIn(admitClaim(view.context, view.primary(id), bitmapOf(won)));

  test("changes nothing in a site of one shard", () => {
    const view = new DurableView(newHardState);
    view.primary(a, low);
    expect(admitted(view, b, "0-9")).toBe("0-9");
  });

  test("keeps this shard's slots from another shard, on the primary and on a replica", () => {
    const view = site();
    expect(admitted(view, b, "8000-9000")).toBe("8192-9000");
    view.replica(a, view.primary(c, low));
    expect(admitted(view, b, "8000-9000")).toBe("8192-9000");
  });

  test("keeps awaited slots only once they are given", () => {
    expect(admitted(site(awaiting), b, "9000-9010")).toBe("9000-9010");
    const source = shardState(1, [b], "8192-8999:9010-16383/given.0.1.1.9000-9009", 3);
    expect(admitted(site(awaiting, source), b, "9000-9010")).toBe("9010-9010");
  });

  test("gives another copy of this shard all of its slots, or none", () => {
    const view = site();
    view.durable.shards.notePeer(c, statusOf(shardState(0, [a], low)), []);
    expect(admitted(view, c, "0-9")).toBe(low);
    expect(admitted(view, c, "9000-9000")).toBe("9000-9000");
  });

  test("keeps nothing on a node that has lost its data, or has no copy", () => {
    const emptied = site();
    emptied.durable.core.onEmptied();
    expect(admitted(emptied, b, "0-9")).toBe("0-9");
    const voter = site();
    voter.state.unassignAll(voter.myself);
    expect(admitted(voter, b, "0-9")).toBe("0-9");
  });
});

describe("deletionOf", () => {
  test("allows each deletion outside of a divided durable site", () => {
    const { state } = new DurableView(newHardState);
    expect(deletionOf(state, 0)).toBe("now");
    state.durable = null;
    expect(deletionOf(state, 0)).toBe("now");
  });

  test("forbids it for a slot that this node serves", () => {
    expect(deletionOf(site().lead().state, 0)).toBe("never");
  });

  test("waits for a leader whose list is stored", () => {
    const view = site();
    expect(deletionOf(view.state, 9000)).toBe("later");
    expect(deletionOf(view.lead().state, 9000)).toBe("now");
    view.durable.core.changeHolding({ slots: low });
    expect(deletionOf(view.state, 9000)).toBe("later");
  });

  test("waits while the list has the slot, or awaits it", () => {
    const view = site(awaiting).lead();
    view.primary(b, "0-0");
    expect([0, 9009, 9010].map((slot) => deletionOf(view.state, slot))).toEqual([
      "later",
      "later",
      "now",
    ]);
  });

  test("needs no leader in a vacant shard", () => {
    expect(deletionOf(site("").state, 9000)).toBe("now");
    expect(deletionOf(site("/awaited.1.1.1.9000-9009").state, 9000)).toBe("later");
  });
});

describe("termForMove", () => {
  test("is the term of a leader that has committed", () => {
    const view = site();
    expect(termForMove(view.state)).toBeUndefined();
    expect(termForMove(view.lead().state)).toBeUndefined();
    expect(termForMove(view.commit().state)).toBe(2);
  });

  test("waits for the end of a move, and for the first list of each shard", () => {
    for (const view of [site(awaiting), site(low, { ...newHardState, shard: 1 })])
      expect(termForMove(view.lead().commit().state)).toBeUndefined();
  });

  test("waits until each replica is a member, or has failed", () => {
    const view = site().lead().commit();
    const replica = view.replica(c, view.myself);
    expect(termForMove(view.state)).toBeUndefined();
    replica.flags |= NodeFlag.fail;
    expect(termForMove(view.state)).toBe(2);
  });

  test("waits for as many members as the plan demands", () => {
    const view = site().lead().commit();
    view.durable.plan = { membersMin: 2 };
    expect(termForMove(view.state)).toBeUndefined();
  });
});

describe("advanceMove", () => {
  const intent = { role: "target", peer: 1, peerTerm: 1, slots: "9000-9009" } as const;

  test("uses an intent once", () => {
    const { context, durable } = site().lead();
    durable.intent = { ...intent, term: 2 };
    expect(advanceMove(context, durable)).toBe(true);
    expect(durable.core.holding.move).toMatchObject({ stage: "awaited", slots: intent.slots });
    expect(durable.intent).toBeUndefined();
  });

  test("ignores an intent from an earlier term", () => {
    const { context, durable } = site().lead();
    durable.intent = { ...intent, term: 1 };
    expect(advanceMove(context, durable)).toBe(false);
  });
});

describe("addAbandonedSlots", () => {
  const add = (view: DurableView, slots = high) => addAbandonedSlots(view.context, bitmapOf(slots));
  const abandon = (view: DurableView): DurableView => {
    view.state.remove(view.primary(b));
    view.state.forgotten.add(b);
    return view;
  };

  test("lists the slots of an abandoned shard, and saves that at once", () => {
    const view = abandon(site().lead());
    expect(add(view)).toBeUndefined();
    expect(view.durable.core.holding).toEqual({ slots: "0-16383" });
    expect(view.due).toEqual({ save: true, durable: true });
  });

  test("refuses slots that a shard with a known member has, or awaits", () => {
    const view = site().lead();
    view.state.unassignAll(view.primary(b));
    expect(add(view, "9000-9000")).toBe("Another durable shard has these slots");
    abandon(view).primary(d);
    view.durable.shards.open(2).hardState = shardState(2, [d], "/awaited.1.1.1.9000-9009");
    expect(add(view, "9000-9000")).toBe("Another durable shard has these slots");
    expect(view.durable.core.holding).toEqual({ slots: low });
  });

  test("refuses without a leader, and during a move", () => {
    for (const view of [site(), site(awaiting).lead()])
      expect(add(abandon(view))).toBe("This node's shard cannot take slots at the moment");
  });

  test("leaves the first slots of a node to the ordinary command", () => {
    const view = site("").lead();
    expect(add(view, low)).toBeUndefined();
    expect(view.durable.core.holding).toEqual({ slots: "" });
  });
});
