/** How long a browser without a cache needs until it shows a view. */

import { TestBrowser } from "../../support/dashboard/browser.ts";
import { FLOORS, type Note } from "../comparison.ts";
import { progress } from "../pair.ts";
import { median, table, verdict } from "../report.ts";
import type { BenchFleet, View } from "./fleet.ts";

const SHOWN_MS_MAX = 1000;

/** Runs in the page before its own code. The page's clock begins with the navigation. */
function stopwatch({ content, isPart = false }: View): string {
  return `new MutationObserver((_, observer) => {
    if (!document.querySelector(${JSON.stringify(content)})) return;
    if (!${isPart} && document.querySelector(".loading")) return;
    observer.disconnect();
    // A task after the next frame runs when that has been painted.
    requestAnimationFrame(() => scheduler.postTask(() => (window.shownMs = performance.now())));
  }).observe(document, { childList: true, subtree: true });`;
}

export async function timeOnce(
  browser: TestBrowser,
  httpPort: number,
  view: View,
): Promise<number> {
  const tab = await browser.open(httpPort, { at: view.at, initScript: stopwatch(view) });
  const { page } = tab;
  try {
    const shownMs = await page
      .waitForFunction(() => Reflect.get(globalThis, "shownMs"), null, { polling: 250 })
      .then(
        (handle) => handle.jsonValue(),
        () => undefined,
      );
    const faults = [...tab.faults, ...(await page.locator(".notice.bad").allInnerTexts())];
    if (shownMs === undefined) faults.push(await page.locator("body").innerText());
    if (faults.length > 0) throw new Error(`${view.name} is not shown: ${faults.join("\n")}`);
    return shownMs;
  } finally {
    await tab.close();
  }
}

/** Each visit goes to the next node. At its first visit a node loads the dashboard's code, and connects to the others. */
export async function firstSightTable(
  fleet: BenchFleet,
  views: readonly View[],
  rounds: number,
  note: Note,
): Promise<string> {
  const found = views.map((): number[] => []);
  const browser = await TestBrowser.start();
  try {
    for (let visit = 0; visit < rounds * views.length; visit++) {
      const at = visit % views.length;
      progress(`${fleet.servers.length} nodes: opening ${views[at].name}`);
      const httpPort = fleet.httpPorts[visit % fleet.httpPorts.length];
      const ms = await timeOnce(browser, httpPort, views[at]);
      found[at].push(ms);
      note(`${fleet.servers.length} nodes, ${views[at].name}: ms until shown`, ms, FLOORS.waitMs);
    }
  } finally {
    await browser.stop();
  }
  const rows = found.map((times, at) => [
    views[at].name,
    median(times).toFixed(0),
    Math.max(...times).toFixed(0),
    verdict(median(times) <= SHOWN_MS_MAX, `<= ${SHOWN_MS_MAX}`),
  ]);
  return table([["view", "median ms", "slowest ms", "bar"], ...rows]);
}
