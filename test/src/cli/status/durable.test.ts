import { expect, test } from "bun:test";
import { durableText } from "../../../../src/cli/status/durable.ts";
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
  expect(durableText([facts], true)).toStartWith("not confirming");
});
