import { expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";

const KEYS = 1000;

test("a primary that loses a slot while it loads deletes all of that slot's keys", async () => {
  await using stack = new AsyncDisposableStack();
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args: ["--appendonly", "yes", "--key-load-delay", "1000"],
  });
  stack.defer(() => cluster.stop());
  await cluster.form(2);
  const [loser, winner] = [cluster.member(0), cluster.member(1)];
  const slot = hashSlot("n");
  for (let key = 0; key < KEYS; key++) await loser.must("SET", `{n}${key}`, key);
  await loser.must("SET", "b", "kept");
  await loser.kill();
  await winner.must("CLUSTER", "SETSLOT", slot, "NODE", winner.id);
  await winner.must("CLUSTER", "BUMPEPOCH");

  await loser.start();
  await cluster.untilOk();
  expect(await loser.must("CLUSTER", "COUNTKEYSINSLOT", slot)).toBe(0);
  expect(String(await loser.must("CLUSTER", "NODES"))).not.toContain("-<-");
  expect(await loser.must("GET", "b")).toBe("kept");
});
