/** Redis and Valkey as owners. The plain clients come to an Atoll node without slots. */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import type { ClusterMember } from "../../../support/cluster/cluster.ts";
import { takeOver } from "../../../support/cluster/take-over.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { describeWithLater } from "../../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

const args = [
  "--cluster-node-timeout",
  `${scaled(15000)}`,
  "--cluster-allow-replica-migration",
  "no",
  "--repl-diskless-sync-delay",
  "0",
  "--enable-debug-command",
  "yes",
];
const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => prefix + at);
const blockedOn = (member: ClusterMember) =>
  until(async () => (await member.fields("clients")).get("blocked_clients") === "1");

/** `between` runs after each step. Returns the keys that have come. */
async function scanAll(client: RespClient, between?: (found: number) => Promise<unknown>) {
  const found = new Set<string>();
  let cursor = "0";
  do {
    const [next, some] = (await client.must("SCAN", cursor, "COUNT", 20)) as [string, string[]];
    for (const key of some) found.add(key);
    await between?.(found.size);
    cursor = next;
  } while (cursor !== "0");
  return [...found].sort();
}

for (const kind of ["redis", "redis8", "valkey9", "atoll"] as const) {
  const needed = kind === "redis" || kind === "atoll" ? [] : [kind];
  const group = kind === "redis" ? describeWithRedis : describeWithLater.bind(null, needed);
  // The key b is on the first primary, which has a replica. The key a is on the second.
  group(`owners of the kind ${kind}`, () => {
    let plain: PlainCluster;
    let client: RespClient;
    let first: ClusterMember;
    let replica: ClusterMember;
    const all = [...names("key", 200), ...names("{b}", 200), ...names("{a}", 60)].sort();
    const fill = () => client.must("MSET", ...all.flatMap((key) => [key, 1]));
    async function failOver() {
      await takeOver(replica, first);
      [first, replica] = [replica, first];
    }
    const setSlot = (node: ClusterMember, state: string, other: ClusterMember) =>
      node.must("CLUSTER", "SETSLOT", keyHashSlot("a"), state, other.id);

    /** Opens the slot of the key a. Returns functions that move some keys, and all the others. */
    async function beginMove(source: ClusterMember, target: ClusterMember) {
      await setSlot(target, "IMPORTING", source);
      await setSlot(source, "MIGRATING", target);
      const move = async (count: number) => {
        const keys = (await source.must(
          "CLUSTER",
          "GETKEYSINSLOT",
          keyHashSlot("a"),
          count,
        )) as string[];
        if (keys.length > 0)
          await source.must("MIGRATE", target.host, target.port, "", 0, 5000, "KEYS", ...keys);
      };
      const finish = async () => {
        await move(1000);
        for (const node of [target, source]) await setSlot(node, "NODE", target);
        await plain.cluster.untilAgreed();
      };
      return { move, finish };
    }

    beforeAll(async () => {
      plain = await PlainCluster.start({
        shards: 2,
        kinds: [kind, kind, kind, "atoll"],
        empty: 1,
        args,
      });
      [first, replica] = [plain.member(0), plain.member(2)];
    });
    afterAll(() => plain.stop());
    beforeEach(async () => {
      client = await plain.connect(3);
      await client.must("FLUSHALL");
    });

    test("a script that imitates a refusal runs once, also without free memory", async () => {
      const script = "redis.call('LPOP', KEYS[1]) return {err = ARGV[1]}";
      const texts = [
        "READONLY You can't write against a read only replica.",
        `MOVED ${keyHashSlot("b")} ${first.address}`,
      ];
      await client.must("RPUSH", "b", 1, 2, 3, 4, 5);
      for (const limit of [1, 0]) {
        await first.must("CONFIG", "SET", "maxmemory", limit);
        for (const message of texts)
          expect(await client.call("EVAL", script, 1, "b", message)).toMatchObject({ message });
      }
      expect(await client.call("LLEN", "b")).toBe(1);
    });

    test("CLIENT UNBLOCK reaches a forwarded command", async () => {
      const worker = await plain.connect(3);
      const id = Number(await worker.must("CLIENT", "ID"));
      const popped = worker.call("BLPOP", "b", 0);
      await blockedOn(first);
      expect([await client.call("CLIENT", "UNBLOCK", id), await popped]).toEqual([1, null]);
      const failed = worker.call("BLPOP", "b", 0);
      await blockedOn(first);
      const replies = await client.pipeline([
        ["MULTI"],
        ["CLIENT", "UNBLOCK", id, "ERROR"],
        ["EXEC"],
      ]);
      expect(replies[2]).toEqual([1]);
      expect(String(await failed)).toContain("UNBLOCKED");
      const waited = worker.call("WAIT", 9, 0);
      await until(async () => (await client.call("CLIENT", "UNBLOCK", id, "ERROR")) === 1);
      expect(String(await waited)).toContain("UNBLOCKED");
      expect(await client.call("CLIENT", "UNBLOCK", id)).toBe(0);
    });

    test("a paused write holds no read of another client", async () => {
      await first.must("CLIENT", "PAUSE", 100_000, "WRITE");
      const written = client.call("SET", "b", 1);
      await blockedOn(first);
      expect(await (await plain.connect(3)).call("GET", "b")).toBe(null);
      await first.must("CLIENT", "UNPAUSE");
      expect(await written).toBe("OK");
    });

    test.each(["off", "resetpass"])(
      "after %s at the owner, a new client is refused",
      async (rule) => {
        for (const member of plain.cluster.runningMembers)
          await member.must("ACL", "SETUSER", "revoked", "on", ">p", "~*", "+@all");
        const commands = [
          ["AUTH", "revoked", "p"],
          ["INCR", "b"],
        ];
        expect(await client.pipeline(commands)).toEqual(["OK", 1]);
        await first.must("ACL", "SETUSER", "revoked", rule);
        expect(String(await (await plain.connect(3)).pipeline(commands))).toContain("WRONGPASS");
        expect(await client.call("INCR", "b")).toBe(2);
      },
    );

    test("commands that span, transactions and scripts", async () => {
      await fill();
      expect(await scanAll(client)).toEqual(all);
      expect(((await client.call("KEYS", "*")) as string[]).sort()).toEqual(all);
      expect(await client.call("INFO", "keyspace")).toContain(`db0:keys=${all.length},`);
      const name = new Bun.CryptoHasher("sha1").update("return 7").digest("hex");
      const commands = [
        ["EVAL", "return 7", 1, "a"],
        ["EVALSHA", name, 1, "b"],
        ["WATCH", "b"],
        ["MULTI"],
        ["INCR", "b"],
        ["EXEC"],
        ["MEMORY", "USAGE", "none"],
        ["DEL", ...all],
      ];
      expect(await client.pipeline(commands)).toEqual([
        7,
        7,
        "OK",
        "OK",
        "QUEUED",
        [1],
        null,
        all.length,
      ]);
    });

    test("WAIT and WAITAOF", async () => {
      // The other client has written to the shard without a replica, too.
      const own = await plain.connect(3);
      expect(
        await own.pipeline([
          ["SET", "b", 1],
          ["WAIT", 1, 0],
        ]),
      ).toEqual(["OK", 1]);
      const reply = await own.call("WAITAOF", 0, 0, 10);
      if (kind === "redis") expect(String(reply)).toContain("unknown command");
      else expect(reply).toEqual([0, 0]);
    });

    test("SCAN, WATCH, BLPOP and subscriptions across a failover in the middle of a big slot", async () => {
      await fill();
      await client.must("CONFIG", "SET", "notify-keyspace-events", "El");
      const blocked = await plain.connect(3);
      const watcher = await plain.connect(3);
      const listener = await plain.connect(3);
      await listener.must("SUBSCRIBE", "__keyevent@0__:rpush");
      await listener.must("SSUBSCRIBE", "b");
      await watcher.must("WATCH", "b");
      const popped = blocked.call("BLPOP", "{b}jobs", 0);
      await blockedOn(first);
      let failover: Promise<void> | undefined;
      expect(
        await scanAll(client, async (found) => (failover ??= found > 120 ? failOver() : undefined)),
      ).toEqual(all);
      expect((await watcher.pipeline([["MULTI"], ["INCR", "b"], ["EXEC"]])).at(-1)).toBeNull();
      await until(async () => (await client.call("SPUBLISH", "b", "hello")) === 1);
      expect(await listener.next()).toEqual(["smessage", "b", "hello"]);
      await client.must("RPUSH", "{b}jobs", "job");
      expect(await popped).toEqual(["{b}jobs", "job"]);
      expect(await blocked.call("WAIT", 1, 0)).toBe(1);
      let message = await listener.next();
      while (String(message).startsWith("smessage")) message = await listener.next();
      expect(message).toEqual(["message", "__keyevent@0__:rpush", "{b}jobs"]);
      listener.close();
    });

    test("commands, SCAN and BLPOP while a slot moves", async () => {
      await fill();
      const popped = (await plain.connect(3)).call("BLPOP", "{a}jobs", 0);
      await blockedOn(plain.member(1));
      const there = await beginMove(plain.member(1), first);
      await there.move(20);
      const keys = names("{a}", 60);
      expect(await client.pipeline(keys.map((key) => ["INCR", key]))).toEqual(keys.map(() => 2));
      for (const key of keys) {
        const commands = [
          ["MULTI"],
          ["INCR", key],
          ["EXEC"],
          ["EVAL", "return redis.call('GET', KEYS[1])", 1, key],
        ];
        expect(await client.pipeline(commands)).toEqual(["OK", "QUEUED", [3], "3"]);
      }
      expect(await scanAll(client, () => there.move(1))).toEqual(all);
      await there.finish();
      await client.must("RPUSH", "{a}jobs", "job");
      expect(await popped).toEqual(["{a}jobs", "job"]);
      await (await beginMove(first, plain.member(1))).finish();
    });
  });
}

describeWithRedis("a Redis node as the only primary", () => {
  test("serves plain clients, with the rules of several shards", async () => {
    const plain = await PlainCluster.start({ shards: 1, kinds: ["redis", "atoll"], args });
    try {
      const client = await plain.connect(1);
      const replies = await client.pipeline([
        ["MSET", "a", 1, "b", 2],
        ["MGET", "a", "b"],
        ["WAIT", 1, 0],
        ["RENAME", "a", "b"],
      ]);
      expect(replies.map(String)).toEqual(["OK", "1,2", "1", expect.stringContaining("CROSSSLOT")]);
      expect(await scanAll(client)).toEqual(["a", "b"]);
    } finally {
      await plain.stop();
    }
  });
});
