/** Function libraries when slots move and nodes join: the target keeps its own, and the difference is reported. */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { type ClientRun, runAtollAs } from "../../../../support/clients/clients.ts";
import { hashSlot } from "../../../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { describeWithTools } from "../../../../support/servers/oracle.ts";
import { startServer, until } from "../../../../support/servers/server.ts";

const codeOf = (library: string, result: string, name = library): string =>
  `#!lua name=${library}\nredis.register_function('${name}', function() return '${result}' end)`;

const manage = (...args: string[]): Promise<ClientRun> =>
  runAtollAs("atoll", ["cluster", ...args], { env: { TERM: "dumb" } });

describeWithTools(["redis-server"], "two nodes of Atoll and one of Redis", () => {
  let cluster: TestCluster;
  let source: ClusterMember;
  let atoll: ClusterMember;
  let redis: ClusterMember;
  const targetOf = (kind: string): ClusterMember => (kind === "atoll" ? atoll : redis);

  beforeAll(async () => {
    cluster = await TestCluster.start({
      kinds: ["atoll", "atoll", "redis"],
      nodeTimeoutMs: scaled(5000),
    });
    await cluster.form(3);
    [source, atoll, redis] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  });
  afterAll(() => cluster.stop());

  beforeEach(async () => {
    await cluster.untilAgreed();
    for (const member of cluster.members) {
      const version = member === source ? "old" : "new";
      await member.must("FUNCTION", "FLUSH");
      await member.must("FUNCTION", "LOAD", codeOf("same", "same"));
      await member.must("FUNCTION", "LOAD", codeOf("prices", version));
      await member.must("FUNCTION", "LOAD", codeOf(`${version}_name`, version, "renamed"));
    }
    await source.must("FUNCTION", "LOAD", codeOf("extra", "extra"));
  });

  async function expectKept(target: ClusterMember): Promise<void> {
    const results = [];
    for (const name of ["prices", "renamed", "extra"]) {
      results.push(await target.call("FCALL", name, 0));
    }
    expect(results).toEqual(["new", "new", "extra"]);
  }

  const reshard = (target: ClusterMember, count: number, ...more: string[]): Promise<ClientRun> =>
    manage(
      ...["reshard", source.address, "--from", source.id, "--to", target.id],
      ...["--slots", String(count), ...more],
    );

  async function outcome(member: ClusterMember): Promise<string> {
    const newest = async (): Promise<string> =>
      String(((await member.must("CLUSTER", "GETSLOTMIGRATIONS")) as unknown[])[0]);
    await until(async () => /state,(success|failed)/.test(await newest()), 20_000);
    return newest();
  }

  test.each(["atoll", "redis"])("reshard to %s, with one line for many slots", async (kind) => {
    const target = targetOf(kind);
    const { code, output, errors } = await reshard(target, 12, "--yes");
    await expectKept(target);
    expect(output.match(/^\[WARNING\].*/gm)).toEqual([
      `[WARNING] The function library 'prices' differs between ${source.address} and ${target.address}. ${target.address} keeps its own version.`,
      `[WARNING] Cannot copy the function library 'old_name' from ${source.address} to ${target.address}: ERR Function renamed already exists`,
    ]);
    expect(output).toMatch(/Resharding plan:\n {4}\[\d+-\d+\] \(12 slots\) from \S+ \S+\n\[/);
    expect(output.match(/Moving slot.*/g)).toEqual([expect.stringMatching(/: OK$/)]);
    expect(output.includes("one by one")).toBe(false);
    expect(code, output + errors).toBe(0);
  });

  test("the difference is shown before the question, and by a simulation", async () => {
    const asked = await reshard(atoll, 12, "--verbose");
    expect(asked.output.match(/^ {4}Moving slot \d+ from/gm)).toHaveLength(12);
    expect(asked.output).toMatch(/'prices' differs.*\nDo you want to proceed/);
    const weight = ["--weight", `${atoll.id}=2`];
    const { output } = await manage("rebalance", source.address, ...weight, "--simulate", "--json");
    expect(JSON.parse(output).warnings).toEqual([expect.stringContaining("'prices' differs")]);
    expect(await atoll.must("FUNCTION", "LIST", "LIBRARYNAME", "extra")).toEqual([]);
  });

  test.each([
    ["atoll", 5000],
    ["redis", 5001],
  ])("CLUSTER MIGRATESLOTS to %s, as valkey-cli sends it", async (kind, slot) => {
    const target = targetOf(kind);
    const { running } = kind === "atoll" ? target : source;
    const logged = running.log.length;
    await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE\0", slot, slot, "NODE\0", target.id);
    expect(await outcome(source)).toContain("state,success");
    await expectKept(target);
    await until(() => /succeeded|ended: success/.test(running.log.slice(logged)));
    // Once each, and not for the library that is the same.
    expect(
      running.log
        .slice(logged)
        .match(/(?:Library|Function) \S+ already/g)
        ?.sort(),
    ).toEqual(["Function renamed already", "Library 'prices' already"]);
  });

  test("a source asks in vain for a replacement", async () => {
    const sender = await atoll.running.connect();
    const names = ["SOURCE", source.id, "NAME", "a".repeat(40)];
    await sender.call("CLUSTER", "SYNCSLOTS", "BEGIN", ...names, "SLOTSRANGE", 5002, 5002);
    const loads = [codeOf("prices", "old"), codeOf("extra", "extra")];
    sender.pipeline(loads.map((code) => ["FUNCTION", "LOAD", "REPLACE", code])).catch(() => {});
    await until(async () => (await atoll.call("FCALL", "extra", 0)) === "extra");
    sender.close();
    await expectKept(atoll);
  });

  test("reshard moves key by key if the source has a password that the target does not want", async () => {
    const first = (await source.viewOf(source))!.slots[0]!.first;
    let key = 0;
    while (hashSlot(String(key)) !== first) key++;
    await source.must("SET", key, "value");
    await source.must("CONFIG", "SET", "masterauth", "unwanted");
    // A pipeline of no keys must not leave the keys behind.
    const { code, output, errors } = await reshard(atoll, 1, "--yes", "--pipeline", "0");
    await source.must("CONFIG", "SET", "masterauth", "");
    expect(output).toContain(">>> Moving the keys one by one instead\n");
    expect(code, output + errors).toBe(0);
    expect(await atoll.call("GET", key)).toBe("value");
    await expectKept(atoll);
  });

  test("add-node and create do not take a new node's libraries", async () => {
    const fresh = await TestCluster.start({ kinds: Array(6).fill("atoll") });
    try {
      const node = fresh.member(5);
      await node.must("FUNCTION", "LOAD", codeOf("prices", "newest"));
      const asPrimary = await manage("add-node", node.address, source.address);
      expect(asPrimary.output).toContain("The function library 'prices' differs");
      expect(asPrimary.output).toContain(
        `'extra' of ${source.address} is missing on ${node.address}`,
      );
      const asReplica = await manage("add-node", node.address, source.address, "--slave");
      const addresses = fresh.members.map(({ address }) => address);
      const created = await manage("create", ...addresses, "--replicas", "1", "--yes");
      for (const { output } of [asReplica, created]) {
        expect(output).toMatch(/would lose function libraries .*: prices\. /);
      }
      expect([asPrimary.code, asReplica.code, created.code]).toEqual([1, 1, 1]);
      expect(await node.clusterNodes()).toHaveLength(1);
    } finally {
      await fresh.stop();
    }
  });

  test("import names the libraries that the cluster lacks", async () => {
    const server = await startServer();
    try {
      const client = await server.connect();
      await client.call("FUNCTION", "LOAD", codeOf("single", "single"));
      client.close();
      const from = `127.0.0.1:${server.port}`;
      const { output } = await manage("import", source.address, "--from", from);
      expect(output).toContain(`'single' of ${from} is missing on ${redis.address}.`);
    } finally {
      await server.stop();
    }
  });
});
