/** Locks that replicas confirm, on the plain port. With `appendfsync no`, only a client's WAITAOF can cause a sync. */
import { expect, test } from "bun:test";
import { RespClient } from "../../support/clients/resp-client.ts";
import { LockClient } from "../../support/plain/lock-client.ts";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";

const patientMs = Math.ceil(scaled(20_000));
const options = {
  args: ["--appendonly", "yes", "--appendfsync", "no"],
  nodeTimeoutMs: scaled(15_000),
  replicas: 2,
};

async function untilCounted(plain: PlainCluster, index: number, count: number): Promise<void> {
  const client = await plain.connect(index);
  const lines = `connected_slaves:${count}\r\nmaster_failover_state:`;
  await until(async () => String(await client.must("INFO", "replication")).includes(lines), 20_000);
}

test(
  "a lock outlasts a failover, works without one replica, and fails without both",
  async () => {
    await using stack = new AsyncDisposableStack();
    const plain = stack.adopt(await PlainCluster.start({ ...options, shards: 1 }), (it) =>
      it.stop(),
    );
    const lockerAt = async (index: number) => new LockClient(await plain.connect(index));
    await untilCounted(plain, 0, 2);
    const lockers = await Promise.all([0, 1, 2].map(lockerAt));
    await Promise.all(
      lockers.map(async (locker, index) => {
        for (let count = 0; count < 5; count++)
          expect(await locker.lock(`${index}:${count}`, patientMs)).toBe("granted with 2 of 2");
      }),
    );

    await plain.member(1).must("CLUSTER", "FAILOVER");
    await plain.untilStrategy(1, "direct");
    expect(await (await lockerAt(1)).lock("0:0", patientMs)).toBe("refused");
    await untilCounted(plain, 1, 2);

    await plain.member(0).kill();
    await untilCounted(plain, 1, 1);
    const locker = await lockerAt(1);
    expect(await locker.lock("one", patientMs)).toBe("granted with 1 of 1");

    // The primary cannot tell this from being cut off. The second attempt reads the count again.
    await plain.member(2).kill();
    await until(
      async () => (await plain.member(1).fields("replication")).get("connected_slaves") === "0",
    );
    for (const name of ["none", "still-none"])
      expect(await locker.lock(name, 10)).toBe("unconfirmed");
  },
  scaled(120_000),
);

test(
  "with several shards, every node has a lock confirmed by the replica of its shard, at the cost of one sync",
  async () => {
    await using stack = new AsyncDisposableStack();
    const plain = stack.adopt(await PlainCluster.start({ ...options, shards: 2 }), (it) =>
      it.stop(),
    );
    for (const index of [0, 1, 2, 3]) {
      await untilCounted(plain, index, 1);
      const client = await plain.connect(index);
      const locker = new LockClient(client);
      for (const tag of ["a", "b"])
        expect(await locker.lock(`{${tag}}${index}`, patientMs)).toBe("granted with 1 of 1");
      expect(await client.must("WAITAOF", 1, 1, patientMs)).toEqual([1, 1]);
    }

    // The key "b" belongs to the first shard.
    const { host, port } = plain.member(0);
    const owner = stack.adopt(await RespClient.connect({ host, port }), (it) => it.close());
    await owner.must("INCR", "b");

    // This client waits for ever for a second replica. Its sync covers the owner's last write, but not the next one.
    (await plain.connect(1)).send("INCR b\r\nWAITAOF 1 2 0\r\n");
    expect(await owner.must("WAITAOF", 1, 1, patientMs)).toEqual([1, 1]);
    await owner.must("INCR", "b");
    expect(await owner.must("WAITAOF", 1, 1, 500)).toEqual([0, 0]);
  },
  scaled(120_000),
);
