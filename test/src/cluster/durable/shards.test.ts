import { describe, expect, test } from "bun:test";
import { bitmapOf } from "../../../../src/cluster/durable/holding.ts";
import { Shards } from "../../../../src/cluster/durable/shards.ts";
import { newHardState, noPosition } from "../../../../src/cluster/durable/status.ts";
import {
  lastPosition,
  ownerOf,
  positionLine,
} from "../../../../src/persistence/position-markers.ts";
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

const first = shardState(0, [a], low);
const second = shardState(1, [b, c], high);

test("a site is divided once it has a second shard or a holding", () => {
  const shards = new Shards(a, newHardState, []);
  expect(shards.isDivided).toBe(false);
  expect(shards.open(3)).toBe(shards.find(3));
  expect(shards.others.map(({ shard }) => shard)).toEqual([3]);
  expect(shards.isDivided).toBe(true);
  expect(new Shards(a, first, []).isDivided).toBe(true);
});

test("the serving shard is the home, unless that has no slots", () => {
  const serving = (knownIds, home, ...others) =>
    new Shards(a, home, others).serving({ nodeList: knownIds.map((id) => ({ id })) })?.shard;
  expect(serving([a, b], second, first)).toBe(1);
  expect(serving([a, b], shardState(2, [a], ""), second)).toBe(1);
  expect(serving([a], second, first), "no member of the home is known").toBe(0);
  expect(serving([a], newHardState)).toBeUndefined();
});

test("the lists cover all slots once each shard has one, also during a move", () => {
  const shards = new Shards(a, first, []);
  expect(shards.coverAllSlots).toBe(false);
  const core = shards.open(1);
  expect(shards.coverAllSlots).toBe(false);
  core.hardState = second;
  expect(shards.coverAllSlots).toBe(true);
  core.hardState = shardState(1, [b], `/given.0.1.1.${high}`);
  expect(shards.coverAllSlots).toBe(true);
});

describe("a node that moves to another shard", () => {
  test("has no data in either, and leads only a term above all that it knows", () => {
    const shards = new Shards(a, first, [{ ...second, term: 9 }]);
    const former = shards.home;
    former.onLoaded({ term: 1, offset: 100 });
    shards.moveTo(2);
    expect(shards.home).toMatchObject({ shard: 2, position: noPosition, termFloor: 10 });
    expect(shards.others).toContain(former);
    expect(former.status.position).toBeNull();
    expect(former.hardState).toBe(first);
  });

  test("goes on loading", () => {
    const shards = new Shards(a, first, [second]);
    shards.moveTo(1);
    expect(shards.home.position).toBeNull();
  });

  test("marks its files with another owner in each shard", () => {
    const id = "0123456789".repeat(4);
    expect([ownerOf(id), ownerOf(id, 0)]).toEqual(["01234567", "01234567"]);
    expect([ownerOf(id, 1), ownerOf(id, 127)]).toEqual(["01234s01", "01234s3j"]);
    const owners = Array.from({ length: 128 }, (_, shard) => ownerOf(id, shard));
    expect(new Set(owners).size).toBe(128);
    for (const owner of owners) {
      const line = positionLine({ owner, term: 1, offset: 2 }, 0);
      const read = (at: number, max: number) => line.subarray(at, at + max);
      expect(lastPosition({ length: line.length, read })?.owner).toBe(owner);
    }
  });
});

describe("the other nodes", () => {
  test("each status goes to its shard, and replaces all earlier ones of its sender", () => {
    const shards = new Shards(a, first, []);
    const [own, voting] = [statusOf(second), statusOf(first)];
    shards.notePeer(b, own, [voting]);
    expect(shards.statusOf(b)).toBe(own);
    expect(shards.home.peers.get(b)).toBe(voting);
    shards.notePeer(b, own, []);
    expect(shards.home.peers.has(b)).toBe(false);
    shards.forgetPeer(b);
    expect(shards.statusOf(b)).toBeUndefined();
    expect([...shards.peerIds, ...shards.find(1).peers.keys()]).toEqual([]);
  });

  test("a home is known by the status, else by the slots, else by the lists", () => {
    const view = new DurableView(first, second, shardState(2, [d], ""));
    const { shards } = view.durable;
    const node = view.primary(b);
    expect(shards.homeOf(node).shard).toBe(1);
    view.primary(b, "0-0");
    expect(shards.homeOf(node).shard).toBe(0);
    shards.notePeer(b, statusOf(shardState(2, [d], "")), []);
    expect(shards.homeOf(node).shard).toBe(2);
    expect(shards.homeOf(view.primary(d)), "a vacant shard's list is outdated").toBeUndefined();
  });

  test("of two nodes with a shard's slots, the one with the higher epoch is the owner", () => {
    const view = new DurableView(first, second);
    const { shards } = view.durable;
    const core = shards.holderOf(bitmapOf("9000-9000"));
    expect(shards.ownerOf(view.state, core)).toBeUndefined();
    view.primary(b, high).configEpoch = 1;
    view.primary(c, "9000-9000").configEpoch = 2;
    expect(shards.ownerOf(view.state, core).id).toBe(c);
  });
});

test("a shard is abandoned when all its members are forgotten, and no node has its slots", () => {
  const view = new DurableView(first, second);
  const { state } = view;
  const { shards } = view.durable;
  const nodes = [view.primary(b), view.primary(c), view.primary(d, high)];
  const answers = nodes.map((node) => {
    state.remove(node);
    state.forgotten.add(node.id);
    return shards.isAbandoned(state, shards.find(1));
  });
  expect(answers).toEqual([false, false, true]);
  expect(shards.isAbandoned(state, shards.open(2))).toBe(false);
  shards.open(2).hardState = shardState(2, ["e".repeat(40)], "");
  expect(shards.isAbandoned(state, shards.open(2)), "its member was never met").toBe(false);
});

test.each([
  ["open", false, shardState(1, [b], high)],
  ["open", false, shardState(1, [b], `${high}/offered.0.1.1.${high}`, 2)],
  ["given", false, shardState(1, [b], `/given.0.1.1.${high}`, 3)],
  ["refused", true, shardState(1, [b], high, 2)],
] as const)("a shard whose first slots are %s is vacant: %p", (outcome, isVacant, source) => {
  const view = new DurableView(shardState(0, [a], `/awaited.1.1.1.${high}`), source);
  const { shards, core } = view.durable;
  view.primary(b, high);
  expect(shards.outcomeOf(view.state, core)).toBe(outcome);
  expect(shards.isVacant(view.state, core)).toBe(isVacant);
});
