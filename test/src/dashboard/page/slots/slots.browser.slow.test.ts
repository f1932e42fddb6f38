import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { decode, encode } from "@msgpack/msgpack";
import { hashSlot } from "../../../../support/clients/hash-slot.ts";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { DashboardCluster } from "../../../../support/dashboard/dashboard.ts";
import { describeWithLater } from "../../../../support/servers/later-servers.ts";
import { until } from "../../../../support/servers/server.ts";

const markup = "<img src=x onerror=alert(1)>";
const tags = ["{cart}", "{feed}", "{jobs}", "{rank}"];

function views(): void {
  let fleet: DashboardCluster;
  let browser: TestBrowser;
  let tab: Tab;
  const open = async (at: string, options = {}) => {
    tab = await browser.open(fleet.httpPort(), { at, ...options });
  };
  const label = (index: number) => `${fleet.member(index).port}`;
  const card = (name: string) => tab.page.getByRole("region", { name, exact: true });
  const untilIn = (name: string, text: string | RegExp) =>
    card(name).getByText(text).first().waitFor();
  const untilSlot = (slot: number) => tab.page.waitForURL(new RegExp(`slot=${slot}(&|$)`));
  const settings = () =>
    Promise.all(
      fleet.cluster.members.map(
        async (member) => (await member.must("CONFIG", "GET", "cluster-slot-stats-enabled"))[1],
      ),
    );
  /** Waits until the first cell of the map has the colour of this variable. */
  const untilFirstCell = (variable: string) =>
    until(
      () =>
        tab.page.locator("canvas").evaluate((canvas, name) => {
          const { data } = canvas.getContext("2d").getImageData(1, 1, 1, 1);
          const parts = getComputedStyle(canvas).getPropertyValue(name).match(/\w\w/g);
          // A transparent colour is rounded.
          return parts.every((part, at) => Math.abs(Number.parseInt(part, 16) - data[at]) <= 2);
        }, variable),
      30_000,
    );

  beforeAll(async () => {
    fleet = await DashboardCluster.start({
      kinds: ["atoll", "redis8", "redis", "valkey9", "atoll", "atoll"],
      primaries: 4,
    });
    await fleet.onAll("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all", "-@write", "-@admin");
    const keys = Array.from({ length: 60_000 }, (_, at) => `user:${at}`);
    for (const [at, tag] of tags.entries())
      for (let count = 0; count < 400 / 2 ** at; count++) keys.push(`${tag}:${count}`);
    // The first slot stays empty, and that of the markup has so few keys that all are listed.
    const stored = keys.filter((key) => ![0, hashSlot(markup)].includes(hashSlot(key)));
    for (let index = 0; index < 4; index++) {
      const client = await fleet.member(index).running.connect();
      const own = stored.filter((key) => Math.floor(hashSlot(key) / 4096) === index);
      await client.pipeline(own.map((key) => ["SET", key, "1"]));
      client.close();
    }
    await fleet.cluster.callCluster("SET", markup, "1");
    browser = await TestBrowser.start();
  });
  afterEach(() => tab.close());
  afterAll(async () => {
    await browser?.stop();
    await fleet?.stop();
  });

  test("owners; selection by keyboard, pointer and key", async () => {
    await open("#/slots");
    await untilIn("Owners", "12288–16383");
    await untilFirstCell("--series-0");
    const map = tab.page.getByRole("slider");
    await map.press("End");
    await map.press("ArrowLeft");
    await untilSlot(16_382);
    await untilIn("Selected slot", label(3));
    await map.click({ position: { x: 1, y: 1 } });
    await untilSlot(0);
    await map.press("ArrowRight");
    await untilSlot(1);

    await tab.page.getByLabel("Find the slot of a key").fill(markup);
    await tab.press("Find");
    await untilSlot(hashSlot(markup));
    const link = card("Selected slot").getByRole("link", { name: markup });
    await link.waitFor();
    await untilIn("Fullest slots", `${hashSlot(tags[0])}`);
    await tab.expectSound("slots-owner");
    await link.click();
    await tab.page.getByRole("heading", { name: markup }).waitFor();
  });

  test("keys, also those of Redis 7.0; in the dark", async () => {
    await open(`#/slots?by=keys&slot=${hashSlot(tags[0])}`, { colorScheme: "dark" });
    await untilIn("Fullest slots", `${hashSlot(tags[0])}`);
    const top = await card("Fullest slots").getByRole("button").allInnerTexts();
    expect(top.slice(0, 4)).toEqual(tags.map((tag) => `${hashSlot(tag)}`));
    expect(await card("Owners").getByText("–", { exact: true }).count()).toBe(0);
    await untilIn("Selected slot", /^40\d$/);
    await untilFirstCell("--slots-step-0");
    await tab.expectSound("slots-keys-dark");
    // This key is in the first slot.
    await fleet.cluster.callCluster("SET", "{06S}", "1");
    await tab.press("Read now");
    await untilFirstCell("--slots-step-1");
  });

  test("a user who may only read gets no button, and no node logs a refusal", async () => {
    await fleet.member(0).must("ACL", "SETUSER", "default", ">secret");
    try {
      await open("#/slots?by=traffic", { login: ["reader", "pw"] });
      await tab.untilText("Traffic is not measured");
      expect(await tab.page.getByRole("button", { name: /Turn/ }).count()).toBe(0);
    } finally {
      await fleet.member(0).must("ACL", "SETUSER", "default", "nopass");
    }
    for (const member of fleet.cluster.members) expect(await member.must("ACL", "LOG")).toEqual([]);
  });

  test("traffic is turned on at all nodes that can measure it, and off again", async () => {
    await open("#/slots");
    await tab.press("Traffic");
    await tab.untilText(`${label(2)} cannot measure traffic per slot`);
    await tab.expectSound("slots-traffic-off");
    await tab.press("Turn on statistics");
    await tab.untilText("This lasts until a node restarts.");
    await tab.expectSound("slots-question");
    await tab.press("Turn on");
    await untilIn("Busiest slots", /B\/s/);
    expect(await settings()).toEqual(["yes", "cpu net", undefined, "yes", "yes", "yes"]);
    // The first rates are rough.
    const busiest = card("Busiest slots").getByRole("button").first();
    await busiest.filter({ hasText: new RegExp(`^${hashSlot("load:0")}$`) }).click();
    await untilIn("Selected slot", "load:0");
    await tab.expectSound("slots-traffic");
    await tab.press("Turn off statistics");
    await tab.press("Turn off");
    await tab.untilText("Traffic is not measured");
    await until(async () => (await settings()).every((value = "no") => value === "no"), 30_000);
    expect(await fleet.member(2).must("INFO", "errorstats")).not.toContain("errorstat_ERR");
  });

  test("on a phone, with a slot that is being moved", async () => {
    await fleet.member(0).must("CLUSTER", "SETSLOT", 2000, "MIGRATING", fleet.member(1).id);
    await open("#/slots?by=keys&slot=2000", { viewport: phone });
    await tab.untilText("1 slot being moved");
    await untilIn("Selected slot", label(1));
    await untilIn("Fullest slots", `${hashSlot(tags[0])}`);
    await tab.expectSound("slots-phone");
    await tab.press("Next slot");
    await untilSlot(2001);

    const device = await tab.page.context().newCDPSession(tab.page);
    const metrics = { ...phone, width: 412, deviceScaleFactor: 2.625, mobile: true };
    await device.send("Emulation.setDeviceMetricsOverride", metrics);
    const canvas = tab.page.locator("canvas");
    const ratio = () => canvas.evaluate((it) => it.width / it.getBoundingClientRect().width);
    await until(async () => Math.abs((await ratio()) - 2.625) < 0.001, 30_000);
    // A finger that lands near the mark selects its slot.
    await canvas.scrollIntoViewIfNeeded();
    const { x, y } = await tab.page.locator(".slots-cursor").boundingBox();
    await device.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: [{ x, y }] });
    await device.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
    await untilSlot(2000);
  });

  test("50 primaries, and slots without an owner", async () => {
    await open("#/console");
    await tab.page.route("**/api/site", async (route) => {
      const response = await route.fetch();
      const real = decode(await response.body());
      const nodes = Array.from({ length: 50 }, (_, at) => ({
        ...real.nodes.find(({ isSelf }) => isSelf),
        address: `node:${7000 + at}`,
        label: `${7000 + at}`,
        slots: [[at * 320, at * 320 + 319]],
        migrating: [],
      }));
      await route.fulfill({ response, body: Buffer.from(encode({ ...real, nodes })) });
    });
    await tab.go("#/slots");
    await tab.untilText("384 slots without an owner");
    await untilIn("Owners", "50 primaries");
    await tab.expectSound("slots-50");
    await card("Owners").getByTitle("Show only the slots of 7007 on the map").click();
    await tab.page.waitForURL(/owner=node:7007/);
    await until(
      async () => (await tab.page.getByRole("slider").innerText()).startsWith("7007"),
      30_000,
    );
    await tab.page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("a node is killed while the page is open", async () => {
    await open("#/slots?by=keys&slot=9000");
    await untilIn("Fullest slots", `${hashSlot(tags[0])}`);
    await fleet.member(2).kill();
    await tab.untilText("4,096 slots of an owner that does not answer");
    await tab.untilText(`${label(2)}: no answer.`);
    await untilIn("Selected slot", /No answer|Failed/);
    await tab.expectSound("slots-killed");
  });
}

describeWithLater(["redis8", "valkey9"], "the view of slots", () =>
  describeWithBrowser("in a browser", views),
);
