/** The texts of a node's state in several shards: alone, in nodes.conf, and on the bus. */
import { describe, expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { decodeMessage } from "../../../../src/cluster/bus/decode.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import type { PingExtensions } from "../../../../src/cluster/bus/message.ts";
import { allSlots, noSlots } from "../../../../src/cluster/durable/holding.ts";
import {
  hardStateText,
  holdingOf,
  newHardState,
  parseHardState,
  parseStatus,
  statusText,
} from "../../../../src/cluster/durable/status.ts";
import { parseClusterConfig } from "../../../../src/cluster/file/nodes-conf-read.ts";
import { fromConfig } from "../../../../src/cluster/file/saved-state.ts";
import { durableShardsMax } from "../../../../src/cluster/limits.ts";
import { decoded } from "../../../support/cluster/decoded.ts";
import { a, b, c, high, low, shardState, statusOf } from "../../../support/cluster/durable-view.ts";
import { plainMessage } from "../../../support/cluster/messages.ts";
import { config, record, text } from "../../../support/cluster/nodes-conf.ts";

const oneShard = { term: 7, votedFor: a, heldTerm: 6, members: { term: 7, version: 9, ids: [a] } };
const oneShardText = `7,${a},6,7,9,${a}`;
const home = shardState(1, [a, b], `${high}/awaited.0.1.4.0-9`);
const others = [shardState(0, [c], low), { ...newHardState, shard: 2 }];

describe("a hard state", () => {
  test.each([
    [oneShardText, oneShard],
    ["0,,0,0,0,/2", { ...newHardState, shard: 2 }],
    [`1,${c},1,1,1,${c},${a}/0/${low}`, others[0]],
    [`1,${c},1,1,1,${c},${a}/127/`, shardState(durableShardsMax - 1, [c], "")],
    [`1,${a},1,1,1,${a}:${b},${a}/1/${high}/awaited.0.1.4.0-9`, home],
  ])("has the text %s", (expected, hardState) => {
    expect(hardStateText(hardState)).toBe(expected);
    expect(parseHardState(expected)).toStrictEqual(hardState);
  });

  test.each([
    "/",
    "/x",
    "/-1",
    `/${durableShardsMax}`,
    "//0-9",
    "/1/9-0",
    "/1/0-9/",
    "/1/0-9/given",
  ])("that ends in %s is refused", (end) => {
    expect(parseHardState(oneShardText + end)).toBeUndefined();
    expect(parseStatus(`${oneShardText}${end};7,100,1,,,0`)).toBeUndefined();
  });

  test("without a holding has all slots, once it has members", () => {
    expect(holdingOf(oneShard.members)).toBe(allSlots);
    expect(holdingOf(newHardState.members)).toBe(noSlots);
    expect(holdingOf(shardState(0, [a], "").members)).toEqual(noSlots);
  });
});

describe("a status", () => {
  test("of a single shard has the text that earlier releases read", () => {
    expect(statusText(statusOf(oneShard))).toBe(`${oneShardText};1,100,1,,,0`);
  });

  test("keeps its shard and holding beside all optional parts", () => {
    const status = statusOf(home, { start: 5, quietFrom: 90, lease: { leaderId: a, round: 3 } });
    expect(parseStatus(statusText(status))).toEqual(status);
  });
});

describe("nodes.conf", () => {
  const saved = { nodes: [record({ id: a })], currentEpoch: 0, lastVoteEpoch: 0, hardState: home };

  test("brings back the home and the other shards", () => {
    const written = text({ ...saved, otherHardStates: others });
    expect(written).toContain(` otherShards ${hardStateText(others[0])};0,,0,0,0,/2`);
    const { shards } = fromConfig(config(written), 1).durable;
    expect(shards.home.hardState).toEqual(home);
    expect(shards.others.map(({ hardState }) => hardState)).toEqual(others);
  });

  test("names no other shards if there are none", () => {
    expect(text({ ...saved, otherHardStates: [] })).toBe(text(saved));
    expect(config(text(saved))).not.toHaveProperty("otherHardStates");
  });

  test.each(["x", "0,,0,0,0,/2;", "0,,0,0,0,/2;0,,0,0,0,/3/9-0"])(
    "with the other shards %s is refused",
    (bad) => {
      expect(parseClusterConfig(latin1(`${text(saved).trimEnd()} otherShards ${bad}\n`))).toEqual({
        reason: expect.stringContaining("a malformed record of the durable mode"),
        line: 2,
      });
    },
  );
});

describe("a ping", () => {
  const status = statusOf(home);
  const otherStatuses = others.map((each) => statusOf(each, { primaryId: c, wantsToLeave: true }));
  const ping = (extensions: PingExtensions) =>
    encodeMessage(plainMessage({ type: "ping", gossip: [], extensions }));
  const received = (extensions: PingExtensions) => {
    const { body } = decoded(ping(extensions));
    return "extensions" in body ? body.extensions : undefined;
  };

  test("carries the statuses of all shards", () => {
    expect(received({ status, otherStatuses })).toEqual({ status, otherStatuses });
  });

  test("carries as many shards as a site can have", () => {
    const [first, ...rest] = Array.from({ length: durableShardsMax }, (_, shard) =>
      statusOf(shardState(shard, [a, b], `${shard}-${shard}`)),
    );
    expect(received({ status: first, otherStatuses: rest }).otherStatuses).toEqual(rest);
  });

  test("without other shards has only the one status", () => {
    expect(ping({ status, otherStatuses: [] })).toEqual(ping({ status }));
    expect(received({ status })).not.toHaveProperty("otherStatuses");
  });

  test("is refused as a whole if one of the other statuses is malformed", () => {
    const damaged = latin1Text(ping({ status, otherStatuses })).replace(low, "8191-0");
    expect(decodeMessage(latin1(damaged))).toEqual({
      reason: expect.stringContaining("a malformed durable-mode status"),
    });
  });
});
