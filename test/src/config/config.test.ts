/** A value of each kind on its way from a file or CONFIG SET, through CONFIG REWRITE, into the next start. */
import { expect, test } from "bun:test";
import type { Configuration } from "../../../src/config/configuration.ts";
import { loadFailureText } from "../../../src/config/errors.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { newConfiguration } from "./fake-environment.ts";

function loaded(text: string): Configuration {
  const configuration = newConfiguration({ "/etc/c": text });
  expect(loadConfiguration(configuration, { path: "/etc/c" })).toBeUndefined();
  return configuration;
}

test.each([
  ["timeout", "5", "5"],
  ["maxmemory", "2mb", "2097152"],
  ["maxmemory-clients", "10%", "10%"],
  ["appendonly", "YES", "yes"],
  ["maxmemory-policy", "ALLKEYS-LRU", "allkeys-lru"],
  ["unixsocketperm", "0770", "770"],
  ["requirepass", '"a \\"b\\x21"', 'a "b!'],
  ["save", "10 1 20 2", "10 1 20 2"],
  ["bind", "127.0.0.1 -::1", "127.0.0.1 -::1"],
  ["notify-keyspace-events", "EKg$lshzxetd", "AKE"],
  ["cluster-slot-stats-enabled", "MEM cpu", "cpu mem"],
  ["proc-title-template", '"{title} {port}"', "{title} {port}"],
] as const)("%s %s is shown as %s, also after a rewrite", (name, written, shown) => {
  const configuration = loaded(`${name} ${written}\n`);
  expect(configuration.text(name)).toBe(shown);
  expect(configuration.set(["hz", "20"]).ok).toBe(true);
  const next = loaded(rewriteConfiguration("", configuration, { users: [] }));
  expect([next.text(name), next.get("hz")]).toEqual([shown, 20]);
});

test.each([
  ["maxmemroy 1", "Did you mean 'maxmemory'?"],
  ["port 1 # mine", "comment after the value"],
  ["notify-keyspace-events Q", "Invalid event class character"],
  ["proc-title-template {name}", "template format is invalid"],
])("%s stops the start with: %s", (line, reason) => {
  const failure = loadConfiguration(newConfiguration({ "/etc/c": line }), { path: "/etc/c" });
  expect(JSON.stringify(loadFailureText(failure!))).toContain(reason);
});
