/** Short runs of `npm run bad-days -- --durable`. */
import { expect } from "bun:test";
import { soakDurableSite } from "../../soak/durable-days.ts";
import { testSeed } from "../../support/run/seed.ts";
import { SITE_TIMEOUT_MS } from "../../support/site/site.ts";
import { testWithWeather } from "../../support/site/weather.ts";

async function soak(hasMode: boolean, names: string[], count = names.length): Promise<string> {
  const lines: string[] = [];
  const print = (line: string) => void lines.push(line);
  await soakDurableSite({ seed: testSeed, count, names, hasMode, site: {}, print });
  return lines.join("\n");
}

testWithWeather(
  "a durable site loses nothing that was confirmed or read, and shows nothing stale",
  async () => {
    expect(await soak(true, ["cut-off", "forced-failover", "power-all", "empty-disk"])).toEndWith(
      "; 0 breaches",
    );
  },
  SITE_TIMEOUT_MS,
);

testWithWeather(
  "without the mode, the same checks find losses",
  async () => {
    expect(await soak(false, ["cut-off"], 20)).toMatch(/^BREACH .* are lost/m);
  },
  SITE_TIMEOUT_MS,
);
