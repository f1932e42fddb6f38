/** The login and the shell in a browser, against one server. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { type DashboardServer, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import { freePort } from "../../../../support/run/ports.ts";

const args = ["--requirepass", "secret", "--user", "ann", "on", ">schlüssel", "+@all", "~*"];
const ann = ["ann", "schlüssel"] as const;

describeWithBrowser("the shell", () => {
  let browser: TestBrowser;
  let node: DashboardServer;
  let tab: Tab;
  beforeAll(async () => {
    [browser, node] = await Promise.all([TestBrowser.start(), startDashboard({ args })]);
  });
  afterEach(() => tab.close());
  afterAll(() => Promise.all([browser.stop(), node.server.stop()]));

  const untilLogin = () => tab.untilText("Log in with the same user");

  async function admin() {
    const client = await node.server.connect();
    await client.must("AUTH", "secret");
    return client;
  }

  test("a wrong password, the right one, and the way out", async () => {
    tab = await browser.open(node.httpPort, { at: "#/console", login: ["ann", "wrong"] });
    await tab.untilText("The user or the password is wrong.");
    await tab.expectSound("login-wrong");
    await tab.logIn(...ann);
    await tab.page.getByRole("heading", { name: "Console" }).waitFor();
    expect(await tab.page.context().cookies()).toMatchObject([
      { httpOnly: true, sameSite: "Strict", path: "/dashboard/api" },
    ]);
    await tab.page.reload();
    await tab.press("Log out");
    await untilLogin();
    expect(await tab.page.context().cookies()).toEqual([]);
  });

  test("the page runs no markup and no inline script", async () => {
    tab = await browser.open(node.httpPort);
    await untilLogin();
    const parse = tab.page.evaluate(`document.body.innerHTML = "<b>"`);
    await expect(parse).rejects.toThrow("TrustedHTML");
    await expect(tab.page.addScriptTag({ content: "1" })).rejects.toThrow();
  });

  test("on a phone in the dark, until the user is deleted", async () => {
    tab = await browser.open(node.httpPort, { viewport: phone, colorScheme: "dark" });
    await untilLogin();
    await tab.expectSound("login-phone-dark");
    await tab.logIn(...ann);
    await tab.page.getByRole("heading", { name: "Overview" }).waitFor();
    await tab.expectSound("shell-phone-dark");
    await (await admin()).must("ACL", "DELUSER", "ann");
    await untilLogin();
  });

  test("below a path of a proxy", async () => {
    const proxy = Bun.serve({
      hostname: "127.0.0.1",
      port: freePort(),
      async fetch(request) {
        const [, path] = /^\/tools\/atoll(\/.*)/.exec(new URL(request.url).pathname) ?? [];
        if (path === undefined) return new Response(null, { status: 404 });
        const { method, headers } = request;
        const body = method === "POST" ? await request.bytes() : null;
        return fetch(node.client.origin + path, { method, headers, body, decompress: false });
      },
    });
    try {
      tab = await browser.open(proxy.port!, { at: "tools/atoll/", login: ["default", "secret"] });
      await tab.untilText(node.address);
      expect(tab.faults).toEqual([]);
    } finally {
      await proxy.stop(true);
    }
  });

  test("while a script keeps the node busy, the page says so", async () => {
    const busy = await admin();
    const other = await admin();
    await other.must("CONFIG", "SET", "busy-reply-threshold", 10);
    tab = await browser.open(node.httpPort, { login: ["default", "secret"] });
    await tab.untilText(node.address);
    const script = busy.call("EVAL", "while true do end", 0);
    await tab.untilText("busy running a script");
    await other.must("SCRIPT", "KILL");
    await script;
  });

  test("the node is killed and comes back while the page is open", async () => {
    tab = await browser.open(node.httpPort, { login: ["default", "secret"] });
    await tab.untilText(node.address);
    const restart = async (more: string[]) => {
      await node.server.signal("SIGKILL");
      await tab.untilText(/does not answer. What you see is out of date/);
      await tab.expectSound("shell-node-gone");
      await node.server.stop();
      node = await startDashboard({ port: node.server.port, httpPort: node.httpPort, args: more });
    };
    await restart(args);
    await untilLogin();
    await tab.logIn(...ann);
    await tab.untilText(node.address);
    await restart([]);
    await tab.page.getByText("out of date").waitFor({ state: "hidden" });
    await tab.page.getByRole("button", { name: "Log out" }).waitFor({ state: "hidden" });
  });
});
