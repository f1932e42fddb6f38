/** The calls of unchanged client libraries for each built-in module, on a single server, a cluster and its plain port. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Redis } from "@upstash/redis";
import { createClient, createCluster } from "redis";
import { HttpNode } from "../../src/http/support.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { unless } from "../../support/run/needs.ts";
import { freePorts } from "../../support/run/ports.ts";
import { outputOf } from "../../support/run/programs.ts";
import { pythonWithRedis } from "../../support/workloads/writers.ts";
import { restArguments, token } from "../rest/sdk-scenarios.ts";
import { expectBloomCalls } from "./bloom.ts";
import { expectJsonCalls, nodeRedisCalls, upstashCalls } from "./json.ts";
import { expectSeriesCalls, expectTelegrafAndGrafana } from "./series.ts";

const python = pythonWithRedis();
const testWithPython = unless(python === undefined ? "no redis-py here" : undefined, test);
let single: HttpNode;
let plain: PlainCluster;
let clusterHttpPort: number;

beforeAll(async () => {
  single = await HttpNode.start(...restArguments);
  clusterHttpPort = freePorts(1);
  const ownArgs = [["--http-port", `${clusterHttpPort}`, ...restArguments]];
  plain = await PlainCluster.start({ shards: 2, ownArgs, nodeTimeoutMs: scaled(60_000) });
  await plain.untilStrategy(0, "spread");
});
afterAll(() => Promise.all([HttpNode.stopAll(), plain?.stop()]));

/** For each module: its name, which that of its script for redis-py has, too, and the calls of the package `redis`. */
const modules: readonly (readonly [string, (client) => Promise<void>])[] = [
  ["json", (client) => expectJsonCalls(client.json, nodeRedisCalls)],
  ["bloom", expectBloomCalls],
  ["series", expectSeriesCalls],
];

describe.each([
  ["single", () => single.port],
  ["cluster", () => plain.member(0).port],
  ["plain port", () => plain.plainPort(0)],
])("%s", (kind, port) => {
  describe.each(modules)("%s", (name, expectCalls) => {
    test.each([2, 3])("the package redis, RESP%d", async (RESP) => {
      const url = `redis://127.0.0.1:${port()}`;
      const client =
        kind === "cluster"
          ? createCluster({ rootNodes: [{ url }], RESP })
          : createClient({ url, RESP });
      await client.connect();
      try {
        await expectCalls(client);
      } finally {
        client.destroy();
      }
    });

    testWithPython("redis-py", async () => {
      const script = join(import.meta.dir, `redis_py_${name}.py`);
      expect(await outputOf([python, script, `${port()}`, kind])).toBe("untried: []");
    });
  });
});

test.each([
  ["single", () => single.httpPort],
  ["cluster", () => clusterHttpPort],
])("@upstash/redis, %s", async (_, port) => {
  const options = { token, retry: false, enableTelemetry: false, enableAutoPipelining: false };
  await expectJsonCalls(
    new Redis({ url: `http://127.0.0.1:${port()}`, ...options }).json,
    upstashCalls,
  );
});

describe("on the plain port, with a and b in different shards", () => {
  test.each([2, 3])("JSON.MGET reads all shards, RESP%d", async (protocol) => {
    const client = await plain.connect(0);
    await client.must("HELLO", protocol);
    const lines = [
      "JSON.SET a $ [1]",
      "JSON.SET b $ [2.0]",
      "SET text 1",
      "JSON.MGET a none b text a $[0]",
      "JSON.MGET b a [0]",
      "JSON.MGET a .",
      "JSON.MGET a b $[",
      "DEL a b",
    ];
    const replies = await client.pipeline(lines.map((line) => line.split(" ")));
    expect(replies.slice(3)).toEqual([
      ["[1]", null, "[2.0]", null, "[1]"],
      ["2.0", "1"],
      ["[1]"],
      expect.any(Error),
      2,
    ]);
  });

  test("JSON.MSET is refused, and changes nothing", async () => {
    const client = await plain.connect(0);
    for (const [first, second] of ["ab", "ba"])
      expect(String(await client.call("JSON.MSET", first, "$", 1, second, "$", 2))).toContain(
        "CROSSSLOT",
      );
    expect(await client.call("EXISTS", "a", "b")).toBe(0);
  });
});

test.each([
  ["single", () => single.port],
  ["plain port", () => plain.plainPort(0)],
])("Telegraf and Grafana, %s", async (_, port) => {
  const client = await RespClient.connect({ port: port() });
  await expectTelegrafAndGrafana(client).finally(() => client.close());
});
