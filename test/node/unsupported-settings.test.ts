/** Settings of features that Atoll does not have yet: some stop the start, others only cause a warning. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Configuration } from "../../src/config/configuration.ts";
import { directiveNames } from "../../src/config/directives.ts";
import { loadConfiguration } from "../../src/config/load.ts";
import {
  alwaysOn,
  missingFeatureWarnings,
  startProblems,
  watchIgnoredDirectives,
  withoutEffect,
} from "../../src/node/unsupported-settings.ts";
import { newConfiguration } from "../config/fake-environment.ts";

function loaded(text: string): Configuration {
  const configuration = newConfiguration();
  expect(loadConfiguration(configuration, { options: text })).toBeUndefined();
  return configuration;
}

test("loadmodule stops the start", () => {
  expect(startProblems(loaded("loadmodule /usr/lib/search.so"))).toHaveLength(1);
});

describe("directives without effect", () => {
  test("are listed in one log line if their values are not the defaults", () => {
    const text =
      "io-threads 4\ntcp-backlog 511\nsyslog-enabled yes\nlist-compress-depth 5\nport 7000";
    expect(missingFeatureWarnings(loaded(text))).toEqual([
      "Directives without effect in Atoll: io-threads, syslog-enabled, list-compress-depth.",
    ]);
    expect(missingFeatureWarnings(newConfiguration())).toEqual([]);
  });

  test("are listed again when CONFIG SET has changed one", () => {
    const configuration = newConfiguration();
    const lines: string[] = [];
    watchIgnoredDirectives(configuration, { warning: (line) => void lines.push(line) });
    expect(configuration.set(["list-compress-depth", "1"]).ok).toBe(true);
    expect(configuration.set(["timeout", "9"]).ok).toBe(true);
    expect(lines).toEqual(["Directives without effect in Atoll: list-compress-depth."]);
  });

  test("include those that are always on, if they ask for something else", () => {
    const configuration = loaded("lazyfree-lazy-user-del yes\nlazyfree-lazy-server-del no");
    expect(missingFeatureWarnings(configuration)).toEqual([]);
    const lines: string[] = [];
    watchIgnoredDirectives(configuration, { warning: (line) => void lines.push(line) });
    expect(configuration.set(["sanitize-dump-payload", "clients"]).ok).toBe(true);
    expect(lines).toEqual(["Directives without effect in Atoll: sanitize-dump-payload."]);
  });

  test("are all named in the list of differences", () => {
    const text = readFileSync(join(import.meta.dir, "../../docs/differences.md"), "utf8");
    const names = [...withoutEffect, ...alwaysOn];
    expect(names.filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
  });

  test("are exactly those that no code reads", () => {
    const root = dirname(dirname(import.meta.dir));
    const source = [...new Bun.Glob("src/**/*.ts").scanSync(root)]
      .filter((path) => !/src\/(config\/directives|commands)\/|unsupported-settings/.test(path))
      .map((path) => readFileSync(join(root, path), "utf8"))
      .join("");
    const unread = directiveNames.filter((name) => !source.includes(`"${name}"`));
    // DEBUG only shows its value.
    const shown = ["list-compress-depth"];
    const listed = [...withoutEffect, ...alwaysOn];
    expect(listed.filter((name) => !shown.includes(name)).sort()).toEqual(unread.sort());
  });
});
