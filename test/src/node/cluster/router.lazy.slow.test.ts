/** Tests published messages in a shard whose replica is lazy. */

import { expect, test } from "bun:test";
import { encodeCommand } from "../../../support/clients/resp-client.ts";
import { startRelay } from "../../../support/faults/relay.ts";
import {
  type Member,
  numberOf,
  startMember,
  untilLazy,
} from "../../../support/replication/lazy.ts";
import { BUS_PORT_OFFSET } from "../../../support/run/ports.ts";
import { pace } from "../../../support/run/time.ts";
import { until } from "../../../support/servers/server.ts";

const options = { cluster: true, args: ["--appendonly", "yes"] };

async function addNode(stack: AsyncDisposableStack, primary: Member): Promise<Member> {
  const added = await startMember(stack, options);
  await primary.client.must("CLUSTER", "MEET", "127.0.0.1", added.server.port);
  const knows = async (one: Member, other: Member) =>
    String(await one.client.must("CLUSTER", "NODES")).includes(
      String(await other.client.must("CLUSTER", "MYID")),
    );
  await until(async () => (await knows(added, primary)) && (await knows(primary, added)));
  return added;
}

/** Returns when the replica is lazy. Its replication link passes through the relay. */
async function startShard(stack: AsyncDisposableStack) {
  const primary = await startMember(stack, options);
  const relay = stack.use(await startRelay(primary.server.port));
  const busPort = primary.server.port + BUS_PORT_OFFSET;
  await primary.client.must("CONFIG", "SET", "cluster-announce-bus-port", busPort);
  await primary.client.must("CONFIG", "SET", "cluster-announce-port", relay.port);
  await primary.client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  const replica = await addNode(stack, primary);
  await replica.client.must(
    "CLUSTER",
    "REPLICATE",
    String(await primary.client.must("CLUSTER", "MYID")),
  );
  await untilLazy(replica);
  // A shard's channels are refused until the node knows the owner of their slot.
  for (const { client } of [primary, replica])
    await until(async () =>
      String(await client.must("CLUSTER", "INFO")).includes("cluster_state:ok"),
    );
  return { primary, replica, relay };
}

test.concurrent.each(["", "S"])(
  "%sPUBLISH: a new subscriber gets each later message once and in order, even if replication stalls",
  async (prefix) => {
    await using stack = new AsyncDisposableStack();
    const { primary, replica, relay } = await startShard(stack);
    const publish = (text: string) => [`${prefix}PUBLISH`, "news", text];
    await primary.client.must(...publish("too early"));
    const counter = `cluster_stats_messages_publish${prefix && "shard"}_received`;
    await until(async () => (await numberOf(replica, counter, ["CLUSTER", "INFO"])) > 0);
    expect(relay.bytesToServer).toBeGreaterThan(0);
    relay.stall();
    // The primary reads these requests before it learns of the subscriber.
    primary.server.process.kill("SIGSTOP");
    const long = "x".repeat(40_000);
    const sent = primary.client.pipeline([
      publish("1"),
      publish(""),
      ["MULTI"],
      publish("3"),
      ["EXEC"],
      publish("4"),
    ]);
    await replica.client.must(`${prefix}SUBSCRIBE`, "news");
    primary.server.process.kill("SIGCONT");
    await sent;
    await primary.client.must(...publish(long));
    for (const text of ["1", "", "3", "4", long])
      expect(await replica.client.next()).toEqual([`${prefix.toLowerCase()}message`, "news", text]);
  },
);

test.concurrent("a node that is no replica gets messages, and a lazy replica takes over with all writes", async () => {
  await using stack = new AsyncDisposableStack();
  const { primary, replica } = await startShard(stack);
  const other = await addNode(stack, primary);
  await other.client.must("SUBSCRIBE", "news");
  await primary.client.must("PUBLISH", "news", "hello");
  expect(await other.client.next()).toEqual(["message", "news", "hello"]);

  await primary.client.must("SET", "key", "value");
  await replica.client.must("CLUSTER", "FAILOVER");
  await until(async () => (await replica.client.call("GET", "key")) === "value");
});

test.concurrent("a lazy replica sleeps through messages, and they count in no offset", async () => {
  await using stack = new AsyncDisposableStack();
  const { primary, replica } = await startShard(stack);
  await primary.client.must("CONFIG", "SET", "repl-ping-replica-period", 3600);
  await replica.client.must("DEBUG", "PAUSE-CRON", 1);
  await until(async () => {
    const before = await numberOf(replica, "eventloop_cycles");
    for (let left = 60; left > 0; left--)
      await Promise.all([primary.client.must("PUBLISH", "news", ""), pace(2)]);
    return (await numberOf(replica, "eventloop_cycles")) - before < 20;
  });
  await replica.client.must("DEBUG", "PAUSE-CRON", 0);
  // WAIT makes the replica eager. On a busy machine, slow writes could do that later, which would move the offset.
  await primary.client.pipeline([
    ["INCR", "n"],
    ["WAIT", 1, 0],
  ]);
  const offset = await numberOf(primary, "master_repl_offset");
  // The long message takes the replica more than one read.
  const lengths = [0, 1, 20_000, 9, 10, 100];
  await primary.client.pipeline(
    lengths.flatMap((length) => [
      ["INCR", "n"],
      ["PUBLISH", "news", "x".repeat(length)],
    ]),
  );
  const written = lengths.length * encodeCommand(["INCR", "n"]).length;
  expect(await numberOf(primary, "master_repl_offset")).toBe(offset + written);
  await replica.client.must("READONLY");
  await until(async () => (await replica.client.call("GET", "n")) === "7");
  for (const name of ["slave_repl_offset", "slave_read_repl_offset"])
    await until(async () => (await numberOf(replica, name)) === offset + written);
});

test.concurrent("a partial resynchronization replays no message", async () => {
  await using stack = new AsyncDisposableStack();
  const { primary, replica } = await startShard(stack);
  await primary.client.must("ACL", "SETUSER", "default", "-psync", "-sync");
  await primary.client.pipeline([
    ["PUBLISH", "news", "stale"],
    ["CLIENT", "KILL", "TYPE", "replica"],
  ]);
  await replica.server.untilLogged("Connection with master lost");
  const counter = "cluster_stats_messages_publish_received";
  await until(async () => (await numberOf(replica, counter, ["CLUSTER", "INFO"])) > 0);
  await replica.client.must("SUBSCRIBE", "news");
  await primary.client.must("PUBLISH", "news", "while disconnected");
  await primary.client.must("ACL", "SETUSER", "default", "+psync");
  await primary.client.pipeline([
    ["SET", "key", "value"],
    ["WAIT", 1, 0],
  ]);
  expect(await numberOf(primary, "sync_partial_ok")).toBe(1);
  await primary.client.pipeline([
    ["CLIENT", "KILL", "TYPE", "replica"],
    ["DEL", "key"],
    ["WAIT", 1, 0],
  ]);
  await primary.client.must("PUBLISH", "news", "last");
  for (const text of ["while disconnected", "last"])
    expect(await replica.client.next()).toEqual(["message", "news", text]);
});
