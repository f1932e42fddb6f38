/** Directives and values that Redis 7.2 to 8.8 and Valkey up to 9.1 have added. */
import { expect, test } from "bun:test";
import { addedDirectives } from "../../../../build/reference/directive-origins.ts";
import { withPrimaryPassword } from "../../../../src/cli/up/options.ts";
import type { Configuration } from "../../../../src/config/configuration.ts";
import { loadConfiguration } from "../../../../src/config/load.ts";
import { rewriteConfiguration } from "../../../../src/config/rewrite.ts";
import {
  missingFeatureWarnings,
  startProblems,
} from "../../../../src/config/unsupported-settings.ts";
import { newConfiguration } from "../fake-environment.ts";

/** Their names, also the hidden ones, with the defaults that CONFIG GET shows in the first version that has each. */
const defaults = (await Bun.file(new URL("later-defaults.tsv", import.meta.url)).text())
  .split("\n")
  .filter((row) => row !== "")
  .map((row) => row.split("\t") as [string, string]);

function loaded(text: string): Configuration {
  const configuration = newConfiguration();
  expect(loadConfiguration(configuration, { options: text })).toBeUndefined();
  return configuration;
}

test("each has its default, and a file with all of them starts without a warning", () => {
  expect(newConfiguration().matching(defaults.map(([name]) => name))).toEqual(defaults);
  const configuration = loaded(defaults.map(([name, value]) => `${name} "${value}"`).join("\n"));
  expect([...startProblems(configuration), ...missingFeatureWarnings(configuration)]).toEqual([]);
});

test("CONFIG REWRITE adds none of them to a file that did not have it", () => {
  const lines = rewriteConfiguration("port 1\n", loaded("port 1")).split("\n");
  expect(lines.filter((line) => addedDirectives.has(line.split(" ")[0] ?? ""))).toEqual([]);
});

test.each([
  "activedefrag yes",
  "io-threads 256",
  "aof-load-corrupt-tail-max-size 4096",
  "set-max-listpack-value 1024",
  "loglevel nothing",
  'locale-collate ""',
  "maxmemory-policy allkeys-lrm",
  "repl-diskless-load flushdb",
  "repl-diskless-load flush-before-load",
  "shutdown-on-sigterm now safe failover",
  "cluster-slot-stats-enabled cpu net",
  "cluster-slot-stats-enabled yes",
  "tls-auth-clients-user CN",
  'notify-keyspace-events "AnocKESTIV"',
  'notify-keyspace-events "aK"',
  "slot-migration-max-failover-repl-bytes -1",
  "slot-migration-max-failover-repl-bytes 5mb",
  "rdma-bind 192.0.2.1 192.0.2.2",
])("CONFIG REWRITE keeps the line %s, which only some servers read", (line) => {
  expect(rewriteConfiguration(line, loaded(line)).split("\n")[0]).toBe(line);
});

test.each([
  ["primaryauth", "masterauth"],
  ["primaryuser", "masteruser"],
  ["server-cpulist", "server_cpulist"],
])("%s is %s, which every server reads", (alias, name) => {
  const line = `${alias} 1`;
  expect(rewriteConfiguration(line, loaded(line))).toStartWith(`${name} "1"\n`);
});

test.each([
  ["tls-auth-clients-user", "uri", "URI"],
  ["tls-auth-clients-user", "OU", undefined],
  ["cluster-slot-stats-enabled", "NET mem cpu", "yes"],
  ["cluster-slot-stats-enabled", "disk", undefined],
  ["cluster-slot-stats-enabled", "", undefined],
  ["notify-keyspace-events", "AKEocnmSTIV", "AKEmSTIV"],
  ["notify-keyspace-events", "KnoaScm", "anocKmS"],
  ["tls-expected-peer-name", " ", undefined],
  ["tls-expected-peer-name", "a\tb", undefined],
  ["availability-zone", "a\r\nrole:master", undefined],
  ["slot-migration-max-failover-repl-bytes", "-2", undefined],
])("CONFIG SET %s %j gives %p", (name, value, expected) => {
  const configuration = newConfiguration();
  const isSet = configuration.set([name, value]).ok;
  expect(isSet ? configuration.matching([name])[0]?.[1] : undefined).toBe(expected);
});

test("atoll up does not replace a given primaryauth", () => {
  const given = ["--requirepass", "a", "--primaryauth", "b"];
  expect(withPrimaryPassword(given)).toEqual(given);
});
