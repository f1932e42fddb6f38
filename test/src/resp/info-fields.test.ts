import { expect, test } from "bun:test";
import {
  infoDatabases,
  infoKeyCount,
  infoNumber,
  infoParts,
  infoReplicas,
  infoSections,
  infoText,
  infoVersion,
} from "../../../src/resp/info-fields.ts";

const lines = (...texts: string[]) => texts.map((text) => `${text}\r\n`).join("");
const info = lines("used_memory_rss:9", "used_memory:5", "role:master", "lag:-1", "cpu:0.5", "no:");

test("a field is found by its whole name", () => {
  const names = ["used_memory_rss", "used_memory", "lag", "cpu"];
  expect(names.map((name) => infoNumber(info, name))).toEqual([9, 5, -1, 0.5]);
  expect([infoText(info, "role"), infoText(info, "used")]).toEqual(["master", undefined]);
});

test.each(["memory", "role", "no"])("%s has no number", (name) => {
  expect(infoNumber(info, name)).toBeUndefined();
});

test("versions can be compared", () => {
  const server = lines("redis_version:7.2.4", "valkey_version:10.11.0");
  const versions = (["redis", "valkey", "atoll"] as const).map((it) => infoVersion(server, it));
  expect(versions).toEqual([702, 1011, undefined]);
  expect(infoVersion("atoll_version:unknown", "atoll")).toBe(0);
});

test("a value has parts", () => {
  expect([...infoParts("ip=::1,odd,name=a=b")]).toEqual([
    ["ip", "::1"],
    ["name", "a=b"],
  ]);
  expect(infoParts(undefined).size).toBe(0);
});

test("sections keep their order, also empty ones", () => {
  const sections = infoSections(
    lines("# Server", "file:/a:# b", "", "# Modules", "", "# Keyspace"),
  );
  expect(sections.map(([title, fields]) => [title, [...fields]])).toEqual([
    ["Server", [["file", "/a:# b"]]],
    ["Modules", []],
    ["Keyspace", []],
  ]);
});

test("keys are counted in all databases", () => {
  const keyspace = lines("db0:keys=3,expires=1,avg_ttl=70,subexpiry=0", "db21:keys=4,expires=0");
  expect(infoDatabases(`${info}# Keyspace\r\n${keyspace}`)).toEqual([
    { database: 0, keys: 3, expires: 1, averageTtlMs: 70 },
    { database: 21, keys: 4, expires: 0, averageTtlMs: 0 },
  ]);
  expect([keyspace, info].map(infoKeyCount)).toEqual([7, 0]);
});

test("replicas are listed", () => {
  const listed = lines("slave_priority:1", "slave0:ip=::1,port=7,lag=0", "slave1:ip=a,port=0");
  expect(infoReplicas(listed)).toEqual([
    { host: "::1", port: 7 },
    { host: "a", port: 0 },
  ]);
});
