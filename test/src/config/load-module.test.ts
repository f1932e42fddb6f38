/** `loadmodule` for the modules that are built in. */
import { expect, test } from "bun:test";
import { builtInModules } from "../../../src/base/redis/built-in-modules.ts";
import { findDirective } from "../../../src/config/directives.ts";
import { loadFailureText } from "../../../src/config/errors.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { builtInModuleNotices, startProblems } from "../../../src/config/unsupported-settings.ts";
import { newConfiguration } from "./fake-environment.ts";

function load(options: string) {
  const configuration = newConfiguration();
  const failure = loadConfiguration(configuration, { options });
  return { configuration, failure: failure && loadFailureText(failure).text };
}

test.each([
  ["/opt/redis-stack/lib/redisbloom.so", "Bloom filters"],
  ["rebloom.so", "Bloom filters"],
  ["/usr/lib/valkey/libvalkey_bloom.so", "Bloom filters"],
  ["./modules/redistimeseries/redistimeseries.so", "time series"],
  ["./modules/redisjson/rejson.so", "JSON documents"],
])("%s is accepted with a notice", (path, values) => {
  const { configuration } = load(`loadmodule ${path}`);
  expect(startProblems(configuration)).toEqual([]);
  expect(builtInModuleNotices(configuration)).toEqual([expect.stringContaining(values)]);
});

test("search stays refused", () => {
  const { configuration } = load("loadmodule ./modules/redisearch/redisearch.so MAXDOCTABLESIZE 9");
  expect(startProblems(configuration)).toEqual([expect.stringContaining("redisearch.so")]);
  expect(builtInModuleNotices(configuration)).toEqual([]);
});

test("arguments set their directives, and leave the line that CONFIG REWRITE writes", () => {
  const { configuration } = load(
    "loadmodule redisbloom.so error_rate 0.001 CF_MAX_EXPANSIONS 8 INITIAL_SIZE 400",
  );
  expect(configuration.get("bf-error-rate")).toBe("0.001");
  expect(configuration.get("bf-initial-size")).toBe(400);
  expect(configuration.fileOnly.modules).toEqual([["redisbloom.so", "CF_MAX_EXPANSIONS", "8"]]);
});

test("a module's directives are arguments under their own names, too", () => {
  const { configuration, failure } = load(
    `loadmodule redisbloom.so bf-initial-size 200 BF-EXPANSION-FACTOR 4 cf-bucket-size 4
    loadmodule redistimeseries.so ts-duplicate-policy last ts-num-threads 2 MAX_SAMPLE_PER_CHUNK 360`,
  );
  expect([failure, startProblems(configuration)]).toEqual([undefined, []]);
  const names = ["bf-initial-size", "bf-expansion-factor", "ts-duplicate-policy"];
  expect(names.map((name) => configuration.get(name))).toEqual([200, 4, "last"]);
});

test("each argument in the table has its directive, so retention and rules apply", () => {
  const names = builtInModules.flatMap((module) => Object.values(module.arguments ?? {}));
  expect(names.filter((name) => name !== null && findDirective(name) === undefined)).toEqual([]);
  const { configuration } = load(
    "loadmodule redistimeseries.so RETENTION_POLICY 20 COMPACTION_POLICY max:1m:1h DUPLICATE_POLICY LAST",
  );
  expect(
    ["retention", "compaction", "duplicate"].map((name) => configuration.get(`ts-${name}-policy`)),
  ).toEqual([20, "max:1m:1h", "last"]);
});

test.each([
  ["redistimeseries.so RETENTION_POLICY 1d", "integer"],
  ["redistimeseries.so RETENTION 5", "argument 'RETENTION'"],
  ["redistimeseries.so RETENTION_POLICY=20", "a space in place of the ="],
  ["redisbloom.so ERROR_RATE 2", "above 0 and below 1"],
  ["redisbloom.so ERROR_RATE", "wrong number of arguments"],
  ["redisbloom.so bf-size 1", "argument 'bf-size'"],
  ["redisbloom.so ts-retention-policy 1", "argument 'ts-retention-policy'"],
  ["redisbloom.so ERROR 0.1", "argument 'ERROR'"],
])("loadmodule %s stops the start", (line, reason) => {
  expect(load(`loadmodule ${line}`).failure).toContain(reason);
});

test.each([
  ['loadmodule "/x/redistimeseries.so RETENTION_POLICY 20"', 20],
  ["ts-retention-policy 5\nloadmodule redistimeseries.so RETENTION_POLICY 20", 5],
  ["loadmodule redistimeseries.so RETENTION_POLICY 20\nts-retention-policy 5", 5],
  [
    "cf-initial-size 1024\nloadmodule redistimeseries.so CHUNK_TYPE COMPRESSED COMPACTION_POLICY last:5M:10ms",
    0,
  ],
])("%j starts, with a retention of %d", (lines, retention) => {
  const { configuration, failure } = load(lines);
  expect([failure, startProblems(configuration), configuration.get("ts-retention-policy")]).toEqual(
    [undefined, [], retention],
  );
});

test("a directive wins over an argument also after an included file", () => {
  const { configuration } = load("ts-retention-policy 0");
  configuration.endInclude();
  loadConfiguration(configuration, { options: "loadmodule redistimeseries.so RETENTION_POLICY 9" });
  expect(configuration.get("ts-retention-policy")).toBe(0);
});
