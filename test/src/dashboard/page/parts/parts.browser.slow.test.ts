/** Tests the confirmation dialog that the keys view and the console show before a change. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "bun:test";
import {
  describeWithBrowser,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { type DashboardServer, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import type { TestServer } from "../../../../support/servers/server.ts";

describeWithBrowser("a question", () => {
  let browser: TestBrowser;
  let node: DashboardServer;
  let tab: Tab;
  let client: Awaited<ReturnType<TestServer["connect"]>>;
  const dialog = () => tab.page.getByRole("dialog");
  const focused = () => tab.page.evaluate("document.activeElement.textContent");
  beforeAll(async () => {
    [browser, node] = await Promise.all([TestBrowser.start(), startDashboard()]);
    client = await node.server.connect();
  });
  beforeEach(async () => {
    await client.must("MSET", "a", "first", "b", "second");
    tab = await browser.open(node.httpPort, { at: "#/keys?key=a" });
    await tab.untilText("first");
  });
  afterEach(() => tab.close());
  afterAll(() => Promise.all([browser.stop(), node.server.stop()]));

  test.each(["Enter", "Escape"])("%s alone deletes nothing, and the focus returns", async (key) => {
    await tab.page.getByRole("button", { name: "Delete key" }).press("Enter");
    await dialog().waitFor();
    expect(await focused()).toBe("Cancel");
    await tab.page.keyboard.press(key);
    await dialog().waitFor({ state: "detached" });
    expect([await focused(), await client.must("GET", "a")]).toEqual(["Delete key", "first"]);
  });

  test("ends when the address changes, so it never stands before another key", async () => {
    await tab.page.getByRole("link", { name: "b", exact: true }).click();
    await tab.untilText("second");
    await tab.press("Edit");
    await dialog().waitFor();
    await tab.page.goBack();
    await dialog().waitFor({ state: "detached" });
    await tab.untilText("first");
  });

  test("cannot be cancelled while the change is on its way, and is sent once", async () => {
    await tab.press("Delete key");
    const held = Promise.withResolvers<void>();
    const asked = Promise.withResolvers<void>();
    let count = 0;
    await tab.page.route("**/run", async (route) => {
      if (route.request().postDataBuffer().includes("UNLINK")) {
        count++;
        asked.resolve();
        await held.promise;
      }
      await route.continue();
    });
    await tab.press("Delete");
    await asked.promise;
    await tab.page.keyboard.press("Enter");
    await tab.page.keyboard.press("Escape");
    const isLocked = await dialog().getByRole("button", { name: "Cancel" }).isDisabled();
    held.resolve();
    await dialog().waitFor({ state: "detached" });
    expect([isLocked, count, await client.must("EXISTS", "a")]).toEqual([true, 1, 0]);
  });

  test("tells a byte from the text of its escape", async () => {
    await client.must("MSET", "k\\xff", 1, Buffer.from("k\xff", "latin1"), 2, "k\\Model", 3);
    await tab.go("#/keys?pattern=k*");
    await tab.untilText("Model");
    const names = await tab.page.locator(".keys-names a").allInnerTexts();
    expect(names.sort()).toEqual(["k\\Model", "k\\\\xff", "k\\xff"]);
  });
});
