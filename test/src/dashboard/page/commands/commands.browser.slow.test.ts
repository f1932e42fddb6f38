import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { keyOfPart } from "../../../../support/clients/hash-slot.ts";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { DashboardCluster, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import { pace } from "../../../../support/run/time.ts";
import { describeWithLater } from "../../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../../support/servers/server.ts";

const markup = "<img src=x onerror=alert(1)>";
const clientName = "<img/src=x/onerror=alert(1)>";

function views(): void {
  let fleet: DashboardCluster;
  let browser: TestBrowser;
  let tab: Tab;
  const open = async (at: string, options = {}) => {
    tab = await browser.open(fleet.httpPort(), { at, ...options });
  };
  const label = (index: number) => `${fleet.member(index).port}`;
  const rows = () => tab.page.locator(".commands-row");
  const untilRows = (count: number) => until(async () => (await rows().count()) === count, 30_000);
  /** Runs one command while every command is slow, and no other: a loaded machine must add no entries. */
  const logSlow = async (index: number, ...words: string[]) => {
    const client = await fleet.member(index).running.connect();
    const threshold = (value: number) => ["CONFIG", "SET", "slowlog-log-slower-than", value];
    await client.pipeline([["CLIENT", "SETNAME", clientName], threshold(0)]);
    // The command begins its read. One that has waited for a later turn is logged without its arguments.
    await client.pipeline([words, threshold(60e6)]);
    client.close();
  };

  beforeAll(async () => {
    fleet = await DashboardCluster.start({
      kinds: ["atoll", "atoll", "valkey9", "redis", "atoll", "atoll"],
      args: ["--slowlog-log-slower-than", "60000000"],
      atollArgs: ["--hotkeys-sampling-percentage", "100"],
    });
    await fleet.onAll("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all", "-@write", "-@admin");
    browser = await TestBrowser.start();
  });
  afterEach(() => tab.close());
  afterAll(async () => {
    await browser?.stop();
    await fleet?.stop();
  });

  test("without entries it shows the thresholds; hot keys are turned on and off", async () => {
    await open("#/commands");
    await tab.untilText("from 1 min");
    await tab.untilText("from 1 MiB");
    await tab.untilText("Hot keys are turned off.");
    await tab.expectSound("commands-empty");
    await tab.press("Turn on hot keys");
    await tab.untilText("Turn on hot keys at 4 nodes?");
    await tab.press("Turn on");
    const tagged = `{${keyOfPart(0, 3)}}${markup}`;
    await until(async () => {
      for (let count = 0; count < 10; count++) await fleet.member(0).must("GET", tagged);
      await pace(20);
      return (await tab.page.getByRole("link", { name: tagged }).count()) > 0;
    }, 30_000);
    await tab.untilText(`Not counted at ${[label(2), label(3)].sort().join(" and ")}`);
    await tab.expectSound("commands-hot");
    await tab.press("Turn off hot keys");
    await tab.press("Turn off");
    await tab.untilText("Hot keys are turned off.");
    for (const index of [2, 3])
      expect(await fleet.member(index).must("INFO", "errorstats")).not.toContain("errorstat_ERR");
  });

  test("slow and large commands of Atoll, Valkey and Redis are one list", async () => {
    await fleet.member(1).must("SET", `{${keyOfPart(1, 3)}}:report`, "r".repeat(3 << 20));
    await fleet.member(2).must("SET", `{${keyOfPart(2, 3)}}:video`, Buffer.alloc(2 << 20, 0xff));
    await fleet.member(2).must("GET", `{${keyOfPart(2, 3)}}:video`);
    await logSlow(0, "ECHO", markup);
    await logSlow(3, "KEYS", "session:*");
    for (const index of [0, 1])
      await fleet.member(index).must("CONFIG", "SET", "hotkeys-top-k", 16);
    await open("#/commands");
    await rows().filter({ hasText: markup }).filter({ hasText: clientName }).waitFor();
    await rows()
      .filter({ hasText: "KEYS session:*" })
      .filter({ hasText: label(3) })
      .waitFor();
    await tab.untilText(`Only slow commands are shown for ${label(3)}`);
    await tab.press("Turn on everywhere");
    await tab.press("Turn on");
    await tab.page.getByText("Turned off at").waitFor({ state: "detached" });
    await tab.untilText("Uses/s");
    await tab.expectSound("commands");

    await tab.press("Largest");
    await tab.page.waitForURL(/sort=size/);
    await rows().first().getByText("3 MiB").waitFor();
    await tab.press("Large request");
    // Each replica has logged it, too.
    await untilRows(4);
    await tab.page.getByLabel("Node").selectOption(fleet.member(2).address);
    await untilRows(1);
    await tab.page.reload();
    await rows().getByText("SET").click();
    await tab.untilText(/\\xff\.\.\. \(2097024 more bytes\)/);
    expect(await rows().count()).toBe(1);
    await tab.expectSound("commands-expanded");
  });

  test("on a phone, in the dark", async () => {
    await open("#/commands?sort=size", { viewport: phone, colorScheme: "dark" });
    await tab.untilText("3 MiB");
    await tab.expectSound("commands-phone-dark");
  });

  test("a user who may only read is told the missing rights, and no node logs a refusal", async () => {
    await fleet.member(0).must("ACL", "SETUSER", "default", ">secret");
    try {
      await open("#/commands", { login: ["reader", "pw"] });
      await tab.untilText("+slowlog|get");
      await tab.untilText("+hotkeys|get");
      expect(await tab.page.getByRole("button", { name: /Turn/ }).count()).toBe(0);
      await tab.expectSound("commands-reader");
    } finally {
      await fleet.member(0).must("ACL", "SETUSER", "default", "nopass");
    }
    for (const member of fleet.cluster.members) expect(await member.must("ACL", "LOG")).toEqual([]);
  });

  test("nodes that deny the command or are killed are named, and the others stay", async () => {
    await fleet.member(3).must("ACL", "SETUSER", "default", "-slowlog");
    await open("#/commands");
    await tab.untilText(`${label(3)}: this user may not run SLOWLOG GET.`);
    await fleet.member(5).kill();
    await tab.untilText(`${label(5)}: no answer.`);
    await tab.untilText("3 MiB");
    await tab.expectSound("commands-left-out");
    fleet.member(4).pause();
    try {
      await logSlow(0, "ECHO", "while a node hangs");
      await tab.untilText("while a node hangs");
      await tab.untilText(`${label(4)} and ${label(5)}: no answer.`);
    } finally {
      fleet.member(4).resume();
    }
    const log = await fleet.member(3).must("ACL", "LOG");
    expect(log.map((entry) => entry.slice(0, 2))).toEqual([["count", 1]]);
  });

  test("a sentinel shows the commands of its servers", async () => {
    const server = await startServer({ args: ["--save", "", "--slowlog-log-slower-than", "0"] });
    const config = `sentinel monitor shop 127.0.0.1 ${server.port} 1\n`;
    const sentinel = await startDashboard({ config, args: ["--sentinel"] });
    try {
      tab = await browser.open(sentinel.httpPort, { at: "#/commands" });
      await rows()
        .filter({ hasText: `${server.port}` })
        .first()
        .waitFor();
      await tab.press("Turn on hot keys");
      await tab.untilText("Turn on hot keys at 1 node?");
      await tab.press("Turn on");
      await tab.untilText("No key is hot.");
    } finally {
      await sentinel.server.stop();
      await server.stop();
    }
  });
}

describeWithLater(["valkey9"], "the view of commands", () =>
  describeWithBrowser("in a browser", views),
);
