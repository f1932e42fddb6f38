import { expect, test } from "bun:test";
import { newConfiguration } from "./fake-environment.ts";

test("the types of values are derived from the directives", () => {
  const configuration = newConfiguration();
  const port: number = configuration.get("port");
  const policy: "noeviction" | string = configuration.get("maxmemory-policy");
  const enabled: boolean = configuration.get("cluster-enabled");
  const bind: readonly string[] = configuration.get("bind");
  const softBytes: number = configuration.get("client-output-buffer-limit").slave.softBytes;
  expect([port, policy, enabled, bind, softBytes]).toEqual([
    6379,
    "noeviction",
    false,
    ["*", "-::*"],
    67108864,
  ]);
  expect(configuration.get("replicaof")).toBeUndefined();
  expect(configuration.get("save")[2]).toEqual({ seconds: 60, changes: 10000 });
  expect(configuration.get("maxmemory-clients")).toEqual({ bytes: 0 });
});

test("hidden directives are shown for their exact name only", () => {
  const configuration = newConfiguration();
  expect(configuration.matching(["use-exit-on-pani*"])).toEqual([]);
  expect(configuration.matching(["use-exit-on-panic"])).toEqual([["use-exit-on-panic", "no"]]);
});

test("CONFIG GET returns each name once, aliases under their own name, in any case", () => {
  const configuration = newConfiguration();
  expect(configuration.matching(["PORT", "por?", "port", "nosuch"])).toEqual([["PORT", "6379"]]);
  expect(configuration.matching(["slaveof", "replica-prior*", "SLAVE-prior*"])).toEqual([
    ["slaveof", ""],
    ["replica-priority", "100"],
    ["slave-priority", "100"],
  ]);
});
