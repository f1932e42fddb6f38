/**
 * Tests the replication offset of a primary that is paused for a manual failover. Its replica must be able to reach it
 * exactly.
 */
import { afterEach, expect, test } from "bun:test";
import { MessageFlag, NodeFlag } from "../../../src/cluster/bus/message.ts";
import { BusPeer } from "../../support/cluster/bus-peer.ts";
import { field, Peers } from "../../support/replication/pair.ts";
import { until } from "../../support/servers/server.ts";

const peers = new Peers();
let replica: BusPeer | undefined;
afterEach(async () => {
  replica?.close();
  await peers.stop();
});

test("neither PING nor WAIT changes the offset during a failover's pause", async () => {
  const args = ["--cluster-enabled", "yes", "--repl-ping-replica-period", "1"];
  const primary = await peers.start("atoll", args);
  const { client, server } = primary;
  const id = String(await client.must("CLUSTER", "MYID"));
  replica = await BusPeer.listen("a70110000000000000000000000000000000beef");
  const link = await replica.connect(server.port + 10_000);
  replica.say(link, { type: "meet", gossip: [], extensions: {} });
  await until(async () => String(await client.must("CLUSTER", "NODES")).includes("a7011"));
  replica.header.flags = NodeFlag.replica | NodeFlag.myself;
  replica.header.primaryId = id;
  replica.say(link, { type: "ping", gossip: [], extensions: {} });
  await until(async () => String(await client.must("CLUSTER", "NODES")).includes(`slave ${id}`));
  // A replica that receives the stream but acknowledges nothing.
  const stream = await server.connect();
  stream.send("REPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n");
  await until(async () => (await field(primary, "replication", "connected_slaves")) === "1");

  replica.say(link, { type: "mfStart" });
  const isPaused = ({ messageFlags }: { messageFlags: number }): boolean =>
    (messageFlags & MessageFlag.paused) !== 0;
  const told = (await replica.hear("ping", isPaused)).message.replicationOffset;
  await client.must("WAIT", 2, 100);
  const offsets = (): number[] =>
    replica?.heard
      .filter(({ message }) => isPaused(message))
      .map(({ message }) => message.replicationOffset) ?? [];
  // One message per 100 ms until the failover times out: longer than a PING period.
  await until(() => offsets().length >= 20 || server.log.includes("timed out"), 60_000);
  expect(new Set(offsets())).toEqual(new Set([told]));
  // After the pause, the replicas are asked for their offsets.
  await until(
    async () => Number(await field(primary, "replication", "master_repl_offset")) > told,
    60_000,
  );
  stream.close();
});
