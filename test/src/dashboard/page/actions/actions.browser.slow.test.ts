/** The buttons, questions and progress of actions, on six nodes under load. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { DashboardCluster } from "../../../../support/dashboard/dashboard.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { freePorts } from "../../../../support/run/ports.ts";

describeWithBrowser("actions", () => {
  let fleet: DashboardCluster;
  let spare: TestCluster;
  let browser: TestBrowser;
  let tab: Tab;
  const port = (index: number) => fleet.member(index).port;
  const users = ["admin on >a ~* &* +@all", "reader on >r ~* +@read +info +cluster|nodes"];

  beforeAll(async () => {
    [fleet, spare, browser] = await Promise.all([
      DashboardCluster.start({ args: ["--cluster-replica-no-failover", "yes"] }),
      TestCluster.start({ kinds: ["atoll"], nodeTimeoutMs: scaled(3000) }),
      TestBrowser.start(),
    ]);
    for (const member of [...fleet.cluster.members, ...spare.members])
      for (const rules of users) await member.must("ACL", "SETUSER", ...rules.split(" "));
    tab = await open("admin", "a");
  });
  afterAll(() => Promise.all([browser.stop(), fleet.stop(), spare.stop()]));

  async function open(user: string, password: string): Promise<Tab> {
    const { cookie } = await fleet.client().logIn(user, password);
    return browser.open(fleet.httpPort(), { cookie });
  }

  const bar = () => tab.page.getByRole("region", { name: "Action", exact: true });

  test("all buttons together ask once for the user's rights", async () => {
    const button = tab.page.getByRole("button", { name: `Remove ${port(5)}` });
    await button.waitFor();
    const calls: string[] = [];
    tab.page.on("request", (request) => {
      if (request.postDataBuffer()?.includes("BGSAVE")) calls.push(request.url());
    });
    await tab.page.reload();
    await button.waitFor();
    expect(calls).toHaveLength(1);
    await tab.expectSound("actions-buttons");
  });

  test("a failover, by the keyboard", async () => {
    const { keyboard } = tab.page;
    const button = tab.page.getByRole("button", { name: `Fail over to ${port(3)}` });
    await button.press("Enter");
    await tab.untilText(`${port(3)} becomes the primary of 5,461 slots. ${port(0)} becomes its`);
    await tab.expectSound("actions-failover");
    await keyboard.press("Escape");
    await tab.page.getByRole("dialog", { includeHidden: true }).waitFor({ state: "detached" });
    await keyboard.press("Enter");
    await tab.page.getByRole("dialog").waitFor();
    await keyboard.press("Tab");
    await keyboard.press("Enter");
    await tab.untilText(`${port(3)} is now the primary of 5,461 slots`);
    await tab.page.getByRole("button", { name: `Fail over to ${port(0)}` }).waitFor();
    expect((await fleet.member(3).fields("replication")).get("role")).toBe("master");
  });

  test("an open question stays when its node changes its role", async () => {
    await tab.press(`Fail over to ${port(4)}`);
    await fleet.member(4).must("CLUSTER", "FAILOVER");
    await tab.untilText(`${port(4)} is a primary already.`);
    expect(await tab.page.getByRole("dialog").locator("[type=submit]").isDisabled()).toBe(true);
    await tab.press("Cancel");
  });

  test("a wrong address stays in the question; a failure names its cause", async () => {
    await tab.press("Add node");
    await tab.page.getByLabel("Address").fill("--force");
    await tab.press("Add node");
    await tab.untilText("Give the address as host:port");
    await tab.expectSound("actions-add");
    const unused = `127.0.0.1:${freePorts(1)}`;
    await tab.page.getByLabel("Address").fill(unused);
    await tab.press("Add node");
    await tab.untilText(`Cannot connect to ${unused}: Connection refused.`);
    await bar().getByText("Details").click();
    await tab.untilText(">>> Adding node");
    await tab.expectSound("actions-failed");
  });

  test("a node is added and gets its slots; the progress is found again after a reload", async () => {
    const added = spare.member(0);
    await tab.press("Add node");
    await tab.page.getByLabel("Address").fill(added.address);
    await tab.press("Add node");
    await tab.untilText("has joined as a primary without slots");
    await tab.press("Rebalance now");
    await tab.untilText(new RegExp(`^4,096 slots move from .* to ${added.port}`));
    await tab.expectSound("actions-rebalance");
    // The tool must copy this library to the paused node, so the page can be seen in the middle.
    const library = "#!lua name=held\nredis.register_function('held', function() end)";
    await fleet.member(2).must("FUNCTION", "LOAD", library);
    await added.must("CLIENT", "PAUSE", 120_000, "WRITE");
    await tab.press("Rebalance");
    await tab.untilText(/[\d,]+ of 4,096 slots/);
    await tab.page.reload();
    await tab.untilText(/[\d,]+ of 4,096 slots/);
    await tab.expectSound("actions-progress");
    expect(await bar().innerText()).toStartWith("Running");
    await added.must("CLIENT", "UNPAUSE");
    await tab.untilText("4,096 slots have moved.");
  });

  test("the node is removed, on a dark phone", async () => {
    const { address, port: label } = spare.member(0);
    await tab.page.emulateMedia({ colorScheme: "dark" });
    await tab.press(`Remove ${label}`);
    await tab.untilText(`4,096 slots move from ${label} to`);
    await tab.expectSound("actions-remove-dark");
    await tab.page.setViewportSize(phone);
    await tab.expectSound("actions-remove-phone");
    await tab.press("Remove");
    await tab.untilText(`${label} has left the cluster.`);
    await tab.expectSound("actions-done-phone");
    expect(String(await fleet.member(0).must("CLUSTER", "NODES"))).not.toContain(address);
    await tab.page.setViewportSize({ width: 1280, height: 800 });
  });

  test("all nodes save; a result that was dismissed does not return", async () => {
    await tab.page
      .getByRole("button", { name: `Remove ${spare.member(0).port}` })
      .waitFor({ state: "detached" });
    await tab.press("Save all");
    await tab.press("Save");
    await tab.untilText("6 nodes have saved their data.");
    await tab.press("Dismiss");
    await Promise.all([tab.page.waitForResponse(/api\/job$/), tab.page.reload()]);
    await tab.press("Rebalance");
    await tab.untilText("Nothing needs to move.");
    expect(await bar().count()).toBe(0);
    await tab.press("Cancel");
  });

  test("a dead primary is replaced by force, after a warning", async () => {
    await fleet.member(2).kill();
    await tab.page.getByRole("button", { name: `Save ${port(2)}` }).waitFor({ state: "detached" });
    await tab.press(`Fail over to ${port(5)}`);
    await tab.untilText(`Writes that have not reached ${port(5)} are lost.`);
    await tab.expectSound("actions-force-dark");
    await tab.press("Force failover");
    await tab.untilText(`${port(5)} is now the primary`);
    await tab.close();
  });

  test("a user who may only read sees no button and no job, and his call is refused", async () => {
    const reader = await open("reader", "r");
    await Promise.all([reader.page.waitForResponse(/api\/may$/), reader.page.reload()]);
    await reader.untilText(String(port(5)));
    await reader.expectSound("actions-reader");
    expect(await reader.page.locator("[aria-haspopup=dialog], .job").count()).toBe(0);
    const client = await fleet.client().logIn("reader", "r");
    const save = client.call("start-job", { kind: "save", nodes: [fleet.member(0).address] });
    await expect(save).rejects.toThrow("403 This user may not run bgsave.");
  });
});
