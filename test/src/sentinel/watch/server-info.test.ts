import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { sentinelMembersMax } from "../../../../src/base/limits.ts";
import { parseServerInfo } from "../../../../src/sentinel/watch/server-info.ts";

/** Four sections of INFO, from a primary with one key and from its replica. */
const recorded = (name: string) =>
  parseServerInfo(
    readFileSync(`${import.meta.dir}/recorded/${name}.txt`, "latin1").replaceAll("\n", "\r\n"),
  )!;
const parse = (...lines: string[]) => parseServerInfo(`# Server\r\n${lines.join("\r\n")}\r\n`);

describe.each([
  ["redis-7.0", 21310, 50],
  ["redis-8.8", 21312, 50],
  ["valkey-9.1", 21314, 64],
  ["atoll", 21316, 50],
])("INFO of %s", (name, port, offset) => {
  const common = {
    runId: expect.stringMatching(/^[\da-f]{40}$/),
    replicationId: expect.stringMatching(/^[\da-f]{40}$/),
    formerReplicationId: "0".repeat(40),
    offset,
    isLoading: false,
    hasKeys: true,
    failoverState: "no-failover",
  };

  test("as a primary", () => {
    expect(recorded(`${name}-primary`)).toMatchObject({
      ...common,
      role: "master",
      hasStartedEmpty: true,
      replicas: [{ host: "127.0.0.1", port: port + 1 }],
      primary: undefined,
    });
  });

  test("as a replica", () => {
    expect(recorded(`${name}-replica`)).toMatchObject({
      ...common,
      role: "slave",
      replicas: [],
      primary: { host: "127.0.0.1", port },
      isLinkUp: true,
      linkDownMs: 0,
      priority: 100,
      isAnnounced: true,
    });
  });
});

test.each(["", "role:sentinel", "role:", "xrole:master"])("%j is no data server", (line) => {
  expect(parse(line)).toBeUndefined();
});

test("replicas may have IPv6 addresses and names, and need a port", () => {
  const listed = ["fd00::2,port=1", "db.example,port=2", "::1,port=0", "::1,port=65536", ",port=3"];
  expect(
    parse("role:master", ...listed.map((each, at) => `slave${at}:ip=${each}`))?.replicas,
  ).toEqual([
    { host: "fd00::2", port: 1 },
    { host: "db.example", port: 2 },
  ]);
});

test("no more replicas are read than a group can have", () => {
  const lines = Array.from({ length: 2000 }, (_, at) => `slave${at}:ip=::1,port=${at + 1}`);
  expect(parse("role:master", ...lines)?.replicas).toHaveLength(sentinelMembersMax);
});

test("a replica without a link", () => {
  const info = parse(
    "role:slave",
    "master_host:fd00::1",
    "master_port:6379",
    "master_link_status:down",
    "master_link_down_since_seconds:7",
    "slave_priority:0",
    "replica_announced:0",
    "slave0:ip=10.0.0.9,port=6379",
  );
  expect(info).toMatchObject({
    primary: { host: "fd00::1", port: 6379 },
    isLinkUp: false,
    linkDownMs: 7000,
    priority: 0,
    isAnnounced: false,
    replicas: [],
  });
});

test("what is no number counts as absent", () => {
  const info = parse("role:slave", "slave_priority:high", "slave_repl_offset:Infinity");
  expect(info).toMatchObject({ priority: 100, offset: 0, primary: undefined });
});

test.each([
  [["rdb_last_load_keys_loaded:9", "aof_enabled:0", "db0:keys=9"], false],
  [["rdb_last_load_keys_loaded:0", "aof_enabled:1", "db3:keys=9"], false],
  [["rdb_last_load_keys_loaded:0", "aof_enabled:0", "db0:keys=9"], true],
  [["rdb_last_load_keys_loaded:0", "aof_enabled:1"], true],
  [["db0:keys=9"], false],
])("%j has started empty: %p", (lines, expected) => {
  expect(parse("role:master", ...lines)?.hasStartedEmpty).toBe(expected);
});
