/** `test/build/executable.test.ts` checks that the notices in the executable are complete. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { outputOf } from "../../support/run/programs.ts";
import { atollCommand } from "../../support/servers/server.ts";

test("the text has Atoll's own license", async () => {
  const license = readFileSync(new URL("../../../LICENSE", import.meta.url), "utf8");
  expect(await outputOf([...atollCommand(), "licenses"])).toContain(license.trim());
});
