import { afterAll, beforeAll, expect, test } from "bun:test";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { type DashboardServer, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import { health, recordCommand } from "../../../../support/dashboard/site-records.ts";
import { until } from "../../../../support/servers/server.ts";

const markup = "<img/src=x/onerror=alert`1`>".padEnd(64, "W");

describeWithBrowser("the view of sites", () => {
  let browser: TestBrowser;
  let centre: DashboardServer;
  let tab: Tab;
  const run = (commands) => centre.client.call("run", [{ target: "*", commands }]);
  const names = () => tab.page.locator(".sites-row a").allTextContents();
  const untilRows = (count) => until(async () => (await names()).length === count);

  beforeAll(async () => {
    [browser, centre] = await Promise.all([TestBrowser.start(), startDashboard()]);
    tab = await browser.open(centre.httpPort, { at: "#/sites" });
  });

  afterAll(async () => {
    await browser.stop();
    await centre.server.stop();
  });

  test("a server that is no centre says so", async () => {
    await tab.untilText("No site sends its data here.");
    await tab.expectSound("sites-none");
  });

  test("the worst come first, and hostile records stay text", async () => {
    await run([
      recordCommand("bakery:"),
      recordCommand("dairy:", { health: undefined }),
      recordCommand("ferry:", { state: "behind", lagSeconds: 8000, waiting: 48_211 }),
      recordCommand("harbour:", {
        health: { ...health, verdict: "at-risk", causes: ["box-missing", "box-disk"] },
      }),
      recordCommand(
        "mill:",
        { lagSeconds: 4000, waiting: 900 },
        { lost: 1250, lost_at: Date.now() - 900_000 },
      ),
      recordCommand("quarry:", {}, { heard_at: Date.now() - 100_000_000 }),
      recordCommand(markup, { reason: "<script>alert(1)</script>" }),
      recordCommand("huge:", { reason: "x".repeat(2_000_000) }),
    ]);
    await tab.press("Search for new sites");
    await tab.untilText("6 of 8 sites need attention");
    expect(await names()).toEqual([
      "quarry:",
      "mill:",
      "harbour:",
      "ferry:",
      markup,
      "huge:",
      "bakery:",
      "dairy:",
    ]);
    expect(await tab.page.locator("main img, main script").count()).toBe(0);
    await tab.expectSound("sites");
    const narrow = await browser.open(centre.httpPort, {
      at: "#/sites",
      viewport: phone,
      colorScheme: "dark",
    });
    await narrow.untilText("48,211");
    await narrow.expectSound("sites-phone");
    await narrow.close();
  });

  test("the overview does not say that all is well, and leads to the sites", async () => {
    await tab.go("#/");
    await tab.untilText("6 of 8 sites need attention.");
    expect(await tab.page.getByText("All is well.").count()).toBe(0);
    await tab.expectSound("sites-overview");
    await tab.page.getByRole("link", { name: "Show the sites" }).click();
    await untilRows(8);
  });

  test("the overview says so if it could not check the sites", async () => {
    await run([["CONFIG", "SET", "http-sites-db", "99"]]);
    await tab.go("#/");
    await tab.untilText("have not been checked.");
    expect(await tab.page.getByText("All is well.").count()).toBe(0);
    await run([["CONFIG", "SET", "http-sites-db", "0"]]);
    await tab.go("#/sites");
    await untilRows(8);
  });

  test("a count and the filter narrow the list, and a name leads to the site's keys", async () => {
    await tab.page.getByRole("link", { name: "2 Behind" }).click();
    await untilRows(2);
    await tab.page.getByLabel("Filter the sites").fill("FERRY");
    await untilRows(1);
    await tab.page.getByRole("link", { name: "ferry:" }).click();
    await tab.untilText("ferry:atoll-uplink:status");
  });

  test("a restricted user learns which rights are missing, and that the list is incomplete", async () => {
    await run([
      ["ACL", "SETUSER", "miller", "on", ">flour", "~mill:*", "+@read", "+info", "-eval_ro"],
    ]);
    const { cookie } = await centre.client.logIn("miller", "flour");
    centre.client.cookie = "";
    const own = await browser.open(centre.httpPort, { at: "#/sites", cookie });
    await own.untilText("ACL SETUSER miller +eval_ro +time");
    await run([["ACL", "SETUSER", "miller", "+eval_ro", "+time"]]);
    await own.page.reload();
    await own.untilText("This list may be incomplete.");
    expect(await own.page.locator(".sites-row a").allTextContents()).toEqual(["mill:"]);
    await own.expectSound("sites-incomplete");
    await own.close();
  });

  test("a long list begins with its hundred worst sites", async () => {
    await run(Array.from({ length: 992 }, (_, at) => recordCommand(`plant${at}:`)));
    await tab.go("#/sites");
    await tab.press("Search for new sites");
    await untilRows(100);
    await tab.press("Show all 1,000");
    await untilRows(1000);
  });
});
