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
    // Without its log the node cannot start again, so a slow election cannot lose the race against the restart.
    const logPath = join(killed.box.directory, `${killed.port}`, "atoll.log");
    rmSync(logPath);
    mkdirSync(logPath);
    await killed.must("SET", "last", "write");
    process.kill(pid, "SIGKILL");
    await untilLogged(killed, "reports that its process has ended");
    rmSync(logPath, { recursive: true });
    expect(await (await primary()).must("GET", "last")).toBe("write");

    await site.box(0).must("durable", "--yes");
    const silent = await primary();
    await silent.box.losePower();
    await untilLogged(silent, "The whole box of the master");
  },
  SITE_TIMEOUT_MS,
);
