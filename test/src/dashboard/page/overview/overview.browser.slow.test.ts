import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { encode } from "@msgpack/msgpack";
import { apiPath } from "../../../../../src/base/net/http-messages.ts";
import { apiType } from "../../../../../src/dashboard/protocol.ts";
import { usualCause } from "../../../../../src/health/cause.ts";
import { healthFrom } from "../../../../../src/health/site.ts";
import { wordsOfUplink } from "../../../../../src/resp/uplink-info.ts";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { DashboardCluster, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import {
  changed,
  failedNode,
  judged,
  sampleFleet,
} from "../../../../support/dashboard/sample-fleets.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { testWithLater } from "../../../../support/servers/later-servers.ts";
import { startServer } from "../../../../support/servers/server.ts";
import { statusOf } from "../../../../support/tools/uplink-status.ts";

describeWithBrowser("the overview", () => {
  let browser: TestBrowser;
  const ends: (() => Promise<unknown>)[] = [];
  beforeAll(async () => {
    browser = await TestBrowser.start();
  });
  afterEach(async () => {
    for (const end of ends.splice(0).reverse()) await end();
  });
  afterAll(() => browser.stop());

  async function open(httpPort, options = {}): Promise<Tab> {
    const tab = await browser.open(httpPort, options);
    ends.push(() => tab.close());
    return tab;
  }

  async function started(starting) {
    const thing = await starting;
    ends.push(() => (thing.server ?? thing).stop());
    return thing;
  }

  const rowOf = ({ page }: Tab, port) =>
    page.getByRole("row").filter({ has: page.getByRole("rowheader", { name: String(port) }) });
  const spokenIn = ({ page }: Tab) =>
    page.getByRole("region", { name: "Health" }).getByRole("status").textContent();
  const untilRow = (tab: Tab, port, text) => rowOf(tab, port).getByText(text).waitFor();
  const untilSentence = ({ page }: Tab, name) => page.getByRole("heading", { name }).waitFor();

  test("a replica that another user could imitate is asked only after the user's approval", async () => {
    const config = "requirepass word\nmasterauth word\nuser copy on >copy +psync\n";
    const { server, httpPort } = await started(startDashboard({ config }));
    const args = ["--replicaof", "127.0.0.1", String(server.port)];
    const replica = await started(startServer({ config, args }));
    const tab = await open(httpPort, { login: ["default", "word"] });
    await tab.untilText("Your password has not been sent to 1 node");
    await tab.expectSound("approval");
    await tab.press("Review the nodes");
    await tab.page.getByRole("dialog").getByText(`127.0.0.1:${replica.port}`).waitFor();
    await tab.press("Approve");
    await tab.page.getByRole("region", { name: "Approval" }).waitFor({ state: "detached" });
  });

  test("six nodes under load, of which one is killed and returns", async () => {
    const fleet = await started(DashboardCluster.start());
    const victim = fleet.member(2);
    const heir = fleet.member(5);
    const tab = await open(fleet.httpPort());
    await untilSentence(tab, "All is well.");
    await tab.untilText("3 primaries serve all 16,384 slots, and 3 replicas are in sync.");
    await tab.untilText("All 6 nodes run on one machine.");
    const order = [0, 3, 1, 4, 2, 5].map((index) => String(fleet.member(index).port));
    expect(await tab.page.getByRole("rowheader").getByRole("link").allInnerTexts()).toEqual(order);
    await tab.expectSound("overview-six");

    await victim.kill();
    await untilSentence(tab, `${victim.port} has failed, but all keys are still served.`);
    await tab.untilText(
      `${heir.port} has no replica: a failure of this machine stops a third of the keys.`,
    );
    await untilRow(tab, victim.port, "Failed");
    await tab.untilText(`${heir.port} took over as primary from ${victim.port}.`);
    expect(await spokenIn(tab)).toContain(`${victim.port} has failed`);
    await tab.expectSound("overview-failed");

    await victim.start();
    await untilSentence(tab, "All is well.");
    await untilRow(tab, victim.port, "In sync");
    await tab.page.emulateMedia({ colorScheme: "dark" });
    await tab.expectSound("overview-dark");
    await tab.page.setViewportSize({ width: 768, height: 900 });
    const last = await tab.page.getByRole("button", { name: `Remove ${heir.port}` }).boundingBox();
    expect(last.x + last.width).toBeLessThan(768);
    await tab.expectSound("overview-tablet");
    await tab.page.setViewportSize(phone);
    await tab.expectSound("overview-phone");
  }, 180_000);

  testWithLater(
    ["redis8", "valkey9"],
    "Redis and Valkey in a cluster, a frozen node, and a user who may only read",
    async () => {
      const kinds = ["atoll", "redis8", "valkey9", "redis"] as const;
      const fleet = await started(
        DashboardCluster.start({ kinds, hasLoad: false, nodeTimeoutMs: scaled(60_000) }),
      );
      const tab = await open(fleet.httpPort());
      for (const [index, version] of [
        /^Atoll \d/,
        /^Redis 8\./,
        /^Valkey 9\./,
        /^Redis 7\./,
      ].entries())
        await untilRow(tab, fleet.member(index).port, version);
      await untilSentence(
        tab,
        /have no replica: a failure of this machine stops two thirds of the keys/,
      );
      fleet.member(1).pause();
      await untilSentence(tab, `${fleet.member(1).port} does not answer`);
      await tab.expectSound("overview-mixed");
      fleet.member(1).resume();
      await untilRow(tab, fleet.member(1).port, "Up");

      await fleet.onAll("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read");
      await fleet.member(0).must("ACL", "SETUSER", "default", "resetpass", ">other");
      const reader = await open(fleet.httpPort(), { login: ["reader", "secret"] });
      await reader.untilText("ACL SETUSER reader +info");
      await reader.expectSound("overview-reader");
      const log = await fleet.member(0).must("ACL", "LOG");
      expect(JSON.stringify(log)).not.toContain("reader");
      await reader.page.getByRole("link", { name: "Browse the keys" }).click();
      await untilSentence(reader, "Keys");
    },
    180_000,
  );

  test("a single server, then with a replica, then under a sentinel", async () => {
    const { server, httpPort } = await started(
      startDashboard({ args: ["--repl-diskless-sync-delay", "0"] }),
    );
    const tab = await open(httpPort);
    await tab.untilText("The server is up.");
    expect(
      await tab.page.getByRole("region", { name: "Health" }).getByRole("listitem").count(),
    ).toBe(0);
    await tab.expectSound("overview-single");

    const replica = await started(
      startDashboard({ args: ["--replicaof", "127.0.0.1", String(server.port)] }),
    );
    await tab.untilText("The primary is up, and 1 replica is in sync.");
    await tab.expectSound("overview-pair");
    const { nodes } = await replica.client.call("site", null);
    expect(nodes.map(({ role, isSelf }) => `${role} ${isSelf}`).sort()).toEqual([
      "primary false",
      "replica true",
    ]);

    const config = `sentinel monitor shop 127.0.0.1 ${server.port} 2\n`;
    const sentinel = await started(startDashboard({ config, args: ["--sentinel"] }));
    const watch = await open(sentinel.httpPort);
    await untilSentence(watch, "No sentinel can be elected");
    for (const _ of [1, 2]) await started(startServer({ config, args: ["--sentinel"] }));
    await watch.untilText("Quorum 2 · 3 of 3 sentinels reachable");
    await untilSentence(watch, "All is well.");
    await untilRow(watch, replica.server.port, "In sync");
    await watch.expectSound("overview-sentinel");

    await replica.server.signal("SIGKILL");
    await untilSentence(tab, `${replica.server.port} does not answer`);
  }, 180_000);

  test("the keeper's outlook, its pause, and its warning before an action", async () => {
    const fleet = await started(DashboardCluster.start({ hasLoad: false }));
    const tab = await open(fleet.httpPort());
    const card = tab.page.getByRole("region", { name: "Keeper" });
    const dialog = tab.page.getByRole("dialog");
    const tell = async (state: string, text: string) => {
      await fleet.onAll("CLUSTER", "KEEPER", state, text);
      await card.getByText(text).waitFor();
    };
    const answer = async (name: string) => {
      await dialog.getByRole("button", { name, exact: true }).click();
      await dialog.waitFor({ state: "detached" });
    };
    const values = () =>
      Promise.all(
        fleet.cluster.members.map(
          async (each) => (await each.must("CONFIG", "GET", "cluster-keeper-paused"))[1],
        ),
      );
    await untilSentence(tab, "All is well.");
    expect(await card.count()).toBe(0);

    await tell("waiting", "2 of 3 boxes; <b>192.0.2.12:7000</b> refuses the connection");
    await tab.untilText("Keeper: 2 of 3 boxes; <b>192.0.2.12:7000</b>");
    await tab.expectSound("keeper-waiting");
    await tell("healthy", "3 boxes");
    await tab.press(`Fail over to ${fleet.member(3).port}`);
    await tab.untilText("The keeper may move the primary back.");
    await tab.expectSound("keeper-warning");
    await answer("Cancel");

    await tab.press("Pause the keeper");
    await tab.expectSound("keeper-question");
    await answer("Pause");
    expect(await values()).toEqual(Array(6).fill("yes"));
    await tell("paused", "paused by cluster-keeper-paused on 192.0.2.10:7000");
    await untilSentence(tab, "The keeper is paused");
    await tab.page.emulateMedia({ colorScheme: "dark" });
    await tab.page.setViewportSize(phone);
    await tab.expectSound("keeper-paused-phone");
    await tab.press("Resume the keeper");
    await answer("Resume");
    expect(await values()).toEqual(Array(6).fill("no"));

    await fleet.onAll("ACL", "SETUSER", "looker", "on", ">secret", "~*", "+@all", "-config|set");
    await fleet.member(0).must("ACL", "SETUSER", "default", "resetpass", ">other");
    const looker = await open(fleet.httpPort(), { login: ["looker", "secret"] });
    await looker.page.getByRole("button", { name: "Rebalance" }).waitFor();
    await looker.page.getByRole("region", { name: "Keeper" }).waitFor();
    await looker.expectSound("keeper-looker");
    expect(await looker.page.getByRole("button", { name: "the keeper" }).count()).toBe(0);
  }, 180_000);

  test("the verdict on a site is the headline, and its reason stays text", async () => {
    const { httpPort } = await started(startDashboard());
    const tab = await open(httpPort);
    const boxes = sampleFleet({ machines: [1, 2, 3, 2, 3, 1] });
    let fleet = judged(boxes, "healthy");
    await tab.page.route(`**${apiPath}site`, (route) =>
      route.fulfill({ contentType: apiType, body: Buffer.from(encode(fleet)) }),
    );
    const health = tab.page.getByRole("region", { name: "Health" });
    await untilSentence(tab, "The site is healthy.");
    await tab.expectSound("site-healthy");

    const reason = "the clock of <b>box</b> `two` is wrong";
    fleet = judged(boxes, "at-risk", reason);
    await untilSentence(tab, "The site is at risk.");
    expect(await health.innerText()).toContain(reason);
    expect(await health.innerText()).toMatch(/Idle\s+nothing to do/);
    await tab.expectSound("site-at-risk");

    fleet = judged(boxes, "at-risk");
    const fullDisk = healthFrom("at-risk", [usualCause("disk-full", { subject: "<b>box</b>" })]);
    const notes = [usualCause("machine-shared", { subject: "a and b" })];
    for (const { facts } of fleet.nodes) facts.keeper.health = { ...fullDisk, notes };
    await tab.untilText("<b>box</b> has a full disk: free some space there");
    expect(await health.innerText()).toMatch(/Note\s+a and b run on one machine/);
    await tab.expectSound("site-advice");

    const limit = { configuredBytes: 0, limitingBoxes: ["<b>small</b>"] };
    const full = { memoryBytes: 93 << 20, ceilingBytes: 100 << 20, limit };
    fleet = {
      ...fleet,
      nodes: fleet.nodes.map((it) => ({ ...it, facts: { ...it.facts, ...full } })),
    };
    await tab.untilText("in the fullest shard; the memory of <b>small</b> sets the limit");
    expect(await health.innerText()).toMatch(/Memory\s+93 % full/);
    await tab.expectSound("site-memory");

    const backup = {
      state: "overdue",
      ageSeconds: 180_000,
      number: 7,
      note: "<i>b</i> has failed: the target is full",
    };
    const keeper = { ...fleet.nodes[0].facts.keeper, backup };
    const ids = fleet.nodes.slice(0, 3).map(({ id }) => id);
    const durable = {
      state: "confirming",
      memberIds: ids,
      currentIds: ids,
      trouble: "",
      waitUs: 2400,
    };
    fleet = changed(fleet, { ...fleet.nodes.map(() => ({ facts: { keeper, durable } })) });
    await tab.untilText(`number 7 holds the data as of 2 d 2 h ago; ${backup.note}`);
    await tab.untilText("2.4 ms");
    await tab.expectSound("site-backups");

    fleet = judged(changed(boxes, { 1: failedNode }), "down", "x".repeat(500));
    fleet = { ...fleet, cluster: { isDown: true, replicasVote: false } };
    await untilSentence(tab, "The site is down.");
    expect(await spokenIn(tab)).toBe("The site is down.");
    await tab.untilText("16,384 are not");
    await tab.page.setViewportSize(phone);
    await tab.expectSound("site-down-phone");
  }, 180_000);

  test("a single server shows its uplink, which leaves its health alone", async () => {
    const { httpPort, server } = await started(startDashboard());
    const client = await server.connect();
    const tab = await open(httpPort);
    const sentence = tab.page.getByRole("region", { name: "Health" }).getByRole("heading").first();
    const line = tab.page.getByRole("region", { name: "Uplink" });
    const before = await sentence.filter({ hasNotText: "not been checked" }).innerText();
    const figures = { state_seconds: 7200, lag_seconds: 90_000, waiting: 70, lost: 5 };
    const status = statusOf("offline", { ...figures, reason: "<b>centre</b>: refused" });
    await client.must("UPLINK", "REPORT", ...wordsOfUplink(status));
    await tab.untilText(
      ": <b>centre</b>: refused; 2 keys; 70 waiting, 1 d 1 h behind; 5 lost before being sent",
    );
    expect(await line.innerText()).toMatch(/Offline\s+for 2 h/);
    await untilSentence(tab, before);
    await tab.expectSound("uplink");
    const warned = statusOf("current", { warnings: 1, reason: "r:1 was evicted" });
    await client.must("UPLINK", "REPORT", ...wordsOfUplink(warned));
    await tab.untilText("2 keys; 1 warning: r:1 was evicted");
    expect(await line.getByText("Current").getAttribute("class")).toContain("warning");
    await client.must("UPLINK", "FORGET");
    await line.waitFor({ state: "detached" });
  });

  test("100 nodes can be narrowed to those that need attention", async () => {
    const { httpPort } = await started(startDashboard());
    const tab = await open(httpPort);
    const machines = Array.from({ length: 100 }, (_, index) => 1 + (index % 20));
    const behind = (mebibytes) => ({ facts: { link: { state: "up", lagBytes: mebibytes << 20 } } });
    let fleet = changed(sampleFleet({ primaries: 50, machines }), { 60: behind(20) });
    await tab.page.route(`**${apiPath}site`, (route) =>
      route.fulfill({ contentType: apiType, body: Buffer.from(encode(fleet)) }),
    );
    await untilSentence(tab, "7060 is 20 MiB behind");
    fleet = changed(fleet, { 60: behind(30) });
    await untilSentence(tab, "7060 is 30 MiB behind");
    // A screen reader does not hear of each new number.
    expect(await spokenIn(tab)).toContain("20 MiB");
    fleet = changed(fleet, { 79: failedNode });
    await untilSentence(tab, "7079 has failed");
    expect(await tab.page.getByRole("rowheader").count()).toBe(100);
    const machineList = tab.page.getByRole("region", { name: "Machines" }).getByRole("listitem");
    expect(await machineList.first().innerText()).toStartWith("10.0.0.20");
    await tab.page.getByRole("link", { name: "Show all 20" }).click();
    await machineList.nth(19).waitFor();
    await tab.page.getByRole("link", { name: "Show fewer" }).click();
    await machineList.nth(19).waitFor({ state: "detached" });
    await tab.press("Need attention (3)");
    await rowOf(tab, 7000).waitFor({ state: "detached" });
    expect(await tab.page.getByRole("rowheader").getByRole("link").allInnerTexts()).toEqual([
      "7010",
      "7060",
      "7029",
      "7079",
    ]);
    expect(tab.page.url()).toEndWith("#/?nodes=troubled");
    await tab.expectSound("overview-hundred");
  }, 180_000);
});
