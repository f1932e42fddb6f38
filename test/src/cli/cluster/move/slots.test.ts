/** The manager's commands for the owner of a slot, on two nodes with two databases each. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { keyHashSlot } from "../../../../../src/base/redis/hash-slot.ts";
import { defaultOptions } from "../../../../../src/cli/client/options.ts";
import { Output } from "../../../../../src/cli/client/output.ts";
import { ClusterManager } from "../../../../../src/cli/cluster/manager/manager.ts";
import {
  closeSlot,
  countKeysInSlot,
  holdingsOf,
  nodeWithMostKeys,
  setSlot,
  takeSlotFromAll,
} from "../../../../../src/cli/cluster/move/slots.ts";
import type { ManagedNode } from "../../../../../src/remote/managed-node.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { until } from "../../../../support/servers/server.ts";

const manager = new ClusterManager(defaultOptions(false), new Map(), new Output());
const log = spyOn(manager, "log").mockImplementation(() => undefined);
let cluster: TestCluster;
/** The owners of the lower and the upper half of the slots. */
let low: ManagedNode;
let high: ManagedNode;

beforeAll(async () => {
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args: ["--cluster-databases", "2"],
  });
  await cluster.form(2);
  await manager.load({ host: "127.0.0.1", port: cluster.member(0).port });
  [low, high] = manager.nodes as [ManagedNode, ManagedNode];
});

afterAll(async () => {
  for (const node of manager.nodes) node.connection?.close();
  await cluster.stop();
});

test("a slot is opened and closed", async () => {
  expect(await setSlot(manager, low, 5, "migrating", high)).toBe(true);
  expect(await manager.view(low, "NODES")).toContain(`[5->-${high.id}]`);
  expect(await closeSlot(manager, low, 5)).toBe(true);
  expect(await manager.view(low, "NODES")).not.toContain("[5->-");
});

test("a refusal is printed with the node's address", async () => {
  expect(await setSlot(manager, high, 5, "migrating", low)).toBe(false);
  expect(log).toHaveBeenLastCalledWith(
    "error",
    `Node ${high.address} replied with error:\nERR I'm not the owner of hash slot 5\n`,
  );
});

test("keys are counted in all databases, and the node with the most is found", async () => {
  const slot = keyHashSlot("a");
  for (const command of ["SET {a}1 v", "SELECT 1", "SET {a}2 v", "SET {a}3 v", "SELECT 0"]) {
    await manager.call(high, ...command.split(" "));
  }
  expect(await countKeysInSlot(manager, high, slot)).toBe(3);
  const holdings = await holdingsOf(manager, [5, slot]);
  expect([holdings.get(low), holdings.get(high)]).toEqual([new Set(), new Set([slot])]);
  expect(await nodeWithMostKeys(manager, [low, high], slot)).toBe(high);
  expect(await nodeWithMostKeys(manager, [low, high], 5)).toBe(low);
  // The first database is selected again.
  expect((await manager.call(high, "DBSIZE"))?.text).toBe("1");
});

test("a node takes a slot from its owner, who learns of it", async () => {
  const slot = keyHashSlot("b");
  expect(await takeSlotFromAll(manager, high, slot)).toBe(true);
  expect([low.slots.has(slot), high.slots.has(slot)]).toEqual([false, true]);
  const moved = `MOVED ${slot} ${high.address}`;
  await until(async () => (await manager.tryCall(low, "GET", "b"))?.text === moved);
});
