/**
 * Replies wait only for the writes to their own slots. Both replicas are stopped, so no write can be confirmed, and the
 * readers have sent READONLY, so they need no round trip.
 */
import { expect, test } from "bun:test";
import { durable, factsOf, untilWhole } from "../../../support/cluster/durable.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";

test("a read passes the unconfirmed writes to other slots, also through a tunnel", async () => {
  // The fourth node has no durable mode, and only carries clients.
  const ownArgs = [durable, durable, durable];
  const options = { shards: 1, replicas: 3, ownArgs, nodeTimeoutMs: scaled(20_000) };
  await using stack = new AsyncDisposableStack();
  const shard = stack.adopt(await PlainCluster.start(options), (started) => started.stop());
  const primary = await untilWhole(shard.cluster);
  await shard.untilStrategy(3, "tunnel");
  const open = async (index: number) => {
    const client = await shard.connect(index);
    await client.must("READONLY");
    return client;
  };
  const readers = [await open(0), await open(3)];
  const cases = [
    ["EVAL", "return redis.call('SET', 'busy', 'new')", 0],
    ["GET", "busy"],
    ["MGET", "quiet", "busy"],
    ["EVAL_RO", "return redis.call('GET', 'busy')", 1, "quiet"],
    ["DBSIZE"],
  ];
  const clients = await Promise.all(cases.map(() => open(3)));
  await readers[0].must("SET", "quiet", "old");

  const replies: Promise<unknown>[] = [];
  for (const index of [1, 2]) shard.member(index).pause();
  try {
    for (const [at, words] of cases.entries()) {
      replies.push(clients[at].must(...words).catch(String));
      await until(async () => (await factsOf(primary)).heldClients === replies.length);
    }
    for (const reader of readers) expect(await reader.must("GET", "quiet")).toBe("old");
    expect((await factsOf(primary)).heldClients).toBe(cases.length);
  } finally {
    for (const index of [1, 2]) shard.member(index).resume();
  }
  expect(await Promise.all(replies)).toEqual(["OK", "new", ["old", "new"], "new", 2]);
});
