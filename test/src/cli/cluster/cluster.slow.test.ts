/** The cluster manager: `atoll cluster`, compared with redis-cli on the same cluster, and what it changes. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import {
  type ClientRun,
  expectSameRun,
  runAtollAs,
  runAtollClient,
  runOnTerminal,
} from "../../../support/clients/clients.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { describeWithTools } from "../../../support/servers/oracle.ts";
import { atollCommand, startServer, until } from "../../../support/servers/server.ts";

describeWithTools(["redis-cli"], "a cluster of Atoll nodes", () => {
  let cluster: TestCluster;
  const directory = mkdtempSync(join(tmpdir(), "atoll-manager-"));
  const manage = (...args: string[]): Promise<ClientRun> =>
    runAtollClient(["--cluster", ...args], { env: { TERM: "dumb" } });
  const address = (index: number): string => cluster.member(index).address;
  const idOf = (index: number): string => cluster.member(index).id;

  beforeAll(async () => {
    cluster = await TestCluster.start({ kinds: Array(5).fill("atoll") });
  });
  afterAll(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  });

  test("create", async () => {
    // An interrupted attempt has left slots.
    await cluster.member(1).must("CLUSTER", "ADDSLOTS", 0);
    const twice = await manage(
      "create",
      address(0),
      `[127.0.0.1]:${cluster.member(0).port}`,
      address(1),
    );
    expect(twice.output).toBe(`[ERR] Node ${address(0)} is given twice.\n`);
    // The form of Redis 4, with its question.
    const args = ["create", "--replicas", "0", address(0), address(1), address(2)];
    const options = { input: "yes\n", env: { TERM: "dumb" } };
    const { code, output, errors } = await runAtollAs("redis-trib.rb", args, options);
    expect(output).toContain("Master[1] -> Slots 5461 - 10922\n");
    expect(output).toEndWith("[OK] All 16384 slots covered.\n");
    expect(code, output + errors).toBe(0);
    const input = Array.from({ length: 50 }, (_, index) => `set key${index} value${index}\n`).join(
      "",
    );
    const filled = await expectSameRun(["-c", "-p", String(cluster.member(0).port)], { input });
    expect(filled.output.match(/^OK$/gm)).toHaveLength(50);
    expect(filled.output).toContain("-> Redirected to slot [");
  });

  test("the same output as redis-cli", async () => {
    const first = address(0);
    const options = { env: { TERM: "dumb" } };
    const [host = "", port = ""] = first.split(":");
    for (const args of [
      ["help"],
      ["nosuch"],
      ["check"],
      ["check", host],
      ["check", host, port],
      ["info", first],
      ["call", first, "dbsize", "--cluster-only-masters"],
      ["create", first, address(1), address(2)],
      ["set-timeout", first, "10"],
      ["del-node", first, idOf(1)],
      ["reshard", first, "--cluster-from", "all", "--cluster-to", "x", "--cluster-slots", "2"],
      ["rebalance", first],
      ["rebalance", first, "--cluster-weight", `${idOf(0)}=2`, "--cluster-simulate", "--verbose"],
      ["import", first],
    ]) {
      await expectSameRun(["--cluster", ...args], options);
    }
    await expectSameRun(["--cluster", "check", "127.0.0.1:1"], { env: { TERM: "xterm" } });
    await expectSameRun(["--cluster", "check", first], { env: { TERM: "xterm" } });
  });

  test("reshard moves slots with their keys", async () => {
    // The key with the lowest slot, which belongs to the first node, so that few slots are moved.
    const keys = Array.from({ length: 50 }, (_, index) => `key${index}`);
    const [key] = keys.toSorted((left, right) => keyHashSlot(left) - keyHashSlot(right));
    const slot = keyHashSlot(key!);
    const owner = 0;
    const target = 1;
    const count = String(slot + 1);
    const args = [
      "--cluster-from",
      idOf(owner),
      "--cluster-to",
      idOf(target),
      "--cluster-slots",
      count,
    ];
    const { code, output } = await manage("reshard", address(0), ...args, "--cluster-yes");
    expect({ code, tail: output.slice(-200) }).toMatchObject({ code: 0 });
    // Between nodes that can do it, all slots move in one step.
    expect(output).toContain(
      `Moving slots [0-${slot}] from ${address(owner)} to ${address(target)}: OK\n`,
    );
    expect(await cluster.member(target).call("GET", key!)).toBe(key!.replace("key", "value"));
    expect(await manage("check", address(1))).toMatchObject({ code: 0 });
  });

  test("--json prints one object, and the messages go to standard error", async () => {
    const checked = await manage("check", address(0), "--json");
    expect(checked.errors).toContain("[OK] All 16384 slots covered.");
    const { ok, errors, warnings, nodes } = JSON.parse(checked.output);
    expect({ ok, errors, warnings }).toEqual({ ok: true, errors: [], warnings: [] });
    expect(nodes.map(({ name }: { name: string }) => name)).toContain(idOf(1));
    expect(nodes[0]).toMatchObject({ host: "127.0.0.1", flags: "master", replicate: null });
    const called = await manage("call", address(0), "echo", "é", "--json");
    expect(JSON.parse(Buffer.from(called.output, "latin1").toString()).replies).toEqual(
      Object.fromEntries([0, 1, 2].map((index) => [address(index), "é"])),
    );
    const failed = await manage("check", "127.0.0.1:1", "--json");
    expect(JSON.parse(failed.output)).toMatchObject({
      ok: false,
      errors: ["Could not connect to Redis at 127.0.0.1:1: Connection refused"],
    });
    expect(failed).toMatchObject({ code: 1 });
  });

  test("check warns of addresses that clients cannot reach from here", async () => {
    await cluster.member(0).must("CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname");
    await cluster.member(0).must("CONFIG", "SET", "cluster-announce-hostname", "127.0.0.9");
    const { code, output, errors } = await manage("check", address(0));
    const port = cluster.member(0).port;
    expect(output).toContain(
      `    127.0.0.9:${port} for node ${idOf(0).slice(0, 8)}...: Connection refused\n`,
    );
    expect(output).toContain(
      `    ?:${port + 1} for node ${idOf(1).slice(0, 8)}...: its host name is unknown`,
    );
    // A client that is sent there returns to the node that answers.
    const port1 = cluster.member(1).port;
    const key = Array.from({ length: 99 }, (_, index) => `key${index}`).find(
      (each) => keyHashSlot(each) < 5000,
    );
    await cluster.member(1).must("CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname");
    await until(async () =>
      String(await cluster.member(1).must("CLUSTER", "NODES")).includes(",127.0.0.9"),
    );
    const redirected = await runAtollClient(["-c", "-p", String(port1)], {
      input: `get ${key}\necho again\n`,
    });
    expect(redirected.errors).toContain("The cluster redirected the command to this address.");
    expect(redirected.output).toEndWith("again\n");
    await cluster.member(1).must("CONFIG", "SET", "cluster-preferred-endpoint-type", "ip");
    // The cluster itself has no problem.
    expect(code, output + errors).toBe(0);
    await cluster.member(0).must("CONFIG", "SET", "cluster-preferred-endpoint-type", "ip");
    expect((await manage("check", address(0))).output).not.toContain("WARNING");
  });

  test("rebalance shows a progress bar on a terminal, and marks elsewhere", async () => {
    const args = ["rebalance", address(0), "--cluster-weight", `${idOf(2)}=2`];
    const shown = await runOnTerminal(["--cluster", ...args]);
    expect(shown.output).toMatch(/ \[#{24}\]100% {2}(\d+)\/\1 slots, \d+ s\r\n/);
    expect(shown).toMatchObject({ code: 0 });
    const checked = await manage("check", address(1));
    expect(checked.output).toMatch(new RegExp(`^${address(2)} .* \\d+ keys \\| 819\\d slots`, "m"));
    expect(checked).toMatchObject({ code: 0 });
    const back = await manage("rebalance", address(0));
    expect(back.output).toMatch(/^Moving (\d+) slots from .* to .*\n#+$/m);
    expect(back).toMatchObject({ code: 0 });
  });

  test("Ctrl-C during a reshard leaves the slots with their owner", async () => {
    const source = cluster.member(0);
    const target = cluster.member(1);
    await source.must("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
    const slots = (await source.viewOf(source))?.slots;
    const from = ["--cluster-from", source.id, "--cluster-to", target.id];
    const args = [
      "cluster",
      "reshard",
      source.address,
      ...from,
      "--cluster-slots",
      "5000",
      "--yes",
    ];
    const child = Bun.spawn([...atollCommand(), ...args], { stdin: "ignore", stdout: "pipe" });
    let output = "";
    for await (const bytes of child.stdout) {
      output += Buffer.from(bytes).toString();
      if (/\nMoving slots .*: $/.test(output)) {
        await until(async () =>
          /snapshotting/.test(String(await source.call("CLUSTER", "GETSLOTMIGRATIONS"))),
        );
        child.kill("SIGINT");
      }
    }
    expect(output).toContain("has failed: Cancelled by the user");
    expect(await child.exited, output).toBe(1);
    expect((await target.viewOf(source))?.slots).toEqual(slots);
    await source.must("CONFIG", "SET", "rdb-key-save-delay", 0);
    // The target refuses SETSLOT until it has noticed the end.
    await until(async () => {
      const jobs = (await target.must("CLUSTER", "GETSLOTMIGRATIONS")) as unknown[];
      return jobs.every((job) => /state,(success|failed|cancelled)/.test(String(job)));
    });
  });

  test("an interrupted migration is found and finished", async () => {
    const slot = String(keyHashSlot("key2"));
    const owner = (await cluster.member(0).clusterNodes()).find(({ slots }) =>
      slots.some(({ first, last }) => first <= Number(slot) && Number(slot) <= last),
    );
    const source = cluster.members.find(({ id }) => id === owner?.id)!;
    const target = cluster.members.slice(0, 3).find((member) => member !== source)!;
    await target.must("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
    await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
    expect(await manage("check", address(0))).toMatchObject({ code: 1 });
    const { code, output, errors } = await manage("fix", address(0));
    expect(output).toContain(`>>> Case 1: Moving slot ${slot} from ${source.address}`);
    expect(code, output + errors).toBe(0);
    expect(await target.call("GET", "key2")).toBe("value2");
  });

  test("each command can follow at once, also for a node that was removed before", async () => {
    const node = cluster.member(3);
    await node.must("CLUSTER", "ADDSLOTS", 0);
    const expectOk = async (...args: string[]): Promise<void> => {
      const { code, output } = await manage(...args);
      expect({ code, end: output.slice(-300) }).toMatchObject({ code: 0 });
    };
    for (let round = 0; round < 2; round++) {
      await expectOk("add-node", node.address, address(0));
      await expectOk("rebalance", address(0), "--cluster-use-empty-masters");
      expect((await cluster.member(0).viewOf(node))?.slots).not.toEqual([]);
      await expectOk("rebalance", address(0), "--cluster-weight", `${node.id}=0`);
      await expectOk("del-node", address(0), node.id);
    }
  });

  test("add-node, del-node and backup", async () => {
    const added = await manage("add-node", address(3), address(0));
    expect(added.output).toEndWith("[OK] New node added correctly.\n");
    const replica = await manage("add-node", address(4), address(0), "--cluster-slave");
    expect(replica.output).toEndWith("[OK] New node added correctly.\n");
    await cluster.untilOk();
    expect(await manage("backup", address(0), directory)).toMatchObject({ code: 0 });
    const saved = JSON.parse(
      readFileSync(join(directory, "nodes.json"), "utf8").replace(/\[(\d+,?\d*)\]/g, '"$1"'),
    );
    expect(saved).toHaveLength(5);
    const [host, port] = address(0).split(":");
    expect(existsSync(join(directory, `redis-node-${host}-${port}-${idOf(0)}.rdb`))).toBe(true);
    const removed = await manage("del-node", address(0), idOf(4));
    expect(removed.output).toEndWith(">>> Sending CLUSTER RESET SOFT to the deleted node.\n");
    expect(removed).toMatchObject({ code: 0 });
  });

  test("del-node removes a node that has died, and call takes arguments with a minus sign", async () => {
    const dead = cluster.member(4);
    await manage("add-node", dead.address, address(0), "--cluster-slave");
    await dead.kill();
    const { code, output, errors } = await manage("del-node", address(0), dead.id);
    expect(output).toContain("*** The deleted node cannot be reached");
    expect(code, output + errors).toBe(0);
    for (const member of cluster.members.slice(0, 3)) {
      expect(await member.viewOf(dead)).toBeUndefined();
    }
    const called = await manage("call", address(0), "echo", "-1");
    expect(called.output).toContain(`${address(1)}: -1\n`);
    const missing = await manage("del-node", address(0), "nosuch");
    expect(missing.output).toEndWith("[ERR] No such node ID nosuch\n");
  });

  test("import copies the keys of a single server", async () => {
    const server = await startServer();
    try {
      const client = await server.connect();
      await client.call("MSET", "imported1", "a", "imported2", "b");
      client.close();
      const from = ["--cluster-from", `127.0.0.1:${server.port}`, "--cluster-copy"];
      const shown = await runOnTerminal(["--cluster", "import", address(0), ...from]);
      expect(shown.output).toMatch(/Importing \[#{24}\]100% {2}2\/2 keys, \d+ s\r\n/);
      from.push("--cluster-replace");
      const { code, output, errors } = await manage("import", address(0), ...from);
      expect(output).toContain("*** Importing 2 keys from DB 0\n");
      expect(code, output + errors).toBe(0);
      const get = ["-c", "-p", String(cluster.member(0).port), "mget", "imported1"];
      expect((await runAtollClient(get)).output).toBe("a\n");
    } finally {
      await server.stop();
    }
  });
});
