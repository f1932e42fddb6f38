/**
 * Tests that commands added since the first release with ACL users do not let any user access or delete more keys than
 * before.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { counterparts } from "../../../src/acl/counterparts.ts";
import { originalRows, rowsInCategory } from "../../../src/commands/table.ts";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";

let cluster: TestCluster;
let node: ClusterMember;

beforeAll(async () => {
  const args = ["--rename-command", "flushdb", ""];
  cluster = await TestCluster.start({ kinds: ["atoll"], args });
  await cluster.form(1);
  node = cluster.member(0);
});

afterAll(() => cluster.stop());

const flushSlot = ["CLUSTER", "FLUSHSLOT", hashSlot("other")];
const trimSlots = ["TRIMSLOTS", "RANGES", 1, 0, 0];

/** Returns what the user can do to the key of somebody else. */
async function reachOf(member: ClusterMember, rules: string): Promise<string> {
  await member.must("SET", "other", 1);
  await member.must(
    "ACL",
    "SETUSER",
    "app",
    "reset",
    "on",
    "nopass",
    "~app:*",
    ...rules.split(" "),
  );
  const client = await member.running.connect();
  await client.must("AUTH", "app", "any");
  const isAllowed = async (words) => !String(await client.call(...words)).includes("NOPERM");
  const lists = await isAllowed(["CLUSTERSCAN", 0]);
  const trims = await isAllowed(trimSlots);
  await client.call(...flushSlot);
  client.close();
  const erases = (await member.must("EXISTS", "other")) === 0;
  return [lists && "lists", trims && "trims", erases && "erases"].filter(Boolean).join(" ");
}

test.each([
  ["+@read +@write -flushall -flushdb", "lists"],
  ["+@read +@write -flushall -flushdb -keys -scan", ""],
  ["+@all -flushall -flushdb -scan", ""],
  ["+@all -@dangerous", "lists"],
  ["+@keyspace -flushall +flushall|async -scan", ""],
  ["+@admin", ""],
  ["+cluster +get", ""],
  ["+get (+@write -flushall)", ""],
  ["+@read +@write", "lists trims erases"],
  ["+@all", "lists trims erases"],
  ["+clusterscan +trimslots +cluster|flushslot", "lists trims erases"],
  ["+@all +cluster|flushslot +clusterscan -flushall -scan", "lists erases"],
  ["+cluster|flushslot +cluster", "erases"],
  ["+cluster|flushslot -cluster +cluster", ""],
  ["+trimslots -@write", ""],
])("a user with %s: %s", async (rules, reach) => {
  expect(await reachOf(node, rules)).toBe(reach);
  // The rules that ACL SAVE writes must mean the same.
  const line = (await node.must("ACL", "LIST")).find((each) => each.startsWith("user app "));
  expect(await reachOf(node, line.slice(line.search(/[+-]@all/)))).toBe(reach);
});

test("without FLUSHALL under its name, only a rule that names them allows its successors", async () => {
  const args = ["--rename-command", "flushall", "secret"];
  const renamed = await TestCluster.start({ kinds: ["atoll"], args });
  try {
    await renamed.form(1);
    const member = renamed.member(0);
    expect(String(await member.call(...flushSlot))).toContain("+cluster|flushslot");
    expect(await reachOf(member, "+@all")).toBe("lists");
    expect(await reachOf(member, "+@all +cluster|flushslot")).toBe("lists erases");
  } finally {
    await renamed.stop();
  }
});

test("each later command that works on data without naming keys has a counterpart", () => {
  const ofData = new Set(["keyspace", "read", "write"].flatMap(rowsInCategory));
  const found = originalRows().filter(
    (row) =>
      ofData.has(row) &&
      // Queries by labels see only series, which no earlier release had, and only those that the user may read.
      row.group !== "timeseries" &&
      Number.parseFloat(row.source.since) > 7 &&
      row.keys.every(({ flags }) => flags.includes("not_key")),
  );
  const names = [...found.map(({ fullName }) => fullName), "cluster|verify"];
  expect(names.sort()).toEqual([...counterparts.keys()].sort());
});

test("a user who may not reset a replica may not replace its data by CLUSTER VERIFY either", async () => {
  await node.must(..."ACL SETUSER operator on nopass +@all -cluster|reset".split(" "));
  expect(await node.must(..."ACL DRYRUN operator CLUSTER VERIFY COPY id".split(" "))).toContain(
    "no permissions",
  );
});
