/** Rules for the tables of all subcommands. `reference.test.ts` checks that their page is current. */
import { expect, test } from "bun:test";
import { commandTables } from "../../../build/reference/options.ts";
import { spellingsOf } from "../../../src/base/tools/option-rows.ts";
import { toolNames } from "../../../src/base/tools/tool-names.ts";
import { loginOptions } from "../../../src/cli/shared/login-options.ts";
import { parseArguments } from "../../../src/cli/shared/option-table.ts";

const tables = new Map(commandTables.map((table) => [table.name, table]));

test("every subcommand has a table, except for help and the two that imitate the clients of Redis", () => {
  const without = [...toolNames, "sentinel check"].filter((name) => !tables.has(name));
  expect(without.sort()).toEqual(["benchmark", "cli", "help"]);
});

test.each([...tables])("%s has valid defaults, and no spelling twice", (_, table) => {
  expect(parseArguments(table, []).kind).toBe("arguments");
  const spellings = Object.entries(table.options).flatMap(([name, row]) => spellingsOf(name, row));
  expect(spellings).toEqual([...new Set(spellings)]);
});

test.each([
  "ping",
  "status",
  "sentinel check",
  "recover",
  "verify",
  "backup",
  "restore",
  "uplink",
  "cluster",
  "consistency-test",
])("%s has the shared options for login and TLS", (name) => {
  expect(tables.get(name).options).toMatchObject(loginOptions);
});

test.each([
  ["up", "node-timeout", 20],
  ["sentinel check", "timeout", 20],
  ["backup", "timeout", 20_000],
  ["backup", "if-older", 20_000],
  ["restore", "timeout", 20_000],
  ["uplink", "timeout", 20_000],
  ["uplink", "interval", 20_000],
])("%s --%s takes a unit, and a bare 20 means %d ms, as in release 0.3.0", (name, option, ms) => {
  const read = (text: string) =>
    parseArguments(tables.get(name), [`--${option}`, text]).values[option];
  expect(["20", "1500ms", "2m"].map(read)).toEqual([ms, 1500, 120_000]);
});
