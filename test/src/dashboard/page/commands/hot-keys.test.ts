import { expect, test } from "bun:test";
import { hotKeysMax, readHotKeys } from "../../../../../src/dashboard/page/commands/hot-keys.ts";
import { pretendedInquiry, pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

test("the hot keys of all nodes form one bounded list, and Redis is not asked", async () => {
  const { inquiry, sent } = pretendedInquiry((port) =>
    Array.from({ length: 80 }, (_, at) => ["key", `k${at}`, "db", port, "qps", 10 * at + port]),
  );
  const nodes = [pretendedNode(1), pretendedNode(2), pretendedNode(3, "Redis 8.8.0")];
  const { keys, unable, gaps } = await readHotKeys(inquiry, nodes);
  expect(keys.slice(0, 2)).toEqual([
    { node: "h:2", key: "k79", database: 2, perSecond: 792 },
    { node: "h:1", key: "k79", database: 1, perSecond: 791 },
  ]);
  expect([keys.length, unable, gaps, sent.length]).toEqual([hotKeysMax, [nodes[2]], [], 2]);
});
