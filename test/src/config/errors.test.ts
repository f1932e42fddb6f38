/** The texts of errors in a configuration. */
import { describe, expect, test } from "bun:test";
import { atollVersion } from "../../../src/base/version.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { validInLaterVersions, withLaterValues } from "./directives/later-versions.ts";
import { newConfiguration, redisFailureText } from "./fake-environment.ts";

/** Configurations that redis-server 7.0.15 refused, and what it wrote to standard error after the first line. */
const refused: { config: string; fatal: string }[] = await Bun.file(
  new URL("redis-7.0.15-fatal.json", import.meta.url),
).json();

const headline = `\n*** FATAL CONFIG FILE ERROR (Atoll ${atollVersion}) ***\n`;

describe("fatal errors have Redis's exact text", () => {
  for (const { config, fatal } of refused) {
    if (validInLaterVersions.includes(config.split("\n")[0] ?? "")) continue;
    test(JSON.stringify(config), () => {
      const failed = loadConfiguration(newConfiguration({ "/etc/c": config }), { path: "/etc/c" });
      expect(failed).toBeDefined();
      const reason = withLaterValues(fatal);
      expect(redisFailureText(failed!)).toEqual({ sink: "stderr", text: headline + reason });
    });
  }
});
