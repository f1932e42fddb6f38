/** Settings of features that Atoll does not have yet: some stop the start, others only cause a warning. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Configuration } from "../../../src/config/configuration.ts";
import { directiveNames } from "../../../src/config/directives.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import {
  alwaysOn,
  missingFeatureWarnings,
  refuseUnsafeSettings,
  startProblems,
  watchIgnoredDirectives,
  withoutEffect,
} from "../../../src/config/unsupported-settings.ts";
import { newConfiguration } from "../config/fake-environment.ts";

function loaded(text: string): Configuration {
  const configuration = newConfiguration();
  expect(loadConfiguration(configuration, { options: text })).toBeUndefined();
  return configuration;
}

test("loadmodule stops the start", () => {
  expect(startProblems(loaded("loadmodule /usr/lib/search.so"))).toHaveLength(1);
});

test("loadmodule of a JSON module does not, because that is built in", () => {
  const problems = (path: string) => startProblems(loaded(`loadmodule ${path}`)).length;
  expect(["/lib/rejson.so a 1", "librejson.so", "./libjson.so"].map(problems)).toEqual([0, 0, 0]);
  expect(["geojson.so", "rejson.so/search.so"].map(problems)).toEqual([1, 1]);
});

test.each([
  ["cluster-enabled yes", ["cluster-bus-port-protected-mode", "yes"], "tls-cluster is disabled"],
  [
    "cluster-enabled yes\ntls-cluster yes\ncluster-bus-port-protected-mode yes",
    ["tls-cluster", "no"],
    "tls-cluster is disabled",
  ],
])("after %j, %j stops the start, and CONFIG SET refuses it", (before, words, reason) => {
  const configuration = loaded(before);
  expect(startProblems(configuration)).toEqual([]);
  expect(startProblems(loaded(`${before}\n${words.join(" ")}`))).toEqual([
    expect.stringContaining(reason),
  ]);
  refuseUnsafeSettings(configuration);
  expect(JSON.stringify(configuration.set(words))).toContain(reason);
  expect(startProblems(configuration)).toEqual([]);
});

test("the protection of the bus can be given up in one command, and a single server needs none", () => {
  expect(startProblems(loaded("cluster-bus-port-protected-mode yes"))).toEqual([]);
  const configuration = loaded(
    "cluster-enabled yes\ntls-cluster yes\ncluster-bus-port-protected-mode yes",
  );
  refuseUnsafeSettings(configuration);
  expect(configuration.set(["tls-cluster", "no", "cluster-bus-port-protected-mode", "no"]).ok).toBe(
    true,
  );
});

test.each([
  ["locale-collate", "de_DE.UTF-8", "by their bytes", "C.UTF-8"],
  ["repl-diskless-load", "flush-before-load", "works as swapdb", "swapdb"],
  ["notify-keyspace-events", "KEAoS", "classes o, S.", "KEAan"],
  ["cluster-slot-stats-enabled", "cpu mem", "(mem)", "yes"],
])("%s %s causes a warning", (name, value, warning, harmless) => {
  const expected = [expect.stringContaining(warning)];
  expect(missingFeatureWarnings(loaded(`${name} ${value}`))).toEqual(expected);
  const configuration = newConfiguration();
  const lines: string[] = [];
  watchIgnoredDirectives(configuration, { warning: (line) => void lines.push(line) });
  for (const each of [value, harmless]) expect(configuration.set([name, each]).ok).toBe(true);
  expect(lines).toEqual(expected);
});

describe("directives without effect", () => {
  test("are listed in one log line if their values are not the defaults", () => {
    const text =
      "io-threads 4\ntcp-backlog 511\nactivedefrag yes\nlist-compress-depth 5\nport 7000";
    expect(missingFeatureWarnings(loaded(text))).toEqual([
      "Directives without effect in Atoll: io-threads, activedefrag, list-compress-depth.",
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

  test("are exactly those that no code reads", () => {
    const root = join(import.meta.dir, "../../..");
    const source = [...new Bun.Glob("src/**/*.ts").scanSync(root)]
      .filter((path) => !/src\/(config\/directives|commands)\/|unsupported-settings/.test(path))
      .map((path) => readFileSync(join(root, path), "utf8"))
      .join("");
    const unread = directiveNames.filter((name) => !source.includes(`"${name}"`));
    // DEBUG only shows its value.
    const shown = ["list-compress-depth"];
    const listed = [...withoutEffect, ...alwaysOn];
    const onlyChecked = ["cluster-bus-port-protected-mode", "locale-collate"] as const;
    expect([...listed.filter((name) => !shown.includes(name)), ...onlyChecked].sort()).toEqual(
      unread.sort(),
    );
  });
});
