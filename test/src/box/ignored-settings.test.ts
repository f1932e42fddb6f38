import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { settingsWarnings } from "../../../src/box/settings.ts";
import { checkSiteConfig } from "../../../src/box/share/check.ts";
import { boxOptions, folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

function warningsOf(text: string, isDurable = true): string[] {
  const directory = newFolder();
  writeFileSync(join(directory, "site.conf"), text);
  writeFileSync(join(directory, "users.acl"), "user default on nopass\n");
  return settingsWarnings(directory, boxOptions(), {
    site: { isDurable },
    shared: { text: "user shop on" },
  });
}

test.each([
  ["user default on nopass", "atoll up --socket-user NAME or --loopback-user NAME"],
  ['requirepass ""', "still need its password"],
  ["protected-mode no", "still need its password"],
  ["slave-priority 0", "replica-priority 0 has no effect"],
  ["cluster-migration-barrier 2", "in a site, the keeper decides where replicas run"],
  ["appendfsync everysec", "syncs every write"],
  ["no-appendfsync-on-rewrite yes", "syncs every write"],
  ["replica-read-only no", "take no writes"],
  ["aof-load-corrupt-tail-max-size 100", "never cuts off"],
  ["io-threads 4", "without effect in Atoll: io-threads"],
])("%s causes a warning in site.conf and in config apply", (line, warning) => {
  expect(warningsOf(line)).toEqual([expect.stringContaining(warning)]);
  expect(checkSiteConfig(line, true).warnings).toEqual([expect.stringContaining(warning)]);
});

test.each([
  ["aclfile ../users.acl", "nopass has no effect"],
  ["user atoll-node off", "derived from --secret-file"],
  ["user shop off", "the shared configuration overrides"],
  ["requirepass one\nuser default on >other", "requirepass has no effect"],
])("%j causes a warning in site.conf", (text, warning) => {
  expect(warningsOf(text)).toEqual([expect.stringContaining(warning)]);
});

test("lines that work cause no warning", () => {
  const text =
    "appendfsync no\nrequirepass word\nuser default on nopass >word\nuser guest on nopass";
  expect(warningsOf(text, false)).toEqual([]);
});
