/**
 * Settings and states of cluster nodes. Where redis-server has them, clients of its nodes and of Atoll's must see the same.
 */
import { afterEach, expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { ClusterMember, type NodeKind, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePort } from "../../../support/run/ports.ts";
import { untilPongs } from "../../../support/servers/barriers.ts";
import { describeWithTools } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

const TIMEOUT_MS = 60_000;
let cluster: TestCluster;

afterEach(() => cluster.stop());

/** Replaces IDs of nodes, and the ports in their addresses, by names. */
function plain(reply: unknown): string {
  let text = reply instanceof Error ? reply.message : JSON.stringify(reply);
  for (const [index, { id, port }] of cluster.members.entries()) {
    // A slot may have the number of a port.
    text = text.replaceAll(id, `id${index}`).replaceAll(`:${port}`, `:port${index}`);
  }
  return text;
}

describeWithTools(["redis-server"], "redis-server and Atoll show clients the same", () => {
  test(
    "endpoints, for each cluster-preferred-endpoint-type",
    async () => {
      cluster = await TestCluster.start({ kinds: ["redis", "atoll"] });
      await cluster.form(2);
      const first = cluster.member(0);
      const second = cluster.member(1);
      await first.must("CONFIG", "SET", "cluster-announce-hostname", "host0.example");
      // The second node has no hostname.
      const knows = async () => (await second.must("CLUSTER", "NODES")) as string;
      await until(async () => (await knows()).includes(",host0.example "));
      for (const [type, host0, host1] of [
        ["ip", "127.0.0.1", "127.0.0.1"],
        ["hostname", "host0.example", "?"],
        ["unknown-endpoint", "", ""],
      ] as const) {
        for (const each of cluster.members) {
          await each.must("CONFIG", "SET", "cluster-preferred-endpoint-type", type);
        }
        const get = async (at: ClusterMember, key: string) => plain(await at.call("GET", key));
        const moved = `MOVED ${hashSlot("b")} ${host0}:port0`;
        await until(
          async () => (await get(second, "b")) === moved,
          5000,
          () => moved,
        );
        expect(await get(first, "a")).toBe(`MOVED ${hashSlot("a")} ${host1}:port1`);
        for (const command of ["SLOTS", "SHARDS"]) {
          const [one, other] = await Promise.all(
            cluster.members.map(async (at) => {
              const shards = (await at.must("CLUSTER", command)) as unknown[];
              return shards.map(plain).sort();
            }),
          );
          const withoutOffsets = (texts?: string[]) =>
            texts?.map((text) => text.replace(/"replication-offset",\d+/g, ""));
          expect(withoutOffsets(other)).toEqual(withoutOffsets(one) as string[]);
        }
      }
    },
    TIMEOUT_MS,
  );

  test(
    "the health of nodes in CLUSTER SHARDS, and addresses of IPv6",
    async () => {
      // A replica counts as online only when its offset is above 0, which here takes a ping.
      const args = ["--bind", "127.0.0.1", "::1", "--repl-ping-replica-period", "1"];
      cluster = await TestCluster.start({ kinds: ["redis", "atoll", "atoll"], args });
      const [first, second, replica] = cluster.members as [
        ClusterMember,
        ClusterMember,
        ClusterMember,
      ];
      await first.must("CLUSTER", "ADDSLOTSRANGE", 0, 8191);
      await second.must("CLUSTER", "ADDSLOTSRANGE", 8192, 16_383);
      await second.must("CLUSTER", "SET-CONFIG-EPOCH", 2);
      await first.must("CLUSTER", "MEET", "::1", second.port);
      await second.must("CLUSTER", "MEET", "::1", replica.port);
      await cluster.untilAllKnow(3);
      await replica.must("CLUSTER", "REPLICATE", first.id);
      await cluster.untilOk();
      expect(plain(await first.call("GET", "a"))).toBe(`MOVED ${hashSlot("a")} ::1:port1`);
      expect(plain(await second.call("GET", "b"))).toBe(`MOVED ${hashSlot("b")} ::1:port0`);
      const healthAt = async (at: ClusterMember): Promise<string[]> => {
        const shards = plain(await at.must("CLUSTER", "SHARDS"));
        return [0, 1, 2].map(
          (index) => new RegExp(`"id${index}".*?"health","(\\w+)"`).exec(shards)?.[1] ?? "",
        );
      };
      for (const health of ["online", "fail"]) {
        if (health === "fail") await replica.kill();
        for (const at of [first, second]) {
          let seen: string[] = [];
          await until(
            async () => {
              seen = await healthAt(at);
              return String(seen) === `online,online,${health}`;
            },
            15_000,
            () => `${health} at ${at.kind}: ${seen}`,
          );
        }
      }
    },
    TIMEOUT_MS,
  );

  /** Returns what clients that wait for keys get when their primary changes its state. */
  async function repliesToWaiting(kind: NodeKind): Promise<string[]> {
    cluster = await TestCluster.start({ kinds: [kind, kind, kind], nodeTimeoutMs: scaled(2000) });
    await cluster.form(2);
    const [first, second, replica] = [0, 1, 2].map((index) => cluster.member(index)) as [
      ClusterMember,
      ClusterMember,
      ClusterMember,
    ];
    const replies: string[] = [];
    const during = async (
      at: ClusterMember,
      commands: readonly string[],
      change: () => Promise<unknown>,
    ): Promise<void> => {
      const clients = await Promise.all(commands.map(() => at.running.connect()));
      const waits = commands.map((line, index) => clients[index]!.call(...line.split(" ")));
      await until(async () => {
        const blocked = (await at.fields("clients")).get("blocked_clients");
        return Number(blocked) === commands.length;
      });
      await change();
      replies.push(...(await Promise.all(waits)).map(plain));
      for (const client of clients) client.close();
    };
    await during(first, ["BLPOP b 0", "XREAD BLOCK 0 STREAMS {b}s $", "WAIT 3 0"], async () => {
      await replica.must("CLUSTER", "FAILOVER");
    });
    await cluster.untilOk();
    const slot = hashSlot("b");
    await during(replica, ["BZPOPMIN b 0"], async () => {
      await second.must("CLUSTER", "SETSLOT", slot, "IMPORTING", replica.id);
      await replica.must("CLUSTER", "SETSLOT", slot, "MIGRATING", second.id);
      for (const at of [second, replica]) {
        await at.must("CLUSTER", "SETSLOT", slot, "NODE", second.id);
      }
    });
    await during(second, ["BLPOP b 0"], () => Promise.all([first.kill(), replica.kill()]));
    replies.push(plain(await second.call("SET", "b", "1")));
    await cluster.stop();
    return replies;
  }

  test(
    "blocked clients are released when their primary is replaced, loses the slot, or is alone",
    async () => {
      const unblocked =
        "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
      const down = "CLUSTERDOWN The cluster is down";
      const moved = `MOVED ${hashSlot("b")} 127.0.0.1:port1`;
      const expected = [unblocked, unblocked, unblocked, moved, down, down];
      expect(await repliesToWaiting("redis")).toEqual(expected);
      expect(await repliesToWaiting("atoll")).toEqual(expected);
    },
    TIMEOUT_MS,
  );
});

test(
  "cluster-port: the bus has its own port, and other nodes are told",
  async () => {
    const first = freePort();
    const second = freePort();
    cluster = await TestCluster.start({ kinds: ["atoll", "atoll"] });
    for (const [index, busPort] of [first, second].entries()) {
      const member = cluster.member(index);
      await member.kill();
      (member.args as string[]).push("--cluster-port", String(busPort));
      await member.start();
    }
    const one = cluster.member(0);
    const other = cluster.member(1);
    await one.must("CLUSTER", "MEET", "127.0.0.1", other.port, second);
    await cluster.untilAllKnow(2);
    expect((await one.viewOf(other))?.busPort).toBe(second);
    expect((await other.viewOf(one))?.busPort).toBe(first);
  },
  TIMEOUT_MS,
);

test(
  "cluster-link-sendbuf-limit: a link with too many unsent bytes is replaced",
  async () => {
    cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: scaled(60_000) });
    await cluster.form(1);
    const sender = cluster.member(0);
    const receiver = cluster.member(1);
    const exceeded = async (): Promise<number> =>
      Number((await sender.fields("cluster")).get("total_cluster_links_buffer_limit_exceeded"));
    const message = "x".repeat(1_000_000);
    receiver.pause();
    const publish = async (count: number): Promise<void> => {
      for (let sent = 0; sent < count; sent++) await sender.must("PUBLISH", "news", message);
    };
    await publish(12);
    expect(await exceeded()).toBe(0);
    const unsent = async (): Promise<number> => {
      const links = (await sender.must("CLUSTER", "LINKS")) as (string | number)[][];
      return Math.max(...links.map((link) => Number(link[link.indexOf("send-buffer-used") + 1])));
    };
    expect(await unsent()).toBeGreaterThan(1_000_000);
    await sender.must("CONFIG", "SET", "cluster-link-sendbuf-limit", "2mb");
    await publish(1);
    await until(async () => (await exceeded()) > 0);
    expect(await unsent()).toBeLessThan(2_000_000);
    receiver.resume();
    await until(async () => (await sender.viewOf(receiver))?.isConnected === true, 10_000);
  },
  TIMEOUT_MS,
);

