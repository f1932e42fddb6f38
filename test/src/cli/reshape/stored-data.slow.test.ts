import { beforeEach, expect, test } from "bun:test";
import { inspectPrimaries } from "../../../../src/cli/reshape/stored-data.ts";
import { RespClient } from "../../../../src/remote/resp-client.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shards = [new Shared(), new Shared()];
const [first, second] = shards;

beforeEach(async () => {
  for (const { client } of shards)
    await client.pipeline([["FLUSHALL"], ["FUNCTION", "FLUSH"], ["SELECT", 5]]);
});

async function inspect(before: number, after: number, more = {}) {
  const primaries = await Promise.all(
    shards
      .slice(0, before)
      .map(({ server }) => RespClient.connect({ host: "127.0.0.1", port: server.port })),
  );
  const change = { present: { shards: before }, target: { shards: after }, ...more };
  const findings = await inspectPrimaries(primaries, change);
  for (const primary of primaries) primary.close();
  return findings;
}

const rule = (source, destination) => [
  ["TS.CREATE", source],
  ["TS.CREATE", destination],
  ["TS.CREATERULE", source, destination, "AGGREGATION", "avg", 10],
];
const rules = (count, destinationOf) =>
  Array.from({ length: count }, (_, at) => rule(`s${at}`, destinationOf(`s${at}`))).flat();

test("rules across slots are found among many keys, also with binary names", async () => {
  const binary = Buffer.from([0xff, 0xfe]);
  await second.client.pipeline(rules(1200, (source) => `{${source}}:hourly`));
  await second.client.pipeline([...rule("temp", "hourly"), ...rule(binary, "other")]);
  const [obstacle] = (await inspect(2, 3)).obstacles;
  expect(obstacle.split("\n    ").slice(1)).toEqual([
    '"\\xff\\xfe" -> "other" in database 5',
    '"temp" -> "hourly" in database 5',
  ]);
  for (const after of [1, 2]) expect((await inspect(2, after)).obstacles).toEqual([]);
  await second.client.must("RENAME", "hourly", "{temp}:hourly");
  await second.client.must("TS.DELETERULE", binary, "other");
  expect((await inspect(2, 3)).obstacles).toEqual([]);
});

test("the search ends after twenty rules", async () => {
  await first.client.pipeline(rules(50, (source) => `${source}:hourly`));
  expect((await inspect(1, 3)).obstacles[0].match(/ -> /g)).toHaveLength(20);
});

test("shards with conflicting libraries are not merged", async () => {
  const load = ({ client }, library, result) => {
    const code = `#!lua name=${library}\nredis.register_function('f', function() return ${result} end)`;
    return client.must("FUNCTION", "LOAD", "REPLACE", code);
  };
  const obstacles = async () => (await inspect(2, 1)).obstacles.join();
  await load(first, "shop", 1);
  await load(second, "other", 1);
  expect(await obstacles()).toStartWith("The function f differs");
  await second.client.must("FUNCTION", "DELETE", "other");
  expect(await obstacles()).toBe("");
  await load(second, "shop", 2);
  expect(await obstacles()).toStartWith("The library shop differs");
  await load(second, "shop", 1);
  expect(await obstacles()).toBe("");
});

test("the keys of a job queue cause a warning", async () => {
  await first.client.must("SADD", "rq:queues", "rq:queue:default");
  expect(await inspect(1, 3)).toEqual({
    obstacles: [],
    warnings: ["RQ seems to use this site: database 5 has the key rq:queues."],
  });
});

test("a slot that is too large prevents a change, but not the way back", async () => {
  const sizes = { usedBytes: 4e6, capacityAfterBytes: 16e6 };
  await first.client.pipeline([..."abcd"].map((key) => ["SETRANGE", key, 900_000, "x"]));
  expect((await inspect(1, 3, sizes)).obstacles).toEqual([]);
  await first.client.pipeline([..."bcd"].map((key) => ["RENAME", key, `{a}${key}`]));
  const found = [expect.stringContaining("Slot 15495 holds about")];
  expect((await inspect(1, 3, sizes)).obstacles).toEqual(found);
  expect((await inspect(1, 1, sizes)).obstacles).toEqual([]);
  expect(await inspect(2, 1, sizes)).toEqual({ obstacles: [], warnings: [] });
  const tight = { usedBytes: 4e6, capacityAfterBytes: 8e6, isUnderWay: true };
  for (const after of [1, 2, 3]) expect((await inspect(2, after, tight)).obstacles).toEqual(found);
  expect(await inspect(2, 1, { ...tight, isWayBack: true })).toEqual({
    obstacles: [],
    warnings: found,
  });
  const roomy = { usedBytes: 4e6, capacityBeforeBytes: 8e6, capacityAfterBytes: 64e6 };
  expect(await inspect(1, 2, roomy)).toEqual({
    obstacles: [],
    warnings: [expect.stringContaining("you can take it back only if")],
  });
});
