/** `atoll cluster fix` on states that the fix of redis-cli 7.0 does not repair, or with a loss of keys. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { keyHashSlot } from "../../../../../src/base/redis/hash-slot.ts";
import { runAtollClient } from "../../../../support/clients/clients.ts";
import { type ClusterMember, TestCluster } from "../../../../support/cluster/cluster.ts";

let cluster: TestCluster;
let nodes: readonly [ClusterMember, ClusterMember, ClusterMember];
beforeAll(async () => {
  cluster = await TestCluster.start({ kinds: ["atoll", "atoll", "atoll"] });
  await cluster.form(3);
  nodes = [cluster.member(0), cluster.member(1), cluster.member(2)];
});
afterAll(() => cluster.stop());

/** Returns six keys of one slot of the first node. */
function keysOf(name: string): string[] {
  const tags = Array.from({ length: 1000 }, (_, index) => `${name}${index}`);
  const tag = tags.find((each) => keyHashSlot(each) < 5000);
  return ["a", "b", "c", "d", "e", "f"].map((each) => `{${tag}}${each}`);
}

/** Stores a key in a node that does not own its slot. */
async function stray(node: ClusterMember, key: string): Promise<void> {
  const slot = keyHashSlot(key);
  await node.must("CLUSTER", "SETSLOT", slot, "IMPORTING", nodes[0].id);
  await node.must("ASKING");
  await node.must("SET", key, key);
  await node.must("CLUSTER", "SETSLOT", slot, "STABLE");
}

async function fix(...options: string[]): Promise<string> {
  const args = ["--cluster", "fix", nodes[0].address, ...options];
  const { code, output } = await runAtollClient(args, {
    input: "yes\nyes\nyes\n",
    env: { TERM: "dumb" },
  });
  expect({ code, output }).toMatchObject({ code: 0 });
  const check = ["--cluster", "check", nodes[2].address, "--cluster-search-multiple-owners"];
  const checked = await runAtollClient(check, { env: { TERM: "dumb" } });
  expect(checked).toMatchObject({ code: 0, errors: "" });
  return output;
}

async function expectAllStored(keys: readonly string[]): Promise<void> {
  for (const key of keys) expect(await cluster.callCluster("GET", key)).toBe(key);
}

test("a slot without an owner whose keys are on two nodes", async () => {
  const keys = keysOf("uncovered");
  for (const key of keys.slice(2)) await nodes[0].must("SET", key, key);
  for (const key of keys.slice(0, 2)) await stray(nodes[1], key);
  for (const node of nodes) await node.must("CLUSTER", "DELSLOTS", keyHashSlot(keys[0]!));
  expect(await fix()).toContain(`moving keys to ${nodes[0].address}\n`);
  await expectAllStored(keys);
});

test("the owner of a slot keeps its keys until they are with the new one", async () => {
  const keys = keysOf("owned");
  await nodes[0].must("SET", keys[0]!, keys[0]!);
  for (const key of keys.slice(1)) await stray(nodes[1], key);
  const output = await fix("--cluster-search-multiple-owners");
  expect(output).toContain(`owner: ${nodes[1].address}\n`);
  await expectAllStored(keys);
});

test("two nodes that both give a slot away", async () => {
  const keys = keysOf("given");
  const slot = keyHashSlot(keys[0]!);
  await nodes[0].must("CLUSTER", "SETSLOT", slot, "MIGRATING", nodes[1].id);
  // In one step, or a message of the owner could take the slot back in between.
  await nodes[1].must("MULTI");
  await nodes[1].must("CLUSTER", "DELSLOTS", slot);
  await nodes[1].must("CLUSTER", "ADDSLOTS", slot);
  await nodes[1].must("CLUSTER", "BUMPEPOCH");
  await nodes[1].must("EXEC");
  await cluster.untilAgreed();
  await nodes[1].must("CLUSTER", "SETSLOT", slot, "MIGRATING", nodes[2].id);
  // The second node sends clients to the third, which sends them back.
  const get = ["-c", "-p", String(nodes[1].port), "get", keys[0]!];
  expect((await runAtollClient(get)).output).toStartWith("ASK ");
  expect(await fix()).toContain(`>>> Case 5: Moving all the ${slot} slot keys to its owner `);
  expect((await runAtollClient(get)).output).toBe("\n");
});
