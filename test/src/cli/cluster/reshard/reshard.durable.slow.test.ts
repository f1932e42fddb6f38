/** The tools that move slots by hand, against real boxes with three durable shards. */
import { expect, test } from "bun:test";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../../../support/site/site.ts";

test(
  "reshard and rebalance move the keys of a durable site",
  async () => {
    await using site = await TestSite.create();
    await site.found();
    const [box] = site.boxes;
    const owners = ownersOf(await site.untilHealthy());
    const source = owners.find(({ slots }) => slots[0].first === 0).node;
    const target = owners.find(({ node }) => node !== source).node;
    const { text } = await box.run("status");
    expect(text).toContain("confirming, 6 of 6 copies are current");
    for (const { nodes } of site.boxes)
      for (const node of nodes) await node.must("CONFIG", "SET", "cluster-keeper-paused", "yes");
    // This key is in slot 3300.
    await source.must("SET", "b", "kept");
    const manage = (verb, ...words) =>
      box.must("cluster", verb, source.address, "--secret-file", "site.key", "--yes", ...words);
    const from = await source.must("CLUSTER", "MYID");
    const to = await target.must("CLUSTER", "MYID");

    await manage("reshard", "--from", from, "--to", to, "--slots", "4000");
    expect(await target.must("GET", "b")).toBe("kept");
    await manage("rebalance");
    expect(await source.must("GET", "b")).toBe("kept");
  },
  SITE_TIMEOUT_MS,
);
