import { afterAll, beforeAll, expect, test } from "bun:test";
import type { Argument } from "../../../../support/clients/resp-client.ts";
import {
  describeWithBrowser,
  phone,
  type Tab,
  TestBrowser,
} from "../../../../support/dashboard/browser.ts";
import { DashboardCluster, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import { testWithLater } from "../../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../../support/servers/server.ts";

const markup = "<img src=x onerror=alert(1)>";
const json = '{"id":732189744448016455,"name":"Zoë Müller","plan":"team","tags":["beta","eu"]}';
const binaryName = Buffer.from("bin:\xff\x00", "latin1");
const farMs = Date.now() + 30 * 86_400_000;

describeWithBrowser("the view of keys", () => {
  let browser: TestBrowser;
  let fleet: DashboardCluster;
  let tab: Tab;
  const call = (...args: Argument[]) => fleet.cluster.callCluster(...args);
  const lua = (key: Argument, code: string) => call("EVAL", code, 1, key);
  const names = (on = tab) => on.page.locator(".keys-names tbody td:first-child").allInnerTexts();
  const panel = (on = tab) => on.page.locator(".keys-open");
  const row = (text: string) => panel().getByRole("row").filter({ hasText: text });
  const dialog = (on = tab) => on.page.getByRole("dialog");
  const untilNames = (count: number, on = tab) =>
    until(async () => (await names(on)).length === count, 30_000);

  async function open(key: string, pattern = "app:*"): Promise<void> {
    await tab.go(`#/keys?${new URLSearchParams({ pattern, key })}`);
    await panel().getByRole("heading", { name: key }).waitFor();
  }
  async function fill(values: Record<string, string>, on = tab): Promise<void> {
    for (const [label, text] of Object.entries(values))
      await dialog(on).getByLabel(label, { exact: true }).fill(text);
  }
  async function answer(button: string, values: Record<string, string> = {}, on = tab) {
    await fill(values, on);
    await on.press(button);
    await dialog(on).waitFor({ state: "detached" });
  }
  const pressIn = (text: string, name: string) => row(text).getByRole("button", { name }).click();

  const legend = async () =>
    (await tab.page.locator(".keys-legend tbody tr").allInnerTexts()).map((text) =>
      text.trim().replace(/\s+/g, " "),
    );
  /** Whether the first curve has its colour at these parts of the chart's width. */
  const isDrawnAt = (...parts: number[]) =>
    tab.page.locator(".chart").evaluate((chart, wanted) => {
      const canvas = chart.querySelector("canvas");
      const area = chart.querySelector(".u-over");
      return wanted.map((part) => {
        const x = area.offsetLeft + part * area.offsetWidth;
        const { data } = canvas.getContext("2d").getImageData(x, 0, 1, canvas.height);
        return data.some((red, at) => at % 4 === 0 && data[at + 2] - red > 100);
      });
    }, parts);

  beforeAll(async () => {
    const args = ["--cluster-require-full-coverage", "no"];
    [browser, fleet] = await Promise.all([TestBrowser.start(), DashboardCluster.start({ args })]);
    await fleet.onAll("ACL", "SETUSER", "reader", "on", ">secret", "~app:*", "+@read");
    await call("SET", "app:profile:1042", json, "PXAT", farMs);
    await call(
      "HSET",
      "app:user:1042",
      "name",
      "Zoë Müller",
      "email",
      "zoe@example.org",
      "code",
      "00014",
      "settings",
      json,
    );
    await call("HPEXPIREAT", "app:user:1042", farMs, "FIELDS", 1, "code");
    await call("RPUSH", "app:queue:mail", "welcome", "invoice", "reminder");
    await call("SADD", "app:tags", "beta", "trial");
    await call("ZADD", "app:scores", 1520, "ada", 990.5, "linus", "inf", "grace");
    await call("XADD", "app:orders", "1700000000000-0", "item", "lamp", "price", "39.90");
    await call("XGROUP", "CREATE", "app:orders", "billing", 0);
    await call("SET", binaryName, Buffer.from("\xac\xed\x00\x05a\r\nb ", "latin1"));
    await call("HSET", markup, markup, markup);
    for (let at = 0; at < 120; at++) await call("SET", `session:${at}`, "v", "EX", 3600 + at * 97);
    tab = await browser.open(fleet.httpPort(3), { at: "#/keys" });
  });
  afterAll(() => Promise.all([browser?.stop(), fleet?.stop()]));

  test("finds the keys of all shards in pages, by the keyboard", async () => {
    await tab.page.getByRole("searchbox").fill("session:*");
    await tab.page.keyboard.press("Enter");
    await tab.untilText("session:");
    const found = [];
    for (const [count, text] of [
      [50, "1–50 of"],
      [50, "51–100 of"],
      [20, "101–120 of 120 keys"],
    ] as const) {
      await tab.untilText(text);
      await until(
        async () => (await names()).filter((name) => /^session/.test(name)).length === count,
        30_000,
      );
      found.push(...(await names()));
      if (count === 50) await tab.press("Next");
    }
    expect(new Set(found).size).toBe(120);
    await tab.expectSound("keys-search");
    await tab.page.getByRole("link", { name: found[100], exact: true }).focus();
    await tab.page.keyboard.press("ArrowDown");
    await tab.page.keyboard.press("Enter");
    await panel().getByRole("heading", { name: found[101] }).waitFor();
    await tab.go("#/keys?pattern=app:*&type=zset");
    await untilNames(1);
    expect(await names()).toEqual(["app:scores"]);
  });

  test("edits a string, but not over the change of someone else", async () => {
    const key = "app:profile:1042";
    await open(key);
    await tab.untilText('"id": 732189744448016455');
    await tab.expectSound("keys-string");
    await tab.press("Edit");
    expect(await dialog().getByLabel("Value").inputValue()).toBe(json);
    await call("SET", key, "theirs", "KEEPTTL");
    await fill({ Value: "mine" });
    await tab.press("Save");
    await tab.untilText("Someone has changed the value");
    await tab.expectSound("keys-conflict");
    await answer("Cancel");
    await tab.untilText("theirs");
    await tab.press("Edit");
    await answer("Save", { Value: "mine é " });
    expect([await call("GET", key), await call("PEXPIRETIME", key)]).toEqual(["mine é ", farMs]);
  });

  test("creates, shows and edits a JSON document as text", async () => {
    const text = `{"id":9007199254740993,"level":3.0,"2":"${markup}","1":["Zoë"]}`;
    await tab.go("#/keys?type=ReJSON-RL");
    await tab.untilText("No key");
    await tab.press("New key");
    await answer("Create", { Name: "device:7", Document: text, "Time to live": "9 h" });
    await tab.untilText('"id": 9007199254740993');
    await tab.untilText(markup);
    await tab.expectSound("keys-json");
    const expiry = await call("PEXPIRETIME", "device:7");
    expect(expiry).toBeGreaterThan(0);
    await tab.press("Edit");
    const shown = await dialog().getByLabel("Document").inputValue();
    expect(shown).toContain('\n  "level": 3.0,');
    await fill({ Document: `${shown},` });
    await tab.press("Save");
    await dialog().getByRole("alert").waitFor();
    await tab.expectSound("keys-json-invalid");
    await answer("Save", { Document: shown.replace("Zoë", "Åsa") });
    await tab.untilText("Åsa");
    expect(await call("JSON.GET", "device:7")).toBe(text.replace("Zoë", "Åsa"));
    expect(await call("PEXPIRETIME", "device:7")).toBe(expiry);
    await call("DEL", "device:7");
  });

  test("draws a time series with its spike and its gaps", async () => {
    const key = "{hall}temperature";
    const hourly = "{hall}hourly";
    const startMs = Date.UTC(2020, 0);
    await call("TS.ADD", key, startMs, 20);
    const minutes = Array.from({ length: 2000 }, (_, at) => at + 1);
    const valueAt = (at: number) =>
      at === 99 ? 35.5 : at > 1400 && at < 1600 ? "nan" : 20 + (at % 3);
    const samples = minutes
      .filter((at) => at < 400 || at > 600)
      .flatMap((at) => [key, startMs + at * 60_000, valueAt(at)]);
    await call("TS.MADD", ...samples);
    await call("TS.ALTER", key, "RETENTION", 7 * 86_400_000, "LABELS", "<img src", "<b>x");
    await call("TS.CREATE", hourly);
    await call("TS.CREATERULE", key, hourly, "AGGREGATION", "avg", 3_600_000);
    await tab.go(`#/keys?type=TSDB-TYPE&key=${key}`);
    await tab.untilText("lowest and highest value within 5 min");
    await tab.untilText(`avg of each 1 h goes to ${hourly}`);
    await tab.page.getByRole("cell", { name: "1,800 samples" }).waitFor();
    expect(await legend()).toEqual([`${key} 20 35.5 22`]);
    expect(await isDrawnAt(0.1, 0.25, 0.5, 0.75, 0.9)).toEqual([true, false, true, false, true]);
    expect(await panel().locator(".keys-traits").innerText()).toMatch(
      /^Newest\s+22 at 2020-01-0.*\s+Labels\s+<img src=<b>x\s+Retention\s+7 d/,
    );
    await panel().getByRole("img").hover();
    await row("20 to 22").waitFor();
    await tab.page.getByRole("button", { name: "1 h" }).press("Enter");
    await row("35.5").waitFor({ state: "detached" });
    expect(await legend()).toEqual([`${key} 20 22 22`]);
    await call("TS.ALTER", key, "RETENTION", 0);
    await call("TS.DEL", key, startMs + 30 * 60_000, "+");
    await call("TS.ADD", key, "9000000000000000000", "1e300");
    await tab.press("Reload");
    await tab.untilText("Some samples lie in the future");
    await tab.untilText("No numbers from");
    await tab.press("All");
    await tab.untilText("to 9000000000000000000. These times do not look like milliseconds");
    // Thirty samples within one pixel still show.
    await until(async () => (await isDrawnAt(0))[0], 30_000);
    await call("TS.DEL", hourly, "-", "+");
    await panel().getByRole("link", { name: hourly }).click();
    await tab.untilText(`Computed from ${key}`);
    await tab.untilText("No samples.");
    expect([await call("DEL", key, hourly), tab.faults]).toEqual([2, []]);
  });

  test("draws the series of all shards by their labels", async () => {
    for (let at = 1; at <= 10; at++)
      await call("TS.ADD", `t${at}`, at, at, "LABELS", "room", "great hall", "n", at);
    await open("t1", "t1");
    await panel().getByRole("link", { name: "room=great hall" }).press("Enter");
    await tab.untilText("The first 8 of 10.");
    await row("t8").waitFor();
    expect(await legend()).toHaveLength(8);
    await tab.expectSound("keys-labels");
    await panel().getByRole("searchbox").fill("n=(2,10)");
    await tab.page.keyboard.press("Enter");
    await row("t10").waitFor();
    expect(await legend()).toEqual(["t2 2 2 2", "t10 10 10 10"]);
  });

  test("creates a Bloom filter, and shows its numbers", async () => {
    await tab.go("#/keys?type=MBbloom--");
    await tab.untilText("No key matches");
    await tab.press("New key");
    await answer("Create", { Name: "seen", Capacity: "5000" });
    await tab.page.getByRole("cell", { name: "0 items" }).waitFor();
    expect(await panel().locator(".figures").innerText()).toMatch(
      /^Capacity\s+5,000\s+Size\s+[\d.]+ KiB\s+Filters\s+1\s+Expansion rate\s+2$/,
    );
    await call("DEL", "seen");
  });

  test("edits each kind of collection", async () => {
    await open("app:user:1042");
    await pressIn("settings", "Show");
    await tab.expectSound("keys-hash");
    await pressIn("00014", "Edit");
    await answer("Save", { Value: "00015" });
    expect(await call("HGET", "app:user:1042", "code")).toBe("00015");
    expect(await call("HPEXPIRETIME", "app:user:1042", "FIELDS", 1, "code")).toEqual([farMs]);
    await pressIn("email", "Expiry");
    await answer("Save", { "Time to live": "2 d" });
    await row("email").getByText(/^\d d/).waitFor();

    await open("app:queue:mail");
    await pressIn("invoice", "Delete");
    await answer("Delete");
    await row("invoice").waitFor({ state: "detached" });
    await pressIn("reminder", "Edit");
    await answer("Save", { Value: "farewell" });
    expect(await call("LRANGE", "app:queue:mail", 0, -1)).toEqual(["welcome", "farewell"]);

    await open("app:tags");
    await tab.press("Add member");
    await answer("Add", { Member: "paid" });
    expect(await call("SISMEMBER", "app:tags", "paid")).toBe(1);

    await open("app:scores");
    await pressIn("linus", "Edit");
    await answer("Save", { Score: "1e-17" });
    expect(Number(await call("ZSCORE", "app:scores", "linus"))).toBe(1e-17);

    await open("app:orders");
    await tab.press("Add entry");
    await tab.press("Add another field");
    await answer("Add", { Field: "item", Value: "desk", "Field 2": "price", "Value 2": "249" });
    const [[, fields]] = await call("XREVRANGE", "app:orders", "+", "-", "COUNT", 1);
    expect(fields).toEqual(["item", "desk", "price", "249"]);
    await row("desk").waitFor();
    await row("billing").waitFor();
    await tab.expectSound("keys-stream");
  });

  test("creates, renames and deletes a key, and sets its expiry", async () => {
    await tab.press("New key");
    await dialog().getByLabel("Type").selectOption("Hash");
    await fill({ Name: "{n}a", Field: "f", Value: "v", "Time to live": "1 h" });
    await tab.expectSound("keys-new");
    await answer("Create");
    expect(await call("TTL", "{n}a")).toBeGreaterThan(0);
    await panel().getByRole("heading", { name: "{n}a" }).waitFor();
    await panel().getByRole("button", { name: "Expiry" }).first().click();
    await answer("Save", { "Time to live": "" });
    await tab.untilText("Never expires");
    await tab.press("Rename");
    await fill({ Name: "elsewhere" });
    await tab.press("Rename");
    await tab.untilText("must be in the same slot");
    await answer("Rename", { Name: "{n}b" });
    expect([await call("HGET", "{n}b", "f"), await call("TTL", "{n}b")]).toEqual(["v", -1]);
    await panel().getByRole("heading", { name: "{n}b" }).waitFor();
    await tab.press("Delete key");
    await answer("Delete");
    expect(await call("EXISTS", "{n}b")).toBe(0);
  });

  test("keeps binary values and markup as they are", async () => {
    await open("bin:\\xff\\x00", "bin:*");
    await tab.untilText("ac ed 00 05 61 0d 0a 62 20");
    await tab.press("Edit");
    await tab.page.keyboard.press("Control+End");
    await tab.page.keyboard.type("\\x80");
    await answer("Save");
    expect(
      await lua(
        binaryName,
        String.raw`return redis.call("GET", KEYS[1]) == "\172\237\0\5a\r\nb \128"`,
      ),
    ).toBe(1);
    await open(markup, "<*");
    await untilNames(1);
    await pressIn(markup, "Delete");
    expect(await dialog().innerText()).toContain(markup);
    expect([await names(), await tab.page.locator("img").count()]).toEqual([[markup], 0]);
    await tab.expectSound("keys-markup");
    await answer("Cancel");
  });

  test("shows huge values in parts", async () => {
    await call("SETRANGE", "huge:string", 20_000_000, "the end");
    await open("huge:string", "huge:*");
    await tab.untilText("Too large to edit here");
    await tab.page.getByLabel("Start at byte").fill("19999904");
    await tab.page.keyboard.press("Enter");
    await tab.untilText("the end");
    expect(await panel().getByRole("button", { name: "Edit" }).count()).toBe(0);
    await tab.expectSound("keys-huge");
    await lua("huge:list", `redis.call("RPUSH", KEYS[1], string.rep("x", 17e6), "small")`);
    await open("huge:list", "huge:*");
    await tab.untilText("too large to show");
    await panel().getByRole("button", { name: "Next" }).click();
    await row("small").waitFor();
    await call("SET", `long:${"n".repeat(100_000)}`, "v");
    await tab.go("#/keys?pattern=long:*");
    await tab.untilText("too long to open");
    await tab.expectSound("keys-long-name");
  });

  test("a user who may only read sees no button to change, on a dark phone", async () => {
    const options = { viewport: phone, colorScheme: "dark" } as const;
    const own = await browser.open(fleet.httpPort(0), { ...options, at: "#/keys?pattern=app:*" });
    await own.page.getByRole("cell", { name: "Sorted set" }).waitFor();
    await untilNames(6, own);
    await own.expectSound("keys-phone-list");
    await own.page.getByRole("link", { name: "app:user:1042" }).click();
    await own.untilText("zoe@example.org");
    await own.expectSound("keys-phone-hash");
    const login = await fleet.client(0).logIn("reader", "secret");
    const [name, value] = login.cookie.split("=");
    await own.page.context().addCookies([{ name, value, url: own.url }]);
    await own.page.reload();
    await own.untilText("zoe@example.org");
    await own.page.getByRole("link", { name: "Back to the list" }).click();
    await own.go("#/keys?pattern=session:*");
    await own.untilText("no access");
    await own.page
      .getByRole("link", { name: /^session/ })
      .first()
      .click();
    await own.untilText("This user may not run TYPE on this key.");
    await own.go("#/keys?key=app:user:1042");
    await own.untilText("zoe@example.org");
    await own.expectSound("keys-phone-reader");
    const buttons = await own.page.getByRole("main").getByRole("button").allInnerTexts();
    expect(buttons.filter((text) => text !== "Show")).toEqual(["Reload"]);
    await call("TS.ADD", "app:level", "*", 1 / 3, "LABELS", "tank", "north".repeat(30));
    await own.go("#/keys?key=app:level");
    await own.untilText("tank=north");
    await own.page.getByRole("img", { name: "Curves" }).waitFor();
    await own.expectSound("keys-phone-series");
    for (const member of fleet.cluster.members) expect(await member.call("ACL", "LOG")).toEqual([]);
    await own.close();
  });

  test("on a replica and on a sentinel it changes the primary, in any database", async () => {
    const primary = await startServer({ args: ["--save", ""] });
    const port = String(primary.port);
    const fronts = [
      await startDashboard({ args: ["--replicaof", "127.0.0.1", port] }),
      await startDashboard({
        args: ["--sentinel"],
        config: `sentinel monitor shop 127.0.0.1 ${port} 1\n`,
      }),
    ];
    try {
      const client = await primary.connect();
      await client.must("SELECT", 3);
      await client.must("SET", "k", "v");
      for (const { httpPort } of fronts) {
        const own = await browser.open(httpPort, { at: "#/keys?db=3&key=k", colorScheme: "dark" });
        await own.press("Edit");
        await answer("Save", { Value: `by ${httpPort}` }, own);
        expect(await client.call("GET", "k")).toBe(`by ${httpPort}`);
        await own.untilText(`by ${httpPort}`);
        await own.expectSound("keys-dark");
        await own.close();
      }
    } finally {
      await Promise.all([primary.stop(), ...fronts.map(({ server }) => server.stop())]);
    }
  });

  testWithLater(["redis8"], "names a type that it cannot show", async () => {
    const redis = await startServer({ real: "redis8", args: ["--save", ""] });
    const config = `sentinel monitor shop 127.0.0.1 ${redis.port} 1\n`;
    const { server, httpPort } = await startDashboard({ args: ["--sentinel"], config });
    try {
      await (await redis.connect()).must("VADD", "vectors", "VALUES", 2, 1, 2, "a");
      const own = await browser.open(httpPort, { at: "#/keys?key=vectors" });
      await own.untilText("cannot show the type vectorset");
      await own.expectSound("keys-module");
      await own.close();
    } finally {
      await Promise.all([redis.stop(), server.stop()]);
    }
  });

  test("a long search stops by itself, and goes on when asked", async () => {
    const { server, httpPort } = await startDashboard({ args: ["--enable-debug-command", "yes"] });
    try {
      await (await server.connect()).must("DEBUG", "POPULATE", 1_100_000);
      const own = await browser.open(httpPort, { at: "#/keys?pattern=*rare*" });
      // Drawing the progress after each of the 500 steps would cost more than the search.
      await own.page.evaluate("document.body.style.display = 'none'");
      const stopped = own.page.getByText("Stopped: about 1 M keys");
      await stopped.waitFor({ state: "attached", timeout: 90_000 });
      await own.page.evaluate("document.body.style.display = ''");
      await stopped.waitFor();
      await own.expectSound("keys-stopped");
      const held = Promise.withResolvers<void>();
      await own.page.route("**/run", (route) => held.promise.then(() => route.continue()));
      await own.press("Search further");
      await own.press("Stop");
      held.resolve();
      await own.press("Search further");
      await own.untilText("No key matches.");
      await own.close();
    } finally {
      await server.stop();
    }
  });

  test("with a shard down, it finds the keys of the others", async () => {
    const [lost, ...rest] = [2, 0, 1].map((index) => fleet.member(index));
    const kept = (
      await Promise.all(rest.map((member) => member.call("KEYS", "session:1?")))
    ).flat();
    await fleet.stopLoad();
    await Promise.all([lost.kill(), fleet.member(5).kill()]);
    await tab.go("#/keys?pattern=session:1?");
    await tab.untilText(`The keys of ${lost.port} are missing`);
    await untilNames(kept.length);
    expect((await names()).sort()).toEqual(kept.sort());
    await tab.page.getByRole("cell", { name: "String" }).first().waitFor();
    await tab.expectSound("keys-shard-down");
  });
});
