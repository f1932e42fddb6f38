import { expect, test } from "bun:test";
import { joinsQuietMs } from "../../../../src/base/limits.ts";
import type { EventList } from "../../../../src/resp/history.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { DashboardCluster } from "../../../support/dashboard/dashboard.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { elapse } from "../../../support/run/time.ts";
import { eventLines, unpack } from "../../../support/servers/history.ts";
import { until } from "../../../support/servers/server.ts";

test("a node sees what happens to the others", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll", "atoll", "atoll"] });
  const other = await TestCluster.start({ kinds: ["atoll"] });
  try {
    await cluster.form(3, () => 1);
    await cluster.untilInSync();
    const [witness, primary, third, replica] = cluster.members;
    const client = await witness.running.connect();
    const lines = async () => {
      const reply = await client.rawCall("HISTORY", "EVENTS");
      return eventLines(unpack<EventList>(reply).events);
    };
    const expected = ["start me"];
    const untilSeen = async (...more: string[]) => {
      expected.push(...more);
      await until(async () => (await lines()).includes(more.at(-1)), 30_000).catch(() => undefined);
      expect(await lines()).toEqual(expected);
    };
    await primary.kill();
    await untilSeen(`failure ${primary.address}`, `failover ${replica.address} ${primary.address}`);
    await primary.start();
    await untilSeen(`return ${primary.address}`);
    for (const slot of [0, 1, 2]) {
      await third.must("CLUSTER", "SETSLOT", slot, "IMPORTING", witness.id);
      for (const each of [third, witness])
        await each.must("CLUSTER", "SETSLOT", slot, "NODE", third.id);
    }
    await untilSeen(`slots ${third.address} me 3`);
    await elapse(joinsQuietMs);
    const fresh = other.member(0);
    await third.must("CLUSTER", "MEET", fresh.host, fresh.port);
    await untilSeen(`join ${fresh.address}`);
    await witness.must("CLUSTER", "FORGET", fresh.id);
    await untilSeen(`leave ${fresh.address}`);

    await witness.must("ACL", "SETUSER", "u", "on", "nopass", "+@all", "-cluster|nodes");
    await client.must("AUTH", "u", "any");
    expect(await client.rawCall("HISTORY", "EVENTS")).toMatch(/^-NOPERM .*'cluster\|nodes'/);
    expect(await client.rawCall("HISTORY", "HOUR")).toStartWith("$");
  } finally {
    await Promise.all([cluster.stop(), other.stop()]);
  }
}, 120_000);

test("the dashboard of a node that was down tells what has happened meanwhile, and all only once", async () => {
  const site = await DashboardCluster.start({
    kinds: ["atoll", "atoll", "atoll", "atoll"],
    nodeTimeoutMs: scaled(1000),
    hasLoad: false,
  });
  try {
    const { members } = site.cluster;
    const [first, , , replica] = members;
    await site.cluster.untilInSync();
    await first.kill();
    await until(async () => String(await replica.must("ROLE")).startsWith("master"), 30_000);
    await first.start();
    const client = site.client();
    await client.call("session", null);
    const expected = [
      ...members.map(({ address }) => `start ${address}`),
      `full-sync ${replica.address} ${first.address}`,
      `failure ${first.address}`,
      `failover ${replica.address} ${first.address}`,
      `return ${first.address}`,
      `full-sync ${first.address} ${replica.address}`,
    ].sort();
    const lines = async () => eventLines(await client.call("events", null)).sort();
    await until(async () => String(await lines()) === String(expected), 30_000).catch(
      () => undefined,
    );
    expect(await lines()).toEqual(expected);
  } finally {
    await site.stop();
  }
}, 120_000);
