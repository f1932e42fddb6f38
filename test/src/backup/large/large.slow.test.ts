/** Large values of all types are restored in parts, exactly, and in bounded memory. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { infoNumber } from "../../../../src/resp/info-fields.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { laterServers, testWithLater } from "../../../support/servers/later-servers.ts";
import { until } from "../../../support/servers/server.ts";
import { BackupRig, noise } from "../../../support/tools/backups.ts";
import { fillShape, largeShapes } from "../../../support/tools/data-shapes.ts";

const MB = 2 ** 20;
const timeoutMs = orSoak(300_000, 3_600_000);
type Server = Awaited<ReturnType<BackupRig["server"]>>;

/** Returns the state of a stream that DEBUG DIGEST leaves out, without the fields that match `ignored`. */
async function streamState({ ask }: Server, key: string, ignored = "active-time"): Promise<string> {
  const state = await ask(`XINFO STREAM ${key} FULL COUNT 900`);
  const text = JSON.stringify(state, (_, value) =>
    typeof value === "bigint" ? String(value) : value,
  );
  return text.replace(new RegExp(`"(?:radix-tree-\\w+|${ignored})",-?\\d+`, "g"), "");
}

test(
  "each type reaches a primary, its replica and its append-only file in small commands",
  async () => {
    await using rig = new BackupRig();
    const source = await rig.server();
    const sizes = { pending: orSoak(2, 30) * MB, json: 1.5 * MB };
    for (const [key, shape] of Object.entries(largeShapes))
      await fillShape(source.client, key, shape, sizes[key] ?? orSoak(1.5, 30) * MB);
    await source.ask("MOVE set 3");
    await rig.must(`backup ${source.address} target`);
    const target = await rig.server({
      args: ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"],
    });
    const replica = await rig.server({ args: ["--replicaof", ...target.address.split(":")] });
    await until(
      async () => String(await target.ask("INFO replication")).includes("state=online"),
      60_000,
    );
    await target.ask(`CONFIG SET commandlog-request-larger-than ${MB}`);
    expect(await rig.must(`restore ${target.address} target --yes`)).toContain(
      "[OK] 12 keys restored",
    );
    // Only the series is sent whole, because it fits.
    const requests = await target.ask("COMMANDLOG GET -1 large-request");
    expect(requests.map((request) => String(request[3][1]))).toEqual(["series"]);
    const calls = String(await target.ask("INFO commandstats"));
    for (const name of [
      "xadd",
      "xclaim",
      "xnack",
      "hpexpireat",
      "rpush",
      "sadd",
      "zadd",
      "setrange",
      "json.strappend",
      "bf.loadchunk",
    ])
      expect(calls).toMatch(new RegExp(`cmdstat_${name}:calls=[1-9]`));

    const field = Bun.SHA1.hash("4", "hex");
    const stateOf = async (server: Server) => [
      await server.ask("DEBUG DIGEST"),
      await server.ask("PEXPIRETIME stream"),
      await server.ask(`HPEXPIRETIME expiringHash FIELDS 1 ${field}`),
      await server.ask("TS.GET {series}:std LATEST"),
      await streamState(server, "stream"),
      await streamState(server, "pending", "active-time|seen-time"),
    ];
    const saved = await stateOf(source);
    expect(await stateOf(target)).toEqual(saved);
    expect(await stateOf(replica)).toEqual(saved);
    expect(await target.ask("INFO stats")).toContain("sync_full:1\r");
    await target.ask("DEBUG LOADAOF");
    expect(await stateOf(target)).toEqual(saved);
    const released = "XREADGROUP GROUP g next COUNT 2 CLAIM 999999999999999 STREAMS pending >";
    const idsOf = async ({ ask }: Server) => (await ask(released))[0][1].map(([id]) => id);
    expect(await idsOf(target)).toEqual(await idsOf(source));
  },
  timeoutMs,
);

test(
  "the tools and the server need no copy of a huge stream",
  async () => {
    await using rig = new BackupRig();
    const { address, ask, client } = await rig.server({ args: ["--rdbcompression", "no"] });
    const lines = (name: string) => [
      `backup ${address} ${name}`,
      `restore ${address} ${name} --yes`,
      `backup --unpack ${name} ${name}-files`,
      `check-rdb ${name}-files/shard-1.rdb`,
    ];
    const idleBytes = await rig.peakBytes(lines("empty")[0]);
    const bytes = orSoak(64, 250) * MB;
    await fillShape(client, "backlog", { step: "call('xadd', k, i, 'f', h:rep(100))" }, bytes);
    const figure = async (name: string) => infoNumber(String(await ask("INFO memory")), name)!;
    const used = await figure("used_memory");
    await ask(`CONFIG SET maxmemory ${used}`);
    const length = await ask("XLEN backlog");
    for (const line of [...lines("full"), `restore ${address} full --yes --keys back*`])
      expect((await rig.peakBytes(line)) - idleBytes, line).toBeLessThan(45 * MB);
    expect(await ask("XLEN backlog")).toBe(length);
    expect(await figure("used_memory_peak")).toBeLessThan(1.3 * used);
  },
  timeoutMs,
);

