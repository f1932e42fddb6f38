/**
 * Stops a primary while clients write. Its replica must take over, the clients must recover by themselves, and the old
 * primary must return as a replica. How long that takes is measured by `npm run bench -- --tests failover`.
 */

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { effort, firstOf, orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { standIn } from "../../support/run/needs.ts";
import { until } from "../../support/servers/server.ts";
import { statusOf } from "../../support/site/site-box.ts";
import {
  type Confirmed,
  ioredisWriter,
  nodeRedisWriter,
  plainWriter,
  pythonWithRedis,
  redisPyWriter,
  type Writer,
} from "../../support/workloads/writers.ts";

/** Counted from when the replica accepts writes. Client libraries have their own delays before they try again. */
const CLIENTS_RECOVER_WITHIN_MS = 10_000;
const WRITES_AFTER_RECOVERY = 30;
/** Replication is asynchronous: the last writes that a primary has confirmed before it dies may be lost. */
const LOST_PER_WRITER_MAX = orSoak(20, 50);

const python = pythonWithRedis();
if (python === undefined) standIn("redis-py among the clients", "no redis-py here");

/** The numbers of `epoll_wait`, `epoll_pwait` and `epoll_pwait2`. */
const WAITING_CALLS = process.arch === "x64" ? [232, 281, 441] : [22, 441];

/**
 * Stops a node while it waits for its sockets. A signal in the middle of a turn could come just before the system call
 * that sends a reply, and no program could then hold that reply back.
 */
async function pauseBetweenTurns(member: ClusterMember): Promise<void> {
  await until(async () => {
    member.pause();
    await until(() => statusOf(member.pid)[0] === "T");
    const call = Number.parseInt(readFileSync(`/proc/${member.pid}/syscall`, "latin1"), 10);
    if (WAITING_CALLS.includes(call)) return true;
    member.resume();
    return false;
  });
}

describe("a primary is lost under load", () => {
  let cluster: TestCluster;
  const writers: Writer[] = [];

  beforeAll(async () => {
    cluster = await TestCluster.start({
      // The quick run loses only the first primary, so the others need no replica.
      kinds: Array(effort(4, 6)).fill("atoll"),
      // A PING that the primary adds to its stream as it wakes up, before it learns that it was replaced, would make
      // its history differ from the new primary's. This happens in Redis too.
      args: ["--enable-debug-command", "yes", "--repl-ping-replica-period", "3600"],
    });
    await cluster.form(3);
    const ports = cluster.members.map(({ port }) => port);
    writers.push(ioredisWriter(ports), await nodeRedisWriter(ports), plainWriter(ports));
    if (python !== undefined) writers.push(await redisPyWriter(python, ports));
  });

  afterEach(() => {
    for (const member of cluster.runningMembers) member.resume();
  });

  afterAll(async () => {
    await Promise.all(writers.map((writer) => writer.stop()));
    await cluster.stop();
  });

  /** Returns the current primary of a shard, its replica, and the shard's slots. */
  async function shard(index: number) {
    const nodes = await cluster.member(0).clusterNodes();
    const primaries = nodes.filter(({ isPrimary, slots }) => isPrimary && slots.length > 0);
    const line = primaries.sort((a, b) => a.slots[0]!.first - b.slots[0]!.first)[index]!;
    const replicaLine = nodes.find(({ primaryId }) => primaryId === line.id);
    const memberOf = (id?: string): ClusterMember =>
      cluster.members.find((each) => each.id === id)!;
    const owns = (key: string): boolean => {
      const slot = hashSlot(key);
      return line.slots.some(({ first, last }) => slot >= first && slot <= last);
    };
    return { primary: memberOf(line.id), replica: memberOf(replicaLine?.id), owns };
  }

  type Shard = Awaited<ReturnType<typeof shard>>;

  async function untilWritable({ replica, owns }: Shard): Promise<void> {
    let probe = 0;
    while (!owns(`probe:${probe}`)) probe++;
    await until(
      async () => (await replica.call("SET", `probe:${probe}`, "1").catch(() => "")) === "OK",
      20_000,
      () => `the replica to take writes; its log:\n${replica.log}`,
    );
  }

  /** Waits until every client writes again, also to the slots of the lost primary. */
  async function untilClientsRecovered({ owns }: Shard): Promise<void> {
    const writableAt = Date.now();
    for (const writer of writers) {
      const later = (): Confirmed[] => writer.confirmed.filter(({ atMs }) => atMs > writableAt);
      await until(
        () => later().length >= WRITES_AFTER_RECOVERY && later().some(({ key }) => owns(key)),
        CLIENTS_RECOVER_WITHIN_MS,
        () => `${writer.name} to go on: ${JSON.stringify([...writer.errors])}`,
      );
    }
  }

  async function untilMarkedFailed(lost: ClusterMember): Promise<void> {
    for (const member of cluster.runningMembers) {
      if (member === lost) continue;
      await until(
        () => new RegExp(`^${lost.id} \\S+ master,fail `, "m").test(member.nodesConf),
        scaled(5000),
        () => `master,fail in nodes.conf of ${member.port}:\n${member.nodesConf}`,
      );
    }
  }

  async function untilReplicaOf(member: ClusterMember, primary: ClusterMember): Promise<void> {
    await until(
      async () => {
        const fields = await member.fields("replication").catch(() => new Map());
        const follows = fields.get("master_port") === String(primary.port);
        return follows && fields.get("master_link_status") === "up";
      },
      20_000,
      () => `${member.port} to follow ${primary.port}; its log:\n${member.log}`,
    );
  }

  const lostBefore = new Set<Confirmed>();

  /** Returns the confirmed writes that the cluster has lost, without those of earlier failovers. */
  async function lostWrites(): Promise<Confirmed[]> {
    await cluster.untilOk();
    const all = writers.flatMap(({ confirmed }) =>
      confirmed.filter((each) => !lostBefore.has(each)),
    );
    const found = new Map<string, unknown>();
    for (const index of [0, 1, 2]) {
      const { primary, owns } = await shard(index);
      const own = all.filter(({ key }) => owns(key));
      const client = await primary.running.connect();
      const values = await client.pipeline(own.map(({ key }) => ["GET", key]));
      own.forEach(({ key }, at) => {
        found.set(key, values[at]);
      });
      client.close();
    }
    const lost = all.filter(({ key, value }) => found.get(key) !== value);
    for (const each of lost) lostBefore.add(each);
    return lost;
  }

  async function syncs(member: ClusterMember) {
    const fields = await member.fields("stats");
    const number = (name: string): number => Number(fields.get(name));
    return { full: number("sync_full"), partial: number("sync_partial_ok") };
  }

  interface Loss {
    readonly name: string;
    readonly shard: number;
    readonly lose: (primary: ClusterMember) => Promise<void>;
    readonly bringBack: (primary: ClusterMember) => Promise<void>;
    /** No confirmed write may be lost. */
    readonly orderly?: boolean;
    /**
     * The process is stopped and later continued. Its connections stay open, so some clients notice nothing until it
     * continues. Its data is still valid and must not be sent again.
     */
    readonly hangs?: boolean;
  }

  const restart = (primary: ClusterMember): Promise<void> => primary.start();

  const losses: readonly Loss[] = [
    { name: "kill -9", shard: 0, lose: (primary) => primary.kill(), bringBack: restart },
    {
      name: "SHUTDOWN",
      shard: 1,
      lose: async (primary) => {
        await primary.callWithoutReply("SHUTDOWN", "SAVE");
        await primary.untilEnded();
      },
      bringBack: restart,
      orderly: true,
    },
    {
      name: "DEBUG SEGFAULT",
      shard: 2,
      lose: async (primary) => {
        await primary.callWithoutReply("DEBUG", "SEGFAULT");
        await primary.untilEnded();
      },
      bringBack: restart,
    },
    {
      name: "SIGSTOP",
      shard: 0,
      lose: pauseBetweenTurns,
      bringBack: async (primary) => primary.resume(),
      hangs: true,
    },
    {
      name: "DEBUG SLEEP",
      shard: 1,
      lose: async (primary) => {
        const client = await primary.running.connect();
        client.call("DEBUG", "SLEEP", scaled(10)).catch(() => null);
      },
      bringBack: async () => {},
      hangs: true,
    },
  ];

  for (const loss of firstOf(1, losses)) {
    test(`${loss.name}: the replica takes over, clients recover, the old primary follows`, async () => {
      const victim = await shard(loss.shard);
      const { primary, replica } = victim;
      await until(() => writers.every(({ confirmed }) => confirmed.length > 120), 20_000);
      await loss.lose(primary);
      await untilWritable(victim);
      const earlier = new Set(writers.flatMap(({ confirmed }) => confirmed));
      const marked = untilMarkedFailed(primary);
      if (!loss.hangs) await untilClientsRecovered(victim);
      await marked;
      const before = await syncs(replica);

      await loss.bringBack(primary);
      await untilReplicaOf(primary, replica);
      if (loss.hangs) await untilClientsRecovered(victim);
      const after = await syncs(replica);
      const lost = await lostWrites();
      // A primary that wakes up after it was replaced must not confirm anything.
      expect(lost.filter((each) => !earlier.has(each))).toEqual([]);
      for (const { name, confirmed } of writers) {
        const own = lost.filter((each) => confirmed.includes(each));
        expect(own.length, `lost writes of ${name}`).toBeLessThan(LOST_PER_WRITER_MAX);
      }
      if (loss.orderly) expect(lost).toEqual([]);
      // A signal may come between a write and its sending, even before it is confirmed. Then only the old primary has
      // it, and a full synchronization is necessary, as in Redis.
      const wasAhead =
        loss.name === "SIGSTOP" && replica.log.includes("Requested offset for second ID");
      if (loss.hangs && lost.length === 0 && !wasAhead)
        expect([before.full, before.partial + 1]).toEqual([after.full, after.partial]);
      for (const member of cluster.runningMembers) {
        expect((await member.viewOf(primary))?.flags.join().replace("myself,", "")).toBe("slave");
      }
    });
  }
});
