import { expect, test } from "bun:test";
import {
  a,
  b,
  me,
  replica,
  rival,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

test("slots are listed in order, each range with its primary first", () => {
  const { queries } = new Teller(threePrimaries()).connect().core;
  const ranges = queries.slots(true).map(({ start, end, nodes }) => [start, end, nodes[0]?.id]);
  expect(ranges).toEqual([
    [0, 99, me],
    [100, 199, a],
    [200, 16_383, b],
  ]);
  expect([99, 100, 200].map((slot) => queries.ownerOf(slot))).toEqual([me, a, b]);
  expect(queries.endpointOfSlot(100, true)).toEqual({ host: "10.0.0.1", port: 7001 });
});

test("scattered slots are listed with their exact ends, and counted", () => {
  const owned: [number, number, string][] = [
    [1, 7, me],
    [8, 15, a],
    [16, 16, me],
    [18, 40, me],
    [41, 63, a],
    [72, 16_382, me],
    [16_383, 16_383, a],
  ];
  const config = threePrimaries();
  const nodes = config.nodes.map((node) => {
    const ranges = owned.filter((range) => range[2] === node.id);
    return { ...node, slots: slotsOf(...ranges.map(([from, to]): [number, number] => [from, to])) };
  });
  const { queries } = new Teller({ ...config, nodes }).core;
  const listed = queries.slots(true).map(({ start, end, nodes }) => [start, end, nodes[0]?.id]);
  expect(listed).toEqual(owned);
  expect(queries.info()).toContain("cluster_slots_assigned:16374\r\n");
});

test("a shard has its primary and its replicas", () => {
  const { queries } = new Teller(threePrimaries()).connect().core;
  const shard = queries.shards().find(({ slots }) => slots[0] === 100);
  expect(shard?.slots).toEqual([100, 199]);
  expect(shard?.nodes.map((fields) => Object.fromEntries(fields))).toMatchObject([
    { id: a, role: "master" },
    { id: replica, role: "replica" },
    { id: rival, role: "replica" },
  ]);
});

test("the slots of the shard are those of this node within a range", () => {
  const { queries } = new Teller(threePrimaries()).core;
  const all = Array.from({ length: 16_384 }, (_, slot) => slot);
  const own = all.filter((slot) => queries.slot(slot).owner === "mine");
  expect(queries.slotsOfShard(0, 16_383)).toEqual(own);
  expect(queries.slotsOfShard(own[1]!, own[2]!)).toEqual(own.slice(1, 3));
});

test("INFO and NODES show a failed primary", () => {
  const teller = new Teller(threePrimaries()).connect();
  teller.hear(b, { type: "fail", nodeId: a });
  const { queries } = teller.core;
  expect(queries.info()).toContain(
    "cluster_slots_ok:16284\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:100\r\n",
  );
  expect(queries.nodes(true)).toContain(`${a} 10.0.0.1:7001@17001 master,fail - `);
  expect(queries.countFailureReports("x")).toEqual({ kind: "error", text: "ERR Unknown node x" });
});
