/**
 * Tests that a snapshot is taken in many turns of the event loop, for a file or for a replica, even if one
 * value is very large. Clients that write to this value wait until it is saved; others do not wait. The RDB
 * file must contain the data from the snapshot's start.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { encodeCommand, type RespClient } from "../../support/clients/resp-client.ts";
import { field, type Peer, Peers } from "../../support/replication/pair.ts";
import { isSoak, orSoak } from "../../support/run/effort.ts";
import { pace } from "../../support/run/time.ts";
import { settle } from "../../support/servers/barriers.ts";
import { describeWithTools } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { expectSlices } from "../../support/servers/turns.ts";

const members = orSoak(500_000, 2_000_000);
const keys = orSoak(20_000, 200_000);
const perCommand = 500;
const timeoutMs = 240_000;
/** The function of the engine that writes the next part of a snapshot. */
const saving = "snapshotNext";

async function fillSet(client: RespClient): Promise<void> {
  for (let from = 0; from < members; from += perCommand * 10) {
    await client.pipeline(
      Array.from({ length: 10 }, (_, line) => {
        const first = from + line * perCommand;
        const words = Array.from({ length: perCommand }, (_, at) => `member:${first + at}`);
        return ["SADD", "big", ...words];
      }),
    );
  }
}

async function fill(client: RespClient): Promise<void> {
  await client.must("DEBUG", "POPULATE", keys);
  await fillSet(client);
  const fields = Array.from({ length: 20_000 }, (_, at) => ["HSET", "hash", `f${at}`, "value"]);
  await client.pipeline(fields);
}

/** Starts clients that read and write small keys and the big one, until `stop`. */
function startLoad(peer: Peer): { stop(): Promise<void> } {
  let going = true;
  const run = async (body: (client: RespClient, at: number) => Promise<void>): Promise<void> => {
    const client = await peer.server.connect();
    for (let at = 0; going; at++) {
      await body(client, at);
      if (!isSoak) await pace(5);
    }
    client.close();
  };
  const work = Promise.all([
    run(async (client, at) => {
      await client.must("SET", `key:${(at * 7919) % keys}`, `changed ${at}`);
      await client.must("GET", `key:${at % keys}`);
      expect(await client.must("SISMEMBER", "big", `member:${at}`)).toBe(1);
    }),
    run(async (client, at) => {
      await client.must("SADD", "big", `more:${at}`);
    }),
    run(async (client, at) => {
      await client.pipeline([
        ["MULTI"],
        ["INCR", "counter"],
        ["HSET", "hash", "field", at],
        ["EXEC"],
      ]);
    }),
  ]);
  return {
    stop: async () => {
      going = false;
      await work;
    },
  };
}

describeWithTools(["redis-server"], "a large set is saved in slices", () => {
  const peers = new Peers();
  let primary: Peer;

  beforeAll(async () => {
    primary = await peers.start("atoll", ["--save", ""]);
    await fill(primary.client);
  }, timeoutMs);
  afterAll(() => peers.stop());

  /** Waits until the replica has everything from the primary, then checks that their data are equal. */
  async function expectSame(replica: Peer): Promise<void> {
    const offset = await field(primary, "replication", "master_repl_offset");
    await until(
      async () =>
        Number(await field(replica, "replication", "slave_repl_offset")) >= Number(offset),
      60_000,
    );
    expect(await replica.client.must("DEBUG", "DIGEST")).toBe(
      await primary.client.must("DEBUG", "DIGEST"),
    );
  }

  function bgsaveDone(peer: Peer): Promise<void> {
    return until(
      async () => (await field(peer, "persistence", "rdb_bgsave_in_progress")) === "0",
      120_000,
    );
  }

  test(
    "even if it is the only key, and a client waits to change it",
    async () => {
      const peer = await peers.start("atoll", ["--save", ""]);
      await fillSet(peer.client);
      await expectSlices(peer.client, saving, async () => {
        await peer.client.must("BGSAVE");
        await bgsaveDone(peer);
      });
      await expectSlices(peer.client, saving, () =>
        peer.client.pipeline([["BGSAVE"], ["SADD", "big", "more"]]),
      );
    },
    timeoutMs,
  );

  test(
    "BGSAVE",
    async () => {
      let before: unknown;
      await expectSlices(primary.client, saving, async () => {
        before = await primary.client.must("SCARD", "big");
        await primary.client.must("BGSAVE");
        const load = startLoad(primary);
        await bgsaveDone(primary);
        await load.stop();
        expect(await field(primary, "persistence", "rdb_last_bgsave_status")).toBe("ok");
        // A command that had to wait was executed afterwards.
        await until(async () => Number(await primary.client.must("SCARD", "big")) > Number(before));
      });
      // The digest before the snapshot must equal that of the loaded file. The writes after BGSAVE change values that
      // must be saved first.
      const digest = await primary.client.must("DEBUG", "DIGEST");
      await primary.client.pipeline([
        ["BGSAVE"],
        ...Array.from({ length: 2000 }, (_, at) => ["SET", `key:${at}`, "later"]),
        ["SADD", "big", "later"],
        ["HDEL", "hash", "f1"],
      ]);
      await bgsaveDone(primary);
      const redis = await peers.start("redis", ["--save", "", "--dbfilename", "image.rdb"]);
      copyFileSync(
        join(primary.server.directory, "dump.rdb"),
        join(redis.server.directory, "image.rdb"),
      );
      await redis.client.must("DEBUG", "RELOAD", "NOSAVE", "NOFLUSH");
      expect(await redis.client.must("DEBUG", "DIGEST")).toBe(digest);
    },
    timeoutMs,
  );

  test(
    "commands of a disconnected client are executed",
    async () => {
      await primary.client.must("BGSAVE");
      for (let at = 0; at < 20; at++) {
        const client = await primary.server.connect();
        client.send(encodeCommand(["SADD", "big", `last will ${at}`]));
        await settle(primary.client);
        client.close();
      }
      await bgsaveDone(primary);
      for (let at = 0; at < 20; at++) {
        const isMember = async (): Promise<boolean> =>
          (await primary.client.must("SISMEMBER", "big", `last will ${at}`)) === 1;
        await until(isMember);
      }
    },
    timeoutMs,
  );

  test(
    "a full synchronization",
    async () => {
      const replica = await peers.start("redis", ["--save", ""]);
      await expectSlices(primary.client, saving, async () => {
        await replica.client.must("REPLICAOF", "127.0.0.1", primary.server.port);
        const load = startLoad(primary);
        await until(
          async () => (await field(replica, "replication", "master_link_status")) === "up",
          120_000,
        );
        await load.stop();
      });
      await expectSame(replica);
    },
    timeoutMs,
  );

  test(
    "BGSAVE of a replica, while the primary's stream waits",
    async () => {
      const replica = await peers.start("atoll", ["--save", ""]);
      await replica.client.must("REPLICAOF", "127.0.0.1", primary.server.port);
      await until(
        async () => (await field(replica, "replication", "master_link_status")) === "up",
        120_000,
      );
      await expectSlices(replica.client, saving, async () => {
        const load = startLoad(primary);
        await replica.client.must("BGSAVE");
        await bgsaveDone(replica);
        await load.stop();
      });
      await expectSame(replica);
    },
    timeoutMs,
  );
});
