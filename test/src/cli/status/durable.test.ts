import { expect, test } from "bun:test";
import { durableText, wearText } from "../../../../src/cli/status/durable.ts";
import { readDurableFacts } from "../../../../src/resp/durable-info.ts";

test.each([
  ["cluster_durable_reads:fresh", ""],
  ["cluster_durable_reads:stale", "; reads may be stale: cluster-durable-stale-reads is on"],
])("the status says when the primary's reads are not fresh: %p", (line, note) => {
  const fields = ["state:confirming", "members:a b c", "current:a b"];
  const info = `${fields.map((field) => `cluster_durable_${field}\r\n`).join("")}${line}\r\n`;
  expect(durableText([readDurableFacts(info)])).toBe(
    `confirming, 2 of 3 copies are current${note}`,
  );
});

test("a site that is down confirms nothing, whatever its copies say", () => {
  const facts = readDurableFacts("cluster_durable_state:confirming\r\n");
  expect(durableText([facts], { isDown: true })).toStartWith("not confirming");
});

const node = (state, members, more = {}) => ({
  state,
  memberIds: [...members],
  currentIds: state === "confirming" ? [...members] : [],
  trouble: "",
  waitUs: 0,
  hasFreshReads: true,
  ...more,
});

test.each([
  ["confirms", node("confirming", "cd"), /^confirming, 4 of 4 copies are current$/],
  ["is slower", node("confirming", "cd", { waitUs: 900 }), /4 of 4 .*a write waits 900/],
  ["allows stale reads", node("confirming", "cd", { hasFreshReads: false }), /may be stale/],
  ["waits", node("waiting", "cd", { trouble: "late" }), /^not confirming in every shard: late$/],
  ["has no primary", node("none", "cd", { trouble: "few" }), /^not confirming in every shard: few/],
  ["is a replaced primary", node("refusing", "ac", { trouble: "few" }), /^confirming, 2 of 2/],
])("the line covers all shards, if a further node %s", (_, other, line) => {
  expect(durableText([node("confirming", "ab"), node("none", "ab"), other])).toMatch(line);
});

test("the status names the box that writes most, and the switch only if a durable one wears", () => {
  const box = (name, gibibytes, durable) => ({
    name,
    nodes: [{ dailyWrittenBytes: gibibytes * 2 ** 30, durable }],
  });
  expect(wearText([box("a", 0)])).toBeUndefined();
  expect(wearText([box("a", 1, {}), box("b", 10, {})])).toMatch(/^about 10.* GiB in .* on b$/);
  expect(wearText([box("a", 11, {})])).toContain("atoll durable --off");
  expect(wearText([box("a", 11)])).not.toContain("--off");
});
