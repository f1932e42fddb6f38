/** The default values in all rows of the table. */
import { expect, test } from "bun:test";
import { addedDirectives } from "../../../../build/reference/directive-origins.ts";
import { checked } from "../../../../src/config/directive.ts";
import { directiveNames, directiveOf, findDirective } from "../../../../src/config/directives.ts";
import { newConfiguration } from "../fake-environment.ts";

/** Names and values of `CONFIG GET *`, without `dir`, from redis-server 7.0.15 without a configuration. */
const fixture = await Bun.file(new URL("redis-7.0.15-defaults.tsv", import.meta.url)).text();

test("CONFIG GET * has the names and default values of Redis 7.0.15", () => {
  const expected = fixture.trimEnd().split("\n").sort();
  const shown = newConfiguration()
    .matching(["*"])
    .filter(([name]) => name !== "dir" && !addedDirectives.has(name))
    .map(([name, value]) => `${name}\t${value}`)
    .sort();
  expect(shown).toEqual(expected);
});

test("every default is a valid value of its directive", () => {
  for (const name of directiveNames) {
    const { schema, initial } = directiveOf(name);
    expect([name, checked(schema(), initial).ok]).toEqual([name, true]);
  }
});

test("every default can be formatted and parsed back", () => {
  const configuration = newConfiguration();
  for (const name of directiveNames) {
    const entry = findDirective(name)!;
    const { flags, initial, format } = entry.directive;
    if (flags.immutable === true || flags.protected === true) continue;
    const result = configuration.set([name, format(initial)]);
    expect([name, result]).toEqual([
      name,
      { ok: true, value: directiveOf(name).flags.volatile ? [name] : [] },
    ]);
  }
});
