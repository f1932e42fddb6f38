/** Single steps of a move. `test/simulator/model/hand-over.test.ts` explores their combinations. */
import { describe, expect, test } from "bun:test";
import { holdingText } from "../../../../src/cluster/durable/holding.ts";
import {
  type Intent,
  nextHolding,
  type ShardRecord,
} from "../../../../src/cluster/durable/moves.ts";
import { a, shardState } from "../../../support/cluster/durable-view.ts";

function record(shard: number, version: number, holding: string): ShardRecord {
  const list = shardState(shard, [a], holding, version).members;
  return { shard, list, isStored: true, isAbandoned: false };
}

function next(own: ShardRecord, other: ShardRecord, intent?: Intent): string | undefined {
  const holding = nextHolding(own, [other], intent);
  return holding && holdingText(holding);
}

const unstored = (each: ShardRecord): ShardRecord => ({ ...each, isStored: false });
const abandoned = (each: ShardRecord): ShardRecord => ({ ...each, isAbandoned: true });

const source = record(0, 4, "0-9");
const target = record(1, 1, "10-19");
const awaited = record(1, 2, "10-19/awaited.0.1.4.5-9");
const offered = record(0, 5, "0-9/offered.1.1.4.5-9");
const given = record(0, 6, "0-4/given.1.1.4.5-9");
const taken = record(1, 3, "5-19");
const sending: Intent = { role: "source", peer: 1, peerTerm: 1, slots: "5-9" };

test("a move takes five lists", () => {
  expect(next(target, source, { ...sending, role: "target", peer: 0 })).toBe(
    "10-19/awaited.0.1.4.5-9",
  );
  expect(next(source, awaited, sending)).toBe("0-9/offered.1.1.4.5-9");
  expect(next(offered, awaited)).toBe("0-4/given.1.1.4.5-9");
  expect(next(awaited, given)).toBe("5-19");
  expect(next(given, taken)).toBe("0-4");
});

describe("the source", () => {
  test("waits until the voters have stored `awaited`", () => {
    expect(next(source, target, sending)).toBeUndefined();
    expect(next(source, unstored(awaited), sending)).toBeUndefined();
  });

  test.each<[string, Intent | undefined]>([
    ["has ended", undefined],
    ["has sent other slots", { ...sending, slots: "6-9" }],
    ["has sent them to another shard", { ...sending, peer: 2 }],
    ["has sent them to another leader", { ...sending, peerTerm: 2 }],
  ])("refuses if its job %s", (_, intent) => {
    expect(next(source, awaited, intent)).toBe("0-9");
  });

  test("keeps `given` until the target's next list is stored, or the target is abandoned", () => {
    expect(next(given, awaited)).toBeUndefined();
    expect(next(given, unstored(taken))).toBeUndefined();
    expect(next(given, abandoned(awaited))).toBe("0-4");
  });
});

describe("the target", () => {
  test("waits while the source can still decide either way", () => {
    for (const seen of [source, offered, unstored(record(0, 5, "0-9"))])
      expect(next(awaited, seen)).toBeUndefined();
  });

  test("gives up when another list of the source is stored", () => {
    expect(next(awaited, record(0, 5, "0-9"))).toBe("10-19");
  });

  test("takes the slots of an abandoned source", () => {
    expect(next(awaited, abandoned(source))).toBe("5-19");
  });

  test("does not take slots that were given to another shard", () => {
    expect(next(awaited, record(0, 6, "0-4/given.2.1.4.5-9"))).toBe("10-19");
  });
});
