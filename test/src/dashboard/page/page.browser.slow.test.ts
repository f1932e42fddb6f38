/** What must hold in every view, for a page that stays open. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { decode, encode } from "@msgpack/msgpack";
import { describeWithBrowser, type Tab, TestBrowser } from "../../../support/dashboard/browser.ts";
import { type DashboardServer, startDashboard } from "../../../support/dashboard/dashboard.ts";
import { startServer, until } from "../../../support/servers/server.ts";

describeWithBrowser("the page", () => {
  let browser: TestBrowser;
  let node: DashboardServer;
  let tab: Tab;
  beforeAll(async () => {
    [browser, node] = await Promise.all([TestBrowser.start(), startDashboard()]);
    await (await node.server.connect()).must("SET", "k", "stored");
  });
  afterEach(() => tab.close());
  afterAll(() => Promise.all([browser.stop(), node.server.stop()]));

  async function untilRefreshed(count: number): Promise<void> {
    for (let at = 0; at < count; at++) await tab.page.waitForResponse("**/api/site");
  }

  test("typed text and the focus survive a refresh, and a view that is left asks no more", async () => {
    const bodies: string[] = [];
    const onRequest = (request) => bodies.push(request.postDataBuffer()?.toString("latin1") ?? "");
    tab = await browser.open(node.httpPort, { at: "#/node", onRequest });
    await tab.untilText("resident");
    expect(bodies.some((body) => body.includes("HISTORY"))).toBe(true);
    await tab.go("#/keys?key=k");
    await tab.press("Edit");
    bodies.length = 0;
    await tab.page.getByRole("dialog").getByLabel("Value").fill("half");
    await untilRefreshed(2);
    await tab.page.keyboard.type(" typed");
    expect(await tab.page.evaluate("document.activeElement.value")).toBe("half typed");
    expect(bodies.filter((body) => /INFO|HISTORY|CLIENT/.test(body))).toEqual([]);
  });

  test("a hidden page waits with its calls until it is shown again", async () => {
    // It counts who waits for the page to be shown: the fleet and INFO come first.
    const initScript = `window.waiting = 0; window.isHidden = false;
      Object.defineProperty(document, "hidden", { get: () => isHidden });
      const add = document.addEventListener.bind(document);
      document.addEventListener = (name, ...rest) => {
        if (name === "visibilitychange") waiting++;
        add(name, ...rest);
      };`;
    tab = await browser.open(node.httpPort, { at: "#/node", initScript });
    await tab.untilText("resident");
    await tab.page.evaluate("isHidden = true");
    await until(async () => (await tab.page.evaluate("waiting")) >= 2, 30_000);
    const asked = tab.page.waitForRequest("**/api/site");
    await tab.page.evaluate(
      `isHidden = false; document.dispatchEvent(new Event("visibilitychange"))`,
    );
    expect((await asked).method()).toBe("POST");
  });

  test("the views recover from a call that was lost", async () => {
    tab = await browser.open(node.httpPort, { at: "#/console" });
    await tab.untilText("Type a command");
    for (const [at, text] of [
      ["#/node", "resident"],
      ["#/commands", "Slow and large commands"],
      ["#/keys?key=k", "Delete key"],
    ]) {
      await tab.page.route("**/api/may", (route) => route.abort());
      await tab.go(at);
      await tab.untilText("does not answer");
      await tab.page.unrouteAll({ behavior: "wait" });
      await tab.untilText(text);
    }
  });

  test("a view that has failed comes back with the next fleet", async () => {
    tab = await browser.open(node.httpPort);
    await tab.untilText("The server is up.");
    await tab.page.route("**/api/site", async (route) => {
      const response = await route.fetch();
      const fleet = decode(await response.body());
      fleet.nodes[0].facts.save = null;
      await route.fulfill({ response, body: Buffer.from(encode(fleet)) });
    });
    await tab.untilText("This view has failed");
    await tab.page.unrouteAll({ behavior: "wait" });
    await tab.untilText("The server is up.");
  });

  test("a change goes to the primary of the moment, not to that of the time of the question", async () => {
    const options = { args: ["--save", ""] };
    const servers = await Promise.all([startServer(options), startServer(options)]);
    const [former, heir] = await Promise.all(servers.map((server) => server.connect()));
    const config = `sentinel monitor shop 127.0.0.1 ${servers[0].port} 1\n`;
    const sentinel = await startDashboard({ args: ["--sentinel"], config });
    try {
      for (const client of [former, heir]) await client.must("SET", "k", "old");
      tab = await browser.open(sentinel.httpPort, { at: "#/keys?key=k" });
      await tab.press("Edit");
      await tab.page.getByRole("dialog").getByLabel("Value").fill("new");
      // The former primary still takes writes, as it does for some seconds after a failover.
      await heir.must("SET", "only-here", 1);
      await (await sentinel.server.connect()).pipeline([
        ["SENTINEL", "REMOVE", "shop"],
        ["SENTINEL", "MONITOR", "shop", "127.0.0.1", servers[1].port, 1],
      ]);
      await tab.untilText("only-here");
      await tab.press("Save");
      await tab.page.getByRole("dialog").waitFor({ state: "detached" });
      expect([await former.must("GET", "k"), await heir.must("GET", "k")]).toEqual(["old", "new"]);
    } finally {
      await Promise.all([sentinel.server, ...servers].map((server) => server.stop()));
    }
  });

  test("the console's prompt follows a SELECT in a transaction", async () => {
    tab = await browser.open(node.httpPort, { at: "#/console" });
    const input = tab.page.getByRole("combobox", { name: "Command" });
    for (const line of ["multi", "select 2", "select 99", "exec"]) {
      await input.fill(line);
      await input.press("Enter");
    }
    await tab.untilText(`${node.server.port}[2]>`);
  });
});
