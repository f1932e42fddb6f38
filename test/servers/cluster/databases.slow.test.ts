/**
 * `cluster-databases`: cluster nodes with more than one database, as Valkey 9.0 has them. The expected replies are those
 * of Valkey 9.1.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import type { Argument } from "../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { atollCommand, until } from "../../support/servers/server.ts";

const DATABASES = 4;
const SLOT = hashSlot("b");

describe("cluster-databases", () => {
  let cluster: TestCluster;
  const member = (index: number): ClusterMember => cluster.member(index);

  beforeAll(async () => {
    // Member 2 replicates member 0, which has the slot of "b".
    const args = ["--cluster-databases", String(DATABASES), "--appendonly", "yes"];
    cluster = await TestCluster.start({ kinds: ["atoll", "atoll", "atoll"], args });
    await cluster.form(2);
  });

  afterAll(() => cluster.stop());

  /** Sends commands over one connection, and returns the replies as text. */
  async function say(at: ClusterMember, ...lines: string[]): Promise<string[]> {
    const client = await at.running.connect();
    const replies: string[] = [];
    for (const line of lines) {
      const words: Argument[] = line.split(" ");
      replies.push(String(await client.call(...words)).replace("ReplyError: ", ""));
    }
    client.close();
    return replies;
  }

  /** Returns the number of keys in the slot of "b", for each database. */
  async function countAll(at: ClusterMember): Promise<number[]> {
    const selects = Array.from({ length: DATABASES }, (_, index) => `SELECT ${index}`);
    const lines = selects.flatMap((select) => [select, `CLUSTER COUNTKEYSINSLOT ${SLOT}`]);
    const replies = await say(at, ...lines);
    return replies.filter((_, index) => index % 2 === 1).map(Number);
  }

  test("SELECT, MOVE and COPY work, SWAPDB does not", async () => {
    expect(await say(member(0), "SELECT 3", "SELECT 4", "SELECT -1", "SWAPDB 0 1")).toEqual([
      "OK",
      "ERR DB index is out of range",
      "ERR DB index is out of range",
      "ERR SWAPDB is not allowed in cluster mode",
    ]);
    expect(
      await say(
        member(0),
        ...["SELECT 2", "SET b 2", "MOVE b 3", "MOVE b 3", "COPY b b DB 1", "SELECT 3"],
        ...["COPY b b DB 1", "COPY b b DB 9", "MOVE b 9", "DBSIZE", "KEYS *", "SELECT 1", "GET b"],
      ),
    ).toEqual([
      ...["OK", "OK", "1", "0", "0", "OK", "1", "ERR DB index is out of range"],
      ...["ERR DB index is out of range", "1", "b", "OK", "2"],
    ]);
    expect(await countAll(member(0))).toEqual([0, 1, 0, 1]);
    const questions = [
      `CLUSTER GETKEYSINSLOT ${SLOT} 9`,
      `CLUSTER SLOT-STATS SLOTSRANGE ${SLOT} ${SLOT}`,
    ];
    // Slot statistics count all databases.
    expect(await say(member(0), "SELECT 3", ...questions)).toEqual([
      "OK",
      "b",
      `${SLOT},key-count,2`,
    ]);
    expect(await say(member(0), "SELECT 3", "FLUSHDB", "DBSIZE", "SELECT 1", "DBSIZE")).toEqual([
      ...["OK", "OK", "0", "OK", "1"],
    ]);
    expect(await say(member(0), "CLUSTER FLUSHSLOTS")).toEqual([
      "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.",
    ]);
    await say(member(0), "FLUSHALL");
  });

  test("a transaction in a migrating slot looks for its keys in the selected database", async () => {
    const source = member(0);
    const target = member(1);
    await say(source, "SELECT 2", "SET b 1");
    await target.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id);
    await source.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id);
    const ask = `ASK ${SLOT} ${target.address}`;
    expect(await say(source, "GET b", "SELECT 2", "GET b", "SELECT 0")).toEqual([
      ask,
      "OK",
      "1",
      "OK",
    ]);
    expect(await say(source, "MULTI", "SELECT 2", "INCR b", "EXEC", "GET b")).toEqual([
      ...["OK", "QUEUED", "QUEUED", "OK,2", "2"],
    ]);
    expect((await say(source, "SELECT 2", "MULTI", "SELECT 1", "INCR b")).at(-1)).toBe(ask);
    for (const each of [source, target]) await each.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
    await say(source, "FLUSHALL");
  });

  test("slots move with the keys of all databases: at once, and key by key", async () => {
    const first = member(0);
    const second = member(1);
    const replica = member(2);
    const lines = Array.from({ length: DATABASES }, (_, database) => [
      `SELECT ${database}`,
      ...Array.from({ length: 50 + database }, (_, number) => `SET {b}${number} ${database}`),
    ]);
    await say(first, ...lines.flat());
    const all = [50, 51, 52, 53];
    const none = [0, 0, 0, 0];
    await until(async () => String(await countAll(replica)) === String(all));

    // Writes continue in all databases while the slot moves.
    await first.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", second.id);
    let last = 0;
    for (let isMoved = false; !isMoved; last++) {
      const [, reply] = await say(first, `SELECT ${last % DATABASES}`, `SET {b}0 ${last}`);
      isMoved = reply !== "OK";
    }
    expect(await countAll(second)).toEqual(all);
    const written = [0, 1, 2, 3].map((back) => last - 2 - back).filter((value) => value >= 0);
    for (const value of written) {
      const replies = await say(second, `SELECT ${value % DATABASES}`, "GET {b}0");
      expect(replies).toEqual(["OK", String(value)]);
    }
    await until(async () => String(await countAll(first)) === String(none));

    // With MIGRATE, as `redis-cli --cluster reshard` does.
    const reshard = ["cluster", "reshard", first.address, "--cluster-yes", "--cluster-slots", "1"];
    const way = ["--cluster-from", second.id, "--cluster-to", first.id];
    await cluster.untilOk();
    const tool = Bun.spawn([...atollCommand(), ...reshard, ...way], { stdout: "pipe" });
    expect(await new Response(tool.stdout).text()).toContain(`Moving slot ${SLOT}`);
    expect(await countAll(first)).toEqual(all);
    await until(async () => String(await countAll(replica)) === String(all));
  });

  test("all databases are in the files, and a node that restarts has them", async () => {
    // The start may take longer than the node timeout.
    await member(2).must("CONFIG", "SET", "cluster-replica-no-failover", "yes");
    // During a sync, a write is only in memory.
    await say(member(0), "SELECT 3", "SET b kept", "WAITAOF 1 0 0");
    await member(0).kill();
    await member(0).start();
    await cluster.untilOk();
    expect((await say(member(0), "SELECT 3", "GET b")).at(-1)).toBe("kept");
  });
});
