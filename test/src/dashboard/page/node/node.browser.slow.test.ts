import { afterAll, beforeAll, expect, test } from "bun:test";
import { describeWithBrowser, phone, TestBrowser } from "../../../../support/dashboard/browser.ts";
import { DashboardCluster, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { missingProgram, unless } from "../../../../support/run/needs.ts";
import { startServer, until } from "../../../../support/servers/server.ts";

const hostileName = "<img/src=x/onerror=alert(1)>";
const missingRedis = missingProgram("redis-server");
const hasRedis = missingRedis === undefined;

describeWithBrowser("the view of a node", () => {
  let browser: TestBrowser;
  let fleet: DashboardCluster;
  beforeAll(async () => {
    const kinds = [
      "atoll",
      "atoll",
      hasRedis ? "redis" : "atoll",
      "atoll",
      "atoll",
      "atoll",
    ] as const;
    [browser, fleet] = await Promise.all([TestBrowser.start(), DashboardCluster.start({ kinds })]);
  }, 120_000);
  afterAll(() => Promise.all([browser?.stop(), fleet?.stop()]));

  const at = (index: number) => `#/node?address=${fleet.member(index).address}`;
  const plotOf = (page, title: string) =>
    page.locator(".node-plot", { has: page.getByRole("heading", { name: title }) });
  const untilMatches = (locator, pattern: RegExp) =>
    until(async () => pattern.test(await locator.innerText()), 40_000);

  test("figures, curves with one cursor, connections and INFO", async () => {
    const client = await fleet.member(0).running.connect();
    await client.must("CLIENT", "SETNAME", hostileName);
    const tab = await browser.open(fleet.httpPort(), { at: "#/node" });
    const { page } = tab;
    await tab.untilText("serves this page");
    await tab.untilText(hostileName);
    await untilMatches(page.locator(".figure", { hasText: "Processor" }), /\d %/);
    await untilMatches(plotOf(page, "Commands"), /[1-9][\d.]*\/s/);
    await plotOf(page, "Connections").getByRole("img").hover();
    await untilMatches(plotOf(page, "Memory"), /\d\d:\d\d:\d\d/);
    expect(await page.locator(".u-cursor-x:not(.u-off)").count()).toBe(
      await page.locator("canvas").count(),
    );
    await tab.expectSound("node");

    await page.getByLabel("Filter the connections").fill("ONERROR");
    await until(async () => (await page.locator(".node-clients tr").count()) === 1, 30_000);
    await page.getByText("All fields of INFO").click();
    await page.getByLabel("Filter the fields").fill("tcp_port");
    await untilMatches(
      page.locator(".node-sections"),
      new RegExp(`^Server\\s+tcp_port\\s+${fleet.member(0).port}$`),
    );
    await page.getByText("The curves as a table").click();
    await tab.untilText("Network, out");
    await tab.press("Last day");
    await tab.untilText("One point every 5 minutes");
    expect(page.url()).toEndWith("span=day");
    await tab.expectSound("node-unfolded");

    await page.getByLabel("Node", { exact: true }).selectOption(fleet.member(3).address);
    await tab.untilText(`replica of ${fleet.member(0).port}`);
    expect(page.url()).toEndWith(`${at(3)}&span=day`);
    await tab.go("#/node?address=<b>nowhere");
    await tab.untilText("No node has the address <b>nowhere.");
    await tab.expectSound("node-unknown");
    client.close();
    await tab.close();
  }, 120_000);

  test("the curves follow the theme and the width, also where the language is no valid tag", async () => {
    const tab = await browser.open(fleet.httpPort(), { at: at(1) });
    const { page } = tab;
    await page.addInitScript(
      `Object.defineProperty(Navigator.prototype, "language", { value: "en-US@posix" })`,
    );
    await page.reload();
    await tab.untilText("resident");
    const hasColour = (rgb: string) => () =>
      page.evaluate(`{ const canvas = document.querySelector("canvas");
        canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data.join().includes("${rgb},255") }`);
    await until(hasColour("18,144,159"), 30_000);
    await page.emulateMedia({ colorScheme: "dark" });
    await until(hasColour("53,179,193"), 30_000);
    await page.setViewportSize(phone);
    await until(
      async () => (await page.locator("canvas").first().boundingBox()).width < phone.width,
      30_000,
    );
    await tab.expectSound("node-phone-dark");
    await tab.close();
  }, 120_000);

  unless(missingRedis, test)(
    "Redis gets curves from INFO, and is never asked for a history",
    async () => {
      const errors = async () =>
        /_ERR:count=\d+/.exec(String(await fleet.member(2).must("INFO")))?.[0];
      const before = await errors();
      const tab = await browser.open(fleet.httpPort(), { at: at(2) });
      await tab.untilText("Redis keeps no history.");
      await untilMatches(plotOf(tab.page, "Commands"), /[1-9][\d.]*\/s/);
      await tab.expectSound("node-redis");
      expect(await errors()).toBe(before);
      await tab.close();
    },
    120_000,
  );

  test("a user is told which right is missing", async () => {
    await fleet
      .member(0)
      .must(
        "ACL",
        "SETUSER",
        "watcher",
        "on",
        ">secret",
        "+info",
        "+cluster|nodes",
        "+cluster|info",
      );
    const { cookie } = await fleet.client().logIn("watcher", "secret");
    const tab = await browser.open(fleet.httpPort(), { at: "#/node", cookie });
    await tab.untilText("This user may not run HISTORY.");
    await tab.untilText("ACL SETUSER watcher +client|list");
    await tab.go(at(1));
    await tab.untilText("does not accept this user.");
    await tab.expectSound("node-denied");
    await fleet.member(0).must("ACL", "SETUSER", "watcher", "-info");
    await tab.go("#/node");
    await tab.page.reload();
    await tab.untilText("ACL SETUSER watcher +info");
    await tab.close();
  }, 120_000);

  test("what a killed node last said stays, until it is back", async () => {
    const tab = await browser.open(fleet.httpPort(), { at: at(4) });
    await tab.untilText("resident");
    await fleet.member(4).kill();
    await tab.untilText("These are the last values that it reported");
    await tab.untilText("resident");
    await tab.expectSound("node-silent");
    await tab.page.reload();
    await tab.untilText("This view will update when the node answers again.");
    await fleet.member(4).start();
    await tab.untilText("resident");
    await tab.expectSound("node-young");
    await tab.close();
  }, 120_000);

  test("a sentinel shows its own curves, those of its servers, and the events of its groups", async () => {
    const primary = await startDashboard();
    const old = await startServer({ args: ["--save", "", "--rename-command", "history", ""] });
    const config = [
      `sentinel monitor g 127.0.0.1 ${primary.server.port} 2`,
      `sentinel down-after-milliseconds g ${scaled(3000)}`,
      `sentinel monitor old 127.0.0.1 ${old.port} 2`,
    ].join("\n");
    const sentinel = await startDashboard({ config, args: ["--sentinel"] });
    try {
      const tab = await browser.open(sentinel.httpPort, { at: "#/node" });
      await tab.untilText("A sentinel keeps no history.");
      expect(await tab.page.locator(".node-plot h3").allInnerTexts()).toEqual([
        "Commands",
        "Connections",
        "Processor",
        "Network",
      ]);
      await tab.expectSound("node-sentinel");
      await tab.go(`#/node?address=127.0.0.1:${old.port}`);
      await tab.untilText("unknown command");
      await tab.go(`#/node?address=${primary.address}`);
      await tab.untilText("One point every 10 seconds");
      await tab.untilText("resident");
      await primary.server.stop();
      await tab.go("#/");
      await tab.untilText(`${primary.server.port} failed.`);
      await tab.close();
    } finally {
      await Promise.all([old.stop(), sentinel.server.stop(), primary.server.stop()]);
    }
  }, 120_000);
});
