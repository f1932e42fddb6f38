/** One run of each kind of site with real boxes. The slow files beside this one have all other cases. */
import { expect, test } from "bun:test";
import { HeartbeatPage } from "../../../src/io/process/heartbeat-page.ts";
import { infoNumber } from "../../../src/resp/info-fields.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePorts } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { underLoad } from "./scenarios.ts";

test(
  "three boxes found a site, and lose no confirmed write when one dies",
  async () => {
    await using site = await TestSite.create();
    await site.found();
    expect(await site.box(0).must("status")).toContain("3 primaries and 3 replicas");
    await underLoad(site, 1, async () => {
      await site.box(1).kill();
      await site.untilServed();
    });
  },
  SITE_TIMEOUT_MS,
);

test(
  "a site with plain ports has one shard, and is one server on each, also after its primary has died",
  async () => {
    const port = freePorts(10);
    await using site = await TestSite.create({
      args: ["--plain-port", `${port}`],
    });
    await site.found();
    const [primary, ...otherPrimaries] = ownersOf(await site.poll());
    expect(otherPrimaries.length).toBe(0);
    const other = site.boxes.find((box) => box !== primary.node.box);
    const ask = async (...commands) => {
      const client = await RespClient.connect({ host: other.host, port });
      await client.must("AUTH", other.password);
      return await client.pipeline(commands).finally(() => client.close());
    };
    expect(await ask(["MSET", "a", "1", "b", "2"], ["WAIT", 2, 0])).toEqual(["OK", 2]);
    expect(await ask(["SELECT", 15], ["INCR", "a"], ["WAIT", 2, 0])).toEqual(["OK", 1, 2]);
    for (const node of site.members)
      expect(await node.must("CONFIG", "GET", "aof-preallocate")).toEqual([
        "aof-preallocate",
        "yes",
      ]);
    // The box can see that its node has synced these writes.
    const info = String(await primary.node.must("INFO", "cluster"));
    const page = HeartbeatPage.open(
      await primary.node.pid(),
      infoNumber(info, "cluster_site_heartbeat_fd"),
    );
    await until(() => page.syncAgeMs !== undefined, site.waitMs);
    await primary.node.box.kill();
    await site.untilServed();
    expect(await ask(["SELECT", 15], ["INCR", "a"])).toEqual(["OK", 2]);
    expect(await ask(["MGET", "a", "b"])).toEqual([["1", "2"]]);
  },
  SITE_TIMEOUT_MS,
);
