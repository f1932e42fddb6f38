import { expect, test } from "bun:test";
import { choosesAsynchronous } from "../../../../src/base/redis/asynchronous-settings.ts";

const chooses = (line: string) => choosesAsynchronous(...line.split(" "));

test.each([
  ["appendfsync EverySec", "appendfsync always"],
  ["appendfsync no", "no-appendfsync-on-rewrite no"],
  ["appendonly no", "appendonly yes"],
  ["maxmemory-policy allkeys-lfu", "maxmemory-policy volatile-lfu"],
  ["cluster-replica-validity-factor 0", "cluster-replica-validity-factor 10"],
])("%s declines durable writes, but %s does not", (...lines) => {
  expect(lines.map(chooses)).toEqual([true, false]);
});
