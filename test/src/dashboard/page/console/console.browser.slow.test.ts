import { afterAll, beforeAll, expect, test } from "bun:test";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { DashboardCluster } from "../../../../support/dashboard/dashboard.ts";
import { until } from "../../../../support/servers/server.ts";

describeWithBrowser("the console", () => {
  let browser: TestBrowser;
  let fleet: DashboardCluster;
  beforeAll(async () => {
    [browser, fleet] = await Promise.all([
      TestBrowser.start(),
      DashboardCluster.start({ hasLoad: false }),
    ]);
  });
  afterAll(() => Promise.all([browser.stop(), fleet.stop()]));

  const inputOf = ({ page }: Tab) => page.getByRole("combobox", { name: "Command" });
  async function type(tab: Tab, line: string): Promise<void> {
    await inputOf(tab).fill(line);
    await inputOf(tab).press("Enter");
  }
  /** Returns the replies to the line. */
  async function send(tab: Tab, line: string): Promise<string[]> {
    await inputOf(tab).waitFor();
    const exchanges = tab.page.locator(".console-exchange");
    const results = exchanges.nth(await exchanges.count()).locator(".console-result pre");
    await type(tab, line);
    await results.first().waitFor();
    return results.allInnerTexts();
  }

  test("reaches the cluster, one node and each node, and shows bytes as text", async () => {
    const tab = await browser.open(fleet.httpPort(3), { at: "#/console" });
    await tab.untilText("Type a command");
    await tab.expectSound("console-empty");
    const markup = "<img src=x onerror=alert(1)>";
    expect(await send(tab, `mset a größe b "${markup}" c "\\xff\\n"`)).toEqual(["OK"]);
    expect(await send(tab, "mget a b c d")).toEqual([
      `1) "größe"\n2) "${markup}"\n3) "\\xff\\n"\n4) (nil)`,
    ]);
    expect(await send(tab, 'get "a')).toEqual([expect.stringContaining("a quote is not closed")]);
    expect(await send(tab, "multi")).toEqual(["OK"]);
    await tab.untilText("cluster(TX)>");
    expect(await send(tab, "incr visits")).toEqual(["QUEUED"]);
    expect(await send(tab, "exec")).toEqual(["1) (integer) 1"]);

    // It blocks this target, but no other.
    await type(tab, "blpop nothing 0");
    await tab.untilText("Waiting for the reply");
    await tab.page.getByLabel("Send to").selectOption(fleet.member(0).address);
    await tab.untilText(`${fleet.member(0).port}>`);
    expect(tab.page.url()).toEndWith(`#/console?node=${fleet.member(0).address}`);
    expect(await send(tab, "get a")).toEqual([`(error) MOVED 15495 ${fleet.member(2).address}`]);
    await tab.untilText("Send to the cluster instead");

    await tab.go("#/console?node=each");
    await tab.untilText("each node>");
    const ids = fleet.cluster.members.map(({ id }) => `"${id}"`);
    expect((await send(tab, "cluster myid")).sort()).toEqual(ids.sort());
    await tab.expectSound("console");
    await tab.close();
  });

  test("completes by the keyboard, and brings back lines without passwords", async () => {
    const tab = await browser.open(fleet.httpPort(), { at: "#/console", colorScheme: "dark" });
    const { keyboard } = tab.page;
    await send(tab, "echo first");
    await send(tab, "config set masterauth hush");
    await keyboard.type("clie");
    await tab.page.getByRole("option", { name: "CLIENT" }).waitFor();
    await keyboard.press("Tab");
    await keyboard.type("get");
    await tab.page.getByRole("option", { name: "CLIENT GETREDIR" }).waitFor();
    await keyboard.press("ArrowDown");
    await tab.expectSound("console-dark");
    await keyboard.press("Enter");
    expect(await inputOf(tab).inputValue()).toBe("CLIENT GETNAME ");
    await inputOf(tab).fill("expire k");
    await tab.untilText("EXPIRE key seconds");
    await keyboard.press("ArrowUp");
    expect(await inputOf(tab).inputValue()).toBe("echo first");
    await keyboard.press("ArrowDown");
    expect(await inputOf(tab).inputValue()).toBe("expire k");
    expect(await tab.page.content()).not.toContain("hush");
    await fleet.member(0).must("CONFIG", "SET", "masterauth", "");
    await tab.close();
  });

  test("asks before it deletes all keys, also on a phone", async () => {
    const tab = await browser.open(fleet.httpPort(), { at: "#/console", viewport: phone });
    await send(tab, "set a kept");
    await type(tab, "FlushAll");
    await tab.untilText("This command deletes all keys of all databases.");
    await tab.expectSound("console-question");
    await tab.press("Cancel");
    expect(await send(tab, "get a")).toEqual(['"kept"']);
    await tab.expectSound("console-phone");
    await type(tab, "flushall");
    await tab.untilText("This command deletes all keys of all databases.");
    await tab.press("Send");
    await until(async () => (await fleet.member(2).must("EXISTS", "a")) === 0, 30_000);
    await tab.close();
  });

  test("says which node does not answer, and keeps to the user's rights", async () => {
    await fleet.onAll(
      "ACL",
      "SETUSER",
      "reader",
      "on",
      ">secret",
      "~*",
      "+@read",
      "+info",
      "+cluster|nodes",
    );
    await fleet.member(5).kill();
    await fleet.member(4).must("ACL", "SETUSER", "default", ">other");
    const tab = await browser.open(fleet.httpPort(4), {
      at: "#/console",
      login: ["reader", "secret"],
    });
    expect(await send(tab, "strlen nothing")).toEqual(["(integer) 0"]);
    expect(await send(tab, "set a 1")).toEqual([expect.stringContaining("NOPERM")]);
    await tab.go(`#/console?node=${fleet.member(5).address}`);
    await tab.untilText(`${fleet.member(5).port}>`);
    expect(await send(tab, "dbsize")).toEqual([expect.stringContaining("Connection refused")]);
    await tab.go("#/console?node=192.0.2.1:7000");
    await tab.untilText("There is no such node.");
    await tab.expectSound("console-unknown");
    await tab.close();
  });
});
