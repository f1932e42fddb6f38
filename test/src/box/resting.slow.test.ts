/**
 * Tests real boxes that rest (stop polling while all is well), and what wakes them. The test queries the nodes, because
 * querying a box would wake it.
 */
import { expect, test } from "bun:test";
import { infoText } from "../../../src/resp/info-fields.ts";
import { pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { saysHealthy } from "../../support/site/site-box.ts";

/** Waits until all nodes have said "healthy" for so long without getting instructions. `load` runs meanwhile. */
async function untilResting(site: TestSite, forMs = 1500, load = async () => {}): Promise<void> {
  let last = { instructions: "", atMs: 0 };
  const hasRested = async (): Promise<boolean> => {
    await Promise.all([load(), pace(100)]);
    const replies = site.members.map((node) => node.must("INFO", "cluster", "commandstats"));
    const infos = (await Promise.all(replies)).map(String);
    const instructions = infos.map((info) => infoText(info, "cmdstat_cluster|keeper")).join();
    expect(instructions).toContain("calls=");
    if (instructions !== last.instructions || !infos.every(saysHealthy))
      last = { instructions, atMs: Date.now() };
    return Date.now() - last.atMs > forMs;
  };
  await until(hasRested, 120_000, () => `a rest\n${site.history}`);
}

test(
  "boxes rest under load, answer with fresh figures, and notice what closes no socket",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"], nodeTimeoutMs: "default" });
    await site.found();
    const [{ node: primary }] = ownersOf(await site.poll());
    const replica = site.members.find((node) => node !== primary);
    // Each wait is shorter than the longest rest, whose end would reveal the fault too.
    const untilSays = (node, text: RegExp) =>
      until(
        async () => text.test((await node.poll())?.verdict),
        20_000,
        () => site.history,
      );

    // That is longer than instructions keep a verdict alive, and than the box's connection may be idle.
    await primary.must("CONFIG", "SET", "timeout", "3");
    await untilResting(site, 5500, () => primary.must("APPEND", "log", "x".repeat(2000)));
    await primary.must("SETRANGE", "large", 12_000_000, "x");
    await until(
      async () => /primary.*\| \d\d(\.\d)? MiB/.test(await replica.box.must("status")),
      20_000,
    );
    for (const node of site.members) node.disconnect();
    await primary.must("CONFIG", "SET", "timeout", "0");

    // A container's health check must not keep the site awake.
    await untilResting(site, 2500, () => replica.box.must("ping", "--dir", "atoll-data"));
    await replica.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    await untilSays(primary, /differs from .* in maxmemory-policy/);
    await replica.must("CONFIG", "SET", "maxmemory-policy", "noeviction");

    await untilResting(site);
    process.kill(replica.box.pid, "SIGSTOP");
    await untilSays(primary, /does not answer/);
    await untilSays(replica, /the box of this node is silent/);
    process.kill(replica.box.pid, "SIGCONT");

    await untilResting(site);
    primary.box.writeSecrets(site.secret, site.newSecret());
    await until(() => primary.box.output.includes("two secrets are valid"), 20_000);
  },
  SITE_TIMEOUT_MS,
);
