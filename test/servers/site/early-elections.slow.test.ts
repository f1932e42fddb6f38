/** What real boxes know about a failure reaches the election. The simulator checks the rules and the times. */
import { expect } from "bun:test";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { testWithNetwork } from "../../support/faults/network.ts";
import { until } from "../../support/servers/server.ts";
import { logOf } from "../../support/site/default-sites.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";

testWithNetwork(
  "a box reports the death of its primary, and the boxes of a durable site report a silent box",
  async () => {
    await using site = await TestSite.create({ nodeTimeoutMs: "default", args: ["--shards", "1"] });
    await site.found();
    const primary = async () => ownersOf(await site.untilHealthy())[0].node;
    const untilLogged = (failed, text) =>
      until(
        () => site.members.some((node) => node !== failed && logOf(node).includes(text)),
        60_000,
        () => site.history,
      );

    const killed = await primary();
    const pid = await killed.pid();
    // The node cannot restart without its log, and the timeout is very long, so only the report can cause an election.
    const logPath = join(killed.box.directory, `${killed.port}`, "atoll.log");
    rmSync(logPath);
    mkdirSync(logPath);
    const others = site.members.filter((node) => node !== killed);
    const setTimeoutMs = (ms) =>
      Promise.all(others.map((node) => node.must("CONFIG", "SET", "cluster-node-timeout", ms)));
    await setTimeoutMs(600_000);
    await killed.must("SET", "last", "write");
    await killed.untilStored();
    process.kill(pid, "SIGKILL");
    await untilLogged(killed, "Failover election won");
    await setTimeoutMs(5000);
    rmSync(logPath, { recursive: true });
    expect(await (await primary()).must("GET", "last")).toBe("write");

    await site.box(0).must("durable", "--yes");
    const silent = await primary();
    await silent.box.losePower();
    await untilLogged(silent, "on a box that is silent");
  },
  SITE_TIMEOUT_MS,
);
