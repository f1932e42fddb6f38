/** A headless Chromium for the tests of the dashboard. Without one they are skipped. */

import { expect } from "bun:test";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Browser, chromium, type Page, type Request } from "playwright-core";
import { otherKernel } from "../faults/other-kernel.ts";
import { isTestRun } from "../run/effort.ts";
import { describeWith } from "../run/needs.ts";

/** The headless shell draws pages with the same engine, but spends no time on a window around them. */
const program = (isTestRun && Bun.which("chromium-headless-shell")) || Bun.which("chromium");

export function describeWithBrowser(name: string, body: () => void): void {
  describeWith({ programs: ["chromium", "cc"] }, name, body);
}

/** The list replaces that of Playwright. */
const unwanted = [
  // Chromium would render its own toolbars for each tab, which costs nearly as much as the tab.
  "InitialWebUI,PreloadTopChromeWebUI,SpareRendererForSitePerProcess",
  "WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup",
  // These reach for the network.
  "AimEnabled,HttpsUpgrades,HttpsFirstBalancedModeAutoEnable,LensOverlay,MediaRouter",
  "NetworkTimeServiceQuerying,OptimizationHints,PreconnectToSearch,Translate",
  // These disturb automation.
  "AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose,PaintHolding",
];

/** Loads axe-core, and turns off the rules whose findings are never serious. */
const axeSetUp = `${readFileSync(Bun.resolveSync("axe-core/axe.min.js", import.meta.dir), "utf8")};
  axe.configure({ rules: axe._audit.rules
    .filter(({ impact }) => impact === "minor" || impact === "moderate")
    .map(({ id }) => ({ id, enabled: false })) })`;

export const phone = { width: 375, height: 740 };

export interface TabOptions {
  /** The view's address, such as `#/keys`. */
  readonly at?: string;
  readonly login?: readonly [user: string, password: string];
  /** `name=value` of a session. A local visitor needs no login, so the page would not ask for one. */
  readonly cookie?: string;
  readonly viewport?: { width: number; height: number };
  readonly colorScheme?: "light" | "dark";
  /** Runs in the page before its own code. */
  readonly initScript?: string;
  readonly onRequest?: (request: Request) => void;
}

export class TestBrowser {
  private constructor(private readonly browser: Browser) {}

  static async start(): Promise<TestBrowser> {
    const args = ["--disable-gpu", "--no-proxy-server", `--disable-features=${unwanted.join()}`];
    // Chromium drops its waiting requests when an address changes, and other tests make networks.
    const env = { ...process.env, ...otherKernel("steady-network") };
    return new TestBrowser(await chromium.launch({ executablePath: program!, args, env }));
  }

  /** Opens the dashboard of an HTTP port on 127.0.0.1, with no cookies of other tabs. */
  async open(httpPort: number, options: TabOptions = {}): Promise<Tab> {
    const { at = "", login, viewport = { width: 1280, height: 800 }, colorScheme } = options;
    const page = await this.browser.newPage({ viewport, colorScheme: colorScheme ?? "light" });
    page.setDefaultTimeout(30_000);
    const tab = new Tab(page, `http://127.0.0.1:${httpPort}/`);
    if (options.initScript !== undefined) await page.addInitScript(options.initScript);
    if (options.onRequest !== undefined) page.on("request", options.onRequest);
    if (options.cookie !== undefined) {
      const [name = "", value = ""] = options.cookie.split("=");
      await page.context().addCookies([{ name, value, url: tab.url }]);
    }
    await page.goto(tab.url + at);
    if (login !== undefined) await tab.logIn(...login);
    return tab;
  }

  stop(): Promise<void> {
    return this.browser.close();
  }
}

export class Tab {
  /** Exceptions, breaches of the content security policy, alerts, and requests to other hosts. */
  readonly faults: string[] = [];

  constructor(
    readonly page: Page,
    readonly url: string,
  ) {
    page.on("pageerror", (error) => this.faults.push(String(error)));
    page.on("console", (message) => {
      if (/Content Security|Trusted/.test(message.text())) this.faults.push(message.text());
    });
    page.on("dialog", (dialog) => {
      this.faults.push(`a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on("request", (request) => {
      if (/^http/.test(request.url()) && !request.url().startsWith(url))
        this.faults.push(request.url());
    });
  }

  async logIn(user: string, password: string): Promise<void> {
    await this.page.getByLabel("User").fill(user);
    await this.page.getByLabel("Password").fill(password);
    await this.press("Log in");
  }

  async go(at: string): Promise<void> {
    await this.page.goto(this.url + at);
  }

  /** Presses the button of this name; that of the question, if one is open. */
  async press(name: string | RegExp): Promise<void> {
    // The question may open or close while the click waits.
    const reachable = this.page.locator("dialog[open] *, body:not(:has(dialog)) *");
    await this.page.getByRole("button", { name, exact: true }).and(reachable).click();
  }

  async untilText(text: string | RegExp): Promise<void> {
    try {
      await this.page.getByText(text).filter({ visible: true }).first().waitFor();
    } catch {
      throw new Error(`no ${text} in:\n${await this.page.locator("body").innerText()}`);
    }
  }

  /**
   * Checks what must hold in every state: no faults, nothing wider than the screen, and nothing serious for axe-core.
   * With `ATOLL_SCREENSHOTS=folder` it saves a picture of this name.
   */
  async expectSound(name: string): Promise<void> {
    const { page } = this;
    const folder = process.env["ATOLL_SCREENSHOTS"];
    if (folder) {
      mkdirSync(folder, { recursive: true });
      await page.screenshot({
        path: join(folder, `${name}.png`),
        fullPage: true,
        caret: "initial",
      });
    }
    if (await page.evaluate("typeof axe === 'undefined'")) await page.evaluate(axeSetUp);
    const findings =
      await page.evaluate(`axe.run({ resultTypes: ["violations"], preload: false, selectors: false })
      .then(({ violations }) => violations
        .filter(({ impact }) => impact === "serious" || impact === "critical")
        .flatMap(({ id, nodes }) => nodes.map((node) => id + ": " + node.html + node.failureSummary)))`);
    const overflow = await page.evaluate("document.documentElement.scrollWidth - innerWidth");
    expect({ name, faults: this.faults, findings, overflows: Number(overflow) > 0 }).toEqual({
      name,
      faults: [],
      findings: [],
      overflows: false,
    });
  }

  close(): Promise<void> {
    return this.page.context().close();
  }
}
