import { describe, expect, test } from "bun:test";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { chooseHome, primaryOf } from "../../../../src/cluster/durable/homes.ts";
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

const first = shardState(0, [b], low);
const second = shardState(1, [c], high);

/** Returns the view of a node without slots, in a site whose two shards have other primaries. */
function bystander(...more: ReturnType<typeof shardState>[]): DurableView {
  const view = new DurableView(first, second, ...more);
  view.primary(b, low);
  view.primary(c, high);
  return view;
}

describe("chooseHome", () => {
  const homeOf = ({ context, durable }: DurableView) => chooseHome(context, durable);

  test("keeps a member in a shard that needs its data, whomever it replicates", () => {
    const homeWith = (holding: string) => {
      const view = new DurableView(shardState(0, [b, a], holding), second);
      view.replica(a, view.primary(c, high));
      return homeOf(view);
    };
    expect([low, `/awaited.1.1.1.${high}`, ""].map(homeWith)).toEqual([0, 0, 1]);
  });

  test("believes the status of a replica's primary rather than its slots", () => {
    const view = bystander();
    view.replica(a, view.primary(c));
    expect(homeOf(view)).toBe(1);
    view.durable.shards.notePeer(c, statusOf({ ...newHardState, shard: 5 }), []);
    expect(homeOf(view)).toBe(5);
  });

  test("numbers the first shards by their slots, once all slots have an owner", () => {
    const view = new DurableView(newHardState);
    view.primary(a, "10000-16383");
    view.primary(b, "0-4999");
    expect(homeOf(view)).toBe(0);
    view.primary(c, "5000-9999");
    expect(homeOf(view)).toBe(2);
  });

  test("does not follow outdated slots into a shard that has a primary", () => {
    const view = bystander();
    view.primary(a, "9000-9000");
    expect(homeOf(view)).toBe(0);
  });

  test("gives a primary without slots a new shard when it is called, or has a replica", () => {
    const view = bystander();
    expect(homeOf(view)).toBe(0);
    view.durable.calledUntilMs = view.nowMs + 1;
    expect(homeOf(view)).toBe(2);
    view.nowMs++;
    expect(homeOf(view)).toBe(0);
    view.replica(d, view.myself);
    expect(homeOf(view)).toBe(2);
  });

  test("opens no new shard before each of the first ones has a list", () => {
    const view = new DurableView(first);
    view.replica(d, view.myself);
    expect(homeOf(view)).toBe(0);
  });

  test("reuses the number of a vacant shard, unless another node leads it", () => {
    const vacant = shardState(2, [d], "");
    const view = bystander(vacant);
    view.durable.calledUntilMs = view.nowMs + 1;
    expect(homeOf(view)).toBe(2);
    view.primary(d);
    view.durable.shards.notePeer(d, statusOf(vacant), []);
    expect(homeOf(view)).toBe(3);
  });
});

describe("primaryOf", () => {
  const primaryId = ({ context, durable }: DurableView, shard: number) =>
    primaryOf(context, durable, durable.shards.open(shard))?.id;

  test("is the owner of a shard's slots, or nobody if they have none", () => {
    const view = bystander();
    expect([0, 1].map((shard) => primaryId(view, shard))).toEqual([b, c]);
    view.state.unassignAll(view.primary(c));
    expect(primaryId(view, 1)).toBeUndefined();
  });

  test("is a member that is a primary, even a failed one, while the first slots are awaited", () => {
    const view = bystander(shardState(2, [d], "/awaited.0.1.1.0-9"));
    const member = view.primary(d);
    member.flags |= NodeFlag.fail;
    expect(primaryId(view, 2)).toBe(d);
    view.replica(d, view.primary(b));
    expect(primaryId(view, 2)).toBeUndefined();
  });

  test("of a vacant shard is the listed seeker, or else the one with the lowest ID", () => {
    const e = "e".repeat(40);
    const f = "f".repeat(40);
    const vacant = shardState(2, [f], "");
    const view = bystander(vacant);
    const { shards } = view.durable;
    for (const id of [e, f, d]) {
      view.primary(id);
      shards.notePeer(id, statusOf(vacant), []);
    }
    expect(primaryId(view, 2)).toBe(f);
    view.primary(f).flags |= NodeFlag.pfail;
    expect(primaryId(view, 2)).toBe(d);
    shards.notePeer(d, statusOf(vacant, { wantsToLeave: true }), []);
    expect(primaryId(view, 2)).toBe(e);
  });

  test("stays the leader that has given its last slots away, until it has forgotten that move", () => {
    const view = new DurableView(shardState(0, [a], `/given.1.1.1.${low}`), second).lead();
    expect(primaryId(view, 0)).toBe(a);
    view.durable.core.changeHolding({ slots: "" });
    expect(primaryId(view, 0)).toBeUndefined();
  });
});
