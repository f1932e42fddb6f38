/** Registers tests that share one site of `BadDays`. */
import { testSeed } from "../../support/run/seed.ts";
import { sharedSite } from "../../support/site/shared-site.ts";
import { SITE_TIMEOUT_MS, type TestSiteOptions } from "../../support/site/site.ts";
import { testWithWeather } from "../../support/site/weather.ts";
import { BadDays } from "./bad-days.ts";

type Body = (days: BadDays) => Promise<void>;

/** Returns a function like `test`, whose tests share one site. */
export function testsOfOneSite(options: TestSiteOptions = {}) {
  const onSite = sharedSite(() => BadDays.create(testSeed, options));
  return (name: string, body: Body) => testWithWeather(name, onSite(body), SITE_TIMEOUT_MS);
}

/** Like `test`, for a test with a site of its own. */
export function testSite(name: string, body: Body, options?: TestSiteOptions): void {
  testsOfOneSite(options)(name, body);
}
