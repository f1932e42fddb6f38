import { expect, test } from "bun:test";
import { fullnessOf, fullnessText, readLimitFacts } from "../../../src/resp/site-memory.ts";

const shard = (used, limit, info = "") => ({
  usedBytes: used << 20,
  limitBytes: limit << 20,
  evicts: false,
  ...readLimitFacts(info),
});

test.each([
  [
    "cluster_site_maxmemory:0\r\ncluster_site_limiting_boxes:a b%3A7010\r\n",
    "; the memory of a and b:7010 sets the limit",
  ],
  [
    `cluster_site_maxmemory:${100 << 20}\r\ncluster_site_limiting_boxes:\r\n`,
    "; maxmemory sets the limit",
  ],
  ["cluster_site_maxmemory:0\r\n", "; a node holds no more"],
  ["", ""],
])("a site is as full as its fullest shard, and says what limits that (%#)", (info, source) => {
  expect(fullnessText(fullnessOf([shard(200, 400), shard(93, 100, info)]))).toBe(
    `93 % full: 93 MiB of 100 MiB in the fullest shard${source}`,
  );
});

test("without a primary there is no figure", () => {
  expect(fullnessOf([])).toBeUndefined();
});
