/** `atoll reshape` with real boxes. `test/soak/reshape.soak.ts` adds much data, power cuts, backups and an uplink. */
import { expect, test } from "bun:test";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { untilAccepted, untilOutput } from "../../support/site/advice.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { Application, plainPortOf } from "./reshaping.ts";

test(
  "a durable site goes from one shard to three and back, while an application writes",
  async () => {
    await using site = await TestSite.create({
      args: ["--shards", "1"],
      nodeTimeoutMs: scaled(2500),
    });
    for (const each of site.boxes) each.args.push("--plain-port", `${plainPortOf(site)}`);
    await site.found();
    const { box } = ownersOf(await site.untilHealthy())[0].node;
    await using application = new Application(site, box);
    await application.install();
    await application.must(
      ["TS.CREATE", "temp"],
      ["TS.CREATE", "hourly"],
      ["TS.CREATERULE", "temp", "hourly", "AGGREGATION", "sum", 10],
      ["TS.ADD", "temp", 1, 5],
    );
    const split = ["reshape", "--shards", "3", "--yes"];
    const other = site.boxes.find((each) => each !== box);
    const refused = await untilOutput(other, split, ({ text }) => /"temp" -> "hourly"/.test(text));
    expect(refused.code).toBe(1);
    await application.must(["RENAME", "hourly", "{temp}:hourly"]);

    await application.startWriting(200);
    expect(await untilAccepted(other, ...split, "--dry-run")).toContain("CROSSSLOT");
    expect(await untilAccepted(other, ...split)).toMatch(/(now has|already set to) 3 shards/);
    expect(ownersOf(await site.untilHealthy())).toHaveLength(3);
    await application.expectIntact();

    const { connectionCount } = application;
    await untilAccepted(box, "reshape", "--shards", "1", "--yes");
    await until(() => application.connectionCount > connectionCount, site.waitMs);
    await site.untilHealthy();
    await application.expectIntact();
    const replies = await application.must(["TS.ADD", "temp", 11, 1], ["TS.GET", "{temp}:hourly"]);
    expect(replies[1]).toEqual([0, "5"]);
  },
  SITE_TIMEOUT_MS,
);