test(
  "cluster-replica-no-failover: the replica takes over only when that is switched off",
  async () => {
    cluster = await TestCluster.start({ kinds: Array(4).fill("atoll") });
    await cluster.form(3);
    const [primary, witness, replica] = [0, 1, 3].map((index) => cluster.member(index)) as [
      ClusterMember,
      ClusterMember,
      ClusterMember,
    ];
    await replica.must("CONFIG", "SET", "cluster-replica-no-failover", "yes");
    const flags = async (of: ClusterMember) => (await witness.viewOf(of))?.flags ?? [];
    await until(async () => (await flags(replica)).includes("nofailover"));
    await primary.kill();
    await until(async () => (await flags(primary)).includes("fail"), 10_000);
    // An election would begin within a second. The two other primaries answer twice a second each.
    await untilPongs(replica, 8);
    expect((await replica.fields("replication")).get("role")).toBe("slave");
    await replica.must("CONFIG", "SET", "cluster-replica-no-failover", "no");
    await until(
      async () => (await replica.fields("replication")).get("role") === "master",
      10_000,
      () => "the failover",
    );
  },
  TIMEOUT_MS,
);

test(
  "two clusters stay apart when a node of one starts at an old address of the other",
  async () => {
    cluster = await TestCluster.start({ kinds: Array(4).fill("atoll") });
    const [first, lost, stranger, friend] = cluster.members as [
      ClusterMember,
      ClusterMember,
      ClusterMember,
      ClusterMember,
    ];
    for (const [one, other] of [
      [first, lost],
      [stranger, friend],
    ] as const) {
      await one.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
      await one.must("CLUSTER", "MEET", "127.0.0.1", other.port);
      for (const [at, of] of [
        [one, other],
        [other, one],
      ] as const) {
        await until(async () => (await at.viewOf(of))?.flags.includes("master") === true, 10_000);
      }
    }
    // The friend's files and identity move to the port of the lost node.
    await Promise.all([lost.kill(), friend.kill()]);
    const { port, directory, args } = friend;
    expect(port).not.toBe(lost.port);
    const moved = new ClusterMember("atoll", lost.port, directory, args);
    await moved.start();
    try {
      expect(moved.id).toBe(friend.id);
      // The other nodes of its cluster find it there.
      const addressAtFriend = async () => (await stranger.viewOf(friend))?.port;
      await until(async () => (await addressAtFriend()) === lost.port, 15_000);
      await Promise.all([untilPongs(stranger, 4), untilPongs(moved, 4)]);
      const known = async (at: ClusterMember) =>
        (await at.clusterNodes()).map(({ id }) => id).sort();
      expect(await known(first)).toEqual([first.id, lost.id].sort());
      expect(await known(stranger)).toEqual([stranger.id, friend.id].sort());
      expect(await known(moved)).toEqual([stranger.id, friend.id].sort());
    } finally {
      await moved.kill();
    }
  },
  TIMEOUT_MS,
);

test(
  "a node timeout that is shorter than the time between ticks does not keep the cluster down",
  async () => {
    const args = ["--hz", "2"];
    cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: 400, args });
    await cluster.form(2);
    await until(async () => (await cluster.member(0).call("SET", "b", "1")) === "OK");
  },
  TIMEOUT_MS,
);