test(
  "huge elements return, also without the rights for parts, and damage is found before anything is deleted",
  async () => {
    await using rig = new BackupRig();
    const { address, ask, client, server } = await rig.server();
    const long = noise(3 * MB, 1);
    const compressible = noise(3000, 2).toString("hex").repeat(500);
    await client.must("HSET", "hash", "a", long, compressible, "b");
    await client.must("RPUSH", "list", 1, compressible, long, 2);
    await client.must("ZADD", "scored", 1, long, 2, "b");
    await client.must("XADD", "stream", 1, "a", long, "b", compressible);
    await client.must("JSON.SET", "json", "$", `{"${compressible}":1}`);
    await client.must("SET", "gone", long, "PX", 600_000);
    await ask("SAVE");
    await ask("DEL gone");
    const digest = await ask("DEBUG DIGEST");
    const file = readFileSync(`${server.directory}/dump.rdb`);
    const restore = (bytes: Uint8Array) => {
      writeFileSync(rig.path("dump.rdb"), bytes);
      return rig.run(`restore ${address} dump.rdb --yes`);
    };
    const inside = file.indexOf(long.subarray(MB, MB + 8));
    expect(await restore(file.with(inside, file[inside] ^ 1))).toMatch(
      /CRC error. Nothing was changed/,
    );
    expect(await restore(file.subarray(0, inside))).toMatch(/Unexpected EOF.*Nothing was changed/);
    // The key expires in 1970, and the file has no checksum.
    const expiry = file.indexOf("\0\x04gone") - 8;
    file.fill(0, expiry + 2, expiry + 8).fill(0, file.length - 8);
    for (const rights of ["-@stream", ...orSoak([], ["-rename", "-multi", "-exec"])]) {
      await ask(`ACL SETUSER default ${rights}`);
      expect(await restore(file)).toContain("5 keys restored");
      expect(await ask("DEBUG DIGEST")).toBe(digest);
      await ask("ACL SETUSER default +@all");
    }
    expect(await restore(file)).toMatch(/Left out 1 keys that have expired.*5 keys restored/s);
    expect(await ask("DEBUG DIGEST")).toBe(digest);
  },
  timeoutMs,
);

test(
  "a series is only divided if it does not fit whole, and the replicas can join its parts",
  async () => {
    await using rig = new BackupRig();
    const { address, ask, client, server } = await rig.server({ args: ["--appendonly", "yes"] });
    await fillShape(client, "series", largeShapes.series, 1.5 * MB);
    await ask("SAVE");
    const digest = await ask("DEBUG DIGEST");
    const replica = await rig.server({ args: ["--replicaof", ...address.split(":")] });
    await until(async () => String(await ask("INFO replication")).includes("state=online"), 60_000);
    await replica.ask("ACL SETUSER default -client|restoring");
    await ask(`CONFIG SET commandlog-request-larger-than ${MB}`);
    await rig.must(`restore ${address} ${server.directory}/dump.rdb --yes`);
    expect(await ask("COMMANDLOG LEN large-request")).toBe(1);
    expect(await replica.ask("DEBUG DIGEST")).toBe(digest);

    const line = `restore ${address} ${server.directory}/dump.rdb --yes`;
    const stateOf = async (each: Server["ask"]) => [
      await each("DEBUG DIGEST"),
      await each("TS.GET {series}:std LATEST"),
      await each("PTTL series"),
    ];
    const saved = await stateOf(ask);
    await ask(`CONFIG SET proto-max-bulk-len ${MB}`);
    expect(await rig.run(line)).toMatch(/proto-max-bulk-len.*Nothing was changed/);
    await replica.ask("ACL SETUSER default +@all");
    await rig.must(line);
    expect([await stateOf(ask), await stateOf(replica.ask)]).toEqual([saved, saved]);
    await ask("DEBUG LOADAOF");
    expect(await stateOf(ask)).toEqual(saved);
  },
  timeoutMs,
);

for (const real of laterServers) {
  testWithLater(
    [real],
    `large values go to ${real}, and return from its files`,
    async () => {
      await using rig = new BackupRig();
      const atoll = await rig.server();
      const other = await rig.server({ real });
      for (const key of [
        "stream",
        "expiringHash",
        ...orSoak([], ["string", "list", "set", "sortedSet"]),
      ])
        await fillShape(atoll.client, key, largeShapes[key], 1.5 * MB);
      const stateOf = async () => [
        await atoll.ask("DEBUG DIGEST"),
        await streamState(atoll, "stream"),
      ];
      const saved = await stateOf();
      for (const [from, to] of [
        [atoll, other],
        [other, atoll],
      ]) {
        await from.ask("SAVE");
        await rig.must(`restore ${to.address} ${from.server.directory}/dump.rdb --yes`);
      }
      expect(await stateOf()).toEqual(saved);
    },
    timeoutMs,
  );
}
