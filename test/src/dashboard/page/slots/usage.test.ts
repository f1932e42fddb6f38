import { expect, test } from "bun:test";
import {
  countEveryMs,
  everyMsOf,
  nextReadingMs,
  statsOff,
  statsOn,
  UsageReader,
} from "../../../../../src/dashboard/page/slots/usage.ts";
import { pretendedInquiry, pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

const owner = (port, slots, build?) => pretendedNode(port, build, { slots });

test("slots are read in bounded pieces, however they are spread", async () => {
  const { inquiry, sent } = pretendedInquiry((_, [, , , first]) => [
    [Number(first), ["key-count", 3]],
  ]);
  const scattered = Array.from({ length: 300 }, (_, at) => [4000 + 2 * at, 4000 + 2 * at]);
  const nodes = [owner(1, [[0, 2100]]), owner(2, scattered)];
  const { slots } = await new UsageReader(inquiry, () => 0).read(nodes);
  expect(sent.map((line) => line.replace(" CLUSTER SLOT-STATS SLOTSRANGE", ":"))).toEqual([
    "1: 0 255",
    "1: 256 511",
    "1: 512 767",
    "1: 768 1023",
    "1: 1024 1279",
    "1: 1280 1535",
    "1: 1536 1791",
    "1: 1792 2047",
    "2: 4000 4510",
    "2: 4512 4598",
    "1: 2048 2100",
  ]);
  expect(slots[4512]).toEqual({ owner: "h:2", atMs: 0, keys: 3 });
});

test("the more slots an owner has, the less often they are read", () => {
  const everyMs = (count) => everyMsOf([owner(1, [[1, count]]), owner(2, [[0, 0]])]);
  expect([everyMsOf([]), ...[328, 5462, 16_383].map(everyMs)]).toEqual([
    15_000, 15_000, 30_000, 90_000,
  ]);
});

test("traffic is a rate between two readings of the same owner", async () => {
  let nowMs = 0;
  let total = 0;
  const { inquiry } = pretendedInquiry(() => [
    [7, ["cpu-usec", total, "network-bytes-in", 2 * total, "network-bytes-out", 3 * total]],
  ]);
  const reader = new UsageReader(inquiry, () => nowMs);
  const rateAt = async (atMs, value, port = 1) => {
    nowMs = atMs;
    total = value;
    return (await reader.read([owner(port, [[7, 7]])])).slots[7].rate;
  };
  const rate = { microseconds: 50, bytesIn: 100, bytesOut: 150 };
  expect(await rateAt(0, 1000)).toBeUndefined();
  expect(await rateAt(2000, 1100)).toEqual(rate);
  // Too soon for a new one.
  expect(await rateAt(2001, 1150)).toEqual(rate);
  expect(await rateAt(4000, 1200)).toEqual(rate);
  // After a reset, and after a failover.
  expect(await rateAt(6000, 5)).toBeUndefined();
  expect(await rateAt(8000, 105)).toEqual(rate);
  expect(await rateAt(10_000, 9000, 2)).toBeUndefined();
});

test("a first rate needs little time, and is known to be rough", async () => {
  let nowMs = 0;
  const { inquiry } = pretendedInquiry(() => [[7, ["network-bytes-in", nowMs]]]);
  const reader = new UsageReader(inquiry, () => nowMs);
  const useAt = async (atMs) => {
    nowMs = atMs;
    const { slots } = await reader.read([owner(1, [[7, 7]])]);
    return [slots[7].rate?.bytesIn, nextReadingMs(slots)];
  };
  expect(await useAt(0)).toEqual([undefined, 100]);
  expect(await useAt(100)).toEqual([1000, 2000]);
  expect(await useAt(2100)).toEqual([1000, undefined]);
});

test("without SLOT-STATS the keys are counted slot by slot, and seldom", async () => {
  let nowMs = 0;
  const { inquiry, sent } = pretendedInquiry((_, [, name, slot]) =>
    name === "SLOT-STATS" ? new Error("ERR unknown subcommand 'SLOT-STATS'") : Number(slot) * 10,
  );
  const reader = new UsageReader(inquiry, () => nowMs);
  const nodes = [owner(1, [[0, 1]], "Redis 7.0.15"), owner(2, [[2, 3]], "Valkey 8.1.0")];
  const read = async () => {
    const { slots, gaps } = await reader.read(nodes);
    expect([slots.slice(0, 4).map(({ keys }) => keys), gaps]).toEqual([[0, 10, 20, 30], []]);
    return sent.splice(0).length;
  };
  expect([await read(), await read()]).toEqual([5, 0]);
  nowMs = countEveryMs;
  expect(await read()).toBe(4);
});

test("a silent node is asked only for its first piece, and the others are read", async () => {
  const { inquiry, sent } = pretendedInquiry((port) =>
    port === 1 ? { code: "silent", text: "" } : [[9000, ["key-count", 1]]],
  );
  const nodes = [owner(1, [[0, 8999]]), owner(2, [[9000, 9000]])];
  const { slots, gaps } = await new UsageReader(inquiry, () => 0).read(nodes);
  expect([slots[0], slots[9000].keys]).toEqual([undefined, 1]);
  expect(sent.findLast((line) => line.startsWith("1 "))).toEndWith(" 2047");
  expect(gaps).toEqual([[nodes[0], { code: "silent", text: "no answer" }]]);
});

test("the measuring of memory in Redis is neither turned on nor off", () => {
  const redis = pretendedNode(1, "Redis 8.8.0");
  const valkey = pretendedNode(2, "Valkey 9.1.0");
  const first = (change, node, olds) => olds.map((old) => change(node, old)[0]);
  expect(first(statsOn, redis, ["no", "mem"])).toEqual(["cpu net", "yes"]);
  expect(first(statsOff, redis, ["cpu net", "yes"])).toEqual(["no", "mem"]);
  expect([statsOn(valkey, "no"), statsOff(valkey, "yes")]).toEqual([["yes"], ["no"]]);
});
