/** How soon a single server shows 1 000 sites, alone and beside many other keys. */
import { TestBrowser } from "../../support/dashboard/browser.ts";
import { dashboardArgs } from "../../support/dashboard/dashboard.ts";
import { recordCommand } from "../../support/dashboard/site-records.ts";
import { freePort } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { fill } from "../load.ts";
import type { Programs } from "../pair.ts";
import { median, table } from "../report.ts";
import { BenchServer } from "../server.ts";
import { timeOnce } from "./first-sight.ts";

const SITE_COUNT = 1000;
const VIEW = { name: "sites", at: "#/sites", content: "main:not(:has(.notice)) .sites-row" };

export async function sitesTable(programs: Programs, keysMax: number, rounds: number) {
  const rows = [["other keys", "first visit ms", "later visit ms", "later scrape ms"]];
  const browser = await TestBrowser.start();
  try {
    for (const keys of [0, Math.round(keysMax / 10), keysMax]) {
      const times = await measure(browser, programs, keys, rounds);
      rows.push([keys, ...times].map((each) => each.toFixed(0)));
    }
  } finally {
    await browser.stop();
  }
  return table(rows);
}

async function measure(browser: TestBrowser, { atoll }: Programs, keys: number, rounds: number) {
  const httpPort = freePort();
  const directives = [...dashboardArgs(httpPort), "--http-sites-metrics", "yes"];
  const server = await BenchServer.start({
    name: "atoll",
    command: atoll,
    mode: "standalone",
    directives,
  });
  const scrape = async () => (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  try {
    if (keys > 0) await fill(server, keys);
    const client = await server.connect();
    for (let at = 0; at < SITE_COUNT; at++) await client.call(...recordCommand(`plant${at}:`));
    client.close();
    const firstMs = await timeOnce(browser, httpPort, VIEW);
    await until(async () => (await scrape()).includes(`{status="ok"} ${SITE_COUNT}`), 120_000);
    const visits: number[] = [];
    const scrapes: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const startedMs = performance.now();
      await scrape();
      scrapes.push(performance.now() - startedMs);
      visits.push(await timeOnce(browser, httpPort, VIEW));
    }
    return [firstMs, median(visits), median(scrapes)];
  } finally {
    await server.stop();
  }
}
