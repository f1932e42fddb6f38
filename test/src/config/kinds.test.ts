/** The values that each kind of directive accepts. */
import { expect, test } from "bun:test";
import type { DirectiveName } from "../../../src/config/directives.ts";
import { validInLaterVersions, withLaterValues } from "./directives/later-versions.ts";
import { newConfiguration, prefix, reply } from "./fake-environment.ts";

/**
 * Results of CONFIG SET on redis-server 7.0.15. Each row has the name, the value as JSON, the reason or OK, and the
 * resulting value if OK.
 */
const tries = (await Bun.file(new URL("redis-7.0.15-set.tsv", import.meta.url)).text())
  .trimEnd()
  .split("\n")
  .map((row) => row.split("\t") as [DirectiveName, string, string, string]);

test("CONFIG SET accepts and refuses the same as Redis 7.0.15, with the same errors", () => {
  const configuration = newConfiguration();
  configuration.overwrite("enable-protected-configs", "yes");
  for (const [name, value, reply7, after] of tries) {
    if (validInLaterVersions.includes(`${name} ${JSON.parse(value)}`)) continue;
    const expected = withLaterValues(reply7);
    const before = configuration.text(name);
    const text = reply(configuration.set([name, JSON.parse(value)]));
    const reason = text.startsWith(prefix(name)) ? text.slice(prefix(name).length) : text;
    const wanted = expected === "OK" ? after : before;
    expect([name, value, reason, configuration.text(name)]).toEqual([
      name,
      value,
      expected,
      wanted,
    ]);
  }
});
