/** The actions on real clusters, over HTTP. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrivateKey } from "node:crypto";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { actionCommands, rightName } from "../../../../../src/dashboard/action-rights.ts";
import type { Action } from "../../../../../src/dashboard/protocol.ts";
import { nodeAt, slotCountOf } from "../../../../../src/deployment/fleet.ts";
import { descriptorTargets } from "../../../../../src/io/process/open-files.ts";
import { TestCluster, useExecutable } from "../../../../support/cluster/cluster.ts";
import {
  DashboardClient,
  DashboardCluster,
  dashboardArgs,
  startDashboard,
} from "../../../../support/dashboard/dashboard.ts";
import { outcomeOf, untilCensus, untilJob } from "../../../../support/dashboard/jobs.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { freePorts } from "../../../../support/run/ports.ts";
import { describeWithLater } from "../../../../support/servers/later-servers.ts";
import { describeWithRedis } from "../../../../support/servers/oracle.ts";
import { startServer, until } from "../../../../support/servers/server.ts";
import { TestAuthority } from "../../../../support/servers/tls.ts";

const password = "pass w\xc3\xb6rd";
const keys = Array.from({ length: 2000 }, (_, index) => `key:${index}`);

/** Has the rights of the table and no others, so that the tests show that these are enough. */
async function addOperator(cluster: TestCluster, user: string): Promise<void> {
  const names = Object.values(actionCommands.cluster).flat().map(rightName);
  for (const member of cluster.members) {
    const known = names.filter(
      (name) => member.kind === "atoll" || !/slotmig|migrat.../.test(name.split(" ")[0]!),
    );
    const rights = known.map((name) => `+${name.split(" ")[0]}`);
    const secret = Buffer.from(`>${password}`, "latin1");
    await member.must("ACL", "SETUSER", user, "on", secret, "~*", ...rights);
  }
}

async function callForEachKey(cluster: TestCluster, wordsOf: (key: string) => string[]) {
  // A member without a connection would open one for each of the concurrent calls.
  for (const member of cluster.runningMembers) await member.must("PING");
  return Promise.all(keys.map((key) => cluster.callCluster(...wordsOf(key))));
}

async function fill(cluster: TestCluster): Promise<void> {
  await callForEachKey(cluster, (key) => ["SET", key, key]);
}

async function expectAllKeys(cluster: TestCluster): Promise<void> {
  const values = await callForEachKey(cluster, (key) => ["GET", key]);
  expect(values).toEqual(keys);
}

describe("six nodes under load", () => {
  let fleet: DashboardCluster;
  let spare: TestCluster;
  let client: DashboardClient;
  const address = (index: number) => fleet.member(index).address;
  const port = (index: number) => fleet.member(index).port;
  const run = async (action: Action, silentCount = 0) => {
    await untilCensus(client, silentCount);
    return outcomeOf(client, action);
  };
  const seen = async (at: string) => nodeAt(await client.call("site", null), at);

  beforeAll(async () => {
    fleet = await DashboardCluster.start();
    spare = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: scaled(3000) });
    // Its name looks like an option of the tool.
    for (const cluster of [fleet.cluster, spare]) await addOperator(cluster, "--force");
    await fleet.onAll(
      "ACL",
      "SETUSER",
      "reader",
      "on",
      ">r",
      "~*",
      "+@read",
      "+info",
      "+cluster|nodes",
    );
    await fleet.onAll("ACL", "SETUSER", "shop", "on", ">s", "~shop:*", "+@all");
    await fill(fleet.cluster);
    client = await fleet.client().logIn("--force", password);
  });
  afterAll(() => Promise.all([fleet.stop(), spare.stop()]));

  test("a failover, which is logged, and hidden from a user who may only read", async () => {
    const action: Action = { kind: "failover", replica: address(4), mode: "safe" };
    const reader = await fleet.client().logIn("reader", "r");
    await expect(reader.call("start-job", action)).rejects.toThrow(
      "403 This user may not run cluster|failover.",
    );
    expect(await run(action)).toBe(
      `done: ${port(4)} is now the primary of 5,462 slots, in place of ${port(1)}.`,
    );
    expect((await seen(address(4)))?.role).toBe("primary");
    expect(await reader.call("job", null)).toBeNull();
    await fleet.member(0).running.untilLogged("Dashboard: failover done");
    expect(fleet.member(0).log).toContain(`user '--force' at 127.0.0.1 starts {"kind":"failover"`);
    expect(fleet.member(0).log).not.toContain("pass w");
  });

  test("a user who has only some keys may not move slots", async () => {
    const shop = await fleet.client().logIn("shop", "s");
    await expect(shop.call("start-job", { kind: "rebalance" })).rejects.toThrow(
      "403 This user may not run migrate for all keys, restore-asking for all keys.",
    );
  });

  test("a node that cannot be added is named with the cause", async () => {
    const add = (typed: string) => run({ kind: "add-node", address: typed, primary: null });
    await expect(add("--cluster-yes")).rejects.toThrow("409 Give the address as host:port");
    const unused = `127.0.0.1:${freePorts(1)}`;
    expect(await add(unused)).toBe(`failed: Cannot connect to ${unused}: Connection refused.`);
    expect((await untilJob(client)).lines.join("\n")).toContain(`>>> Adding node ${unused}`);
    const single = await startServer();
    try {
      const at = `127.0.0.1:${single.port}`;
      expect(await add(at)).toStartWith(`failed: ${at} cannot be added. The node does not accept`);
      expect(
        await outcomeOf(fleet.client(), { kind: "add-node", address: at, primary: null }),
      ).toBe(`failed: Node ${at} runs without "cluster-enabled yes".`);
    } finally {
      await single.stop();
    }
  });

  test("a primary and its replica are added, get their share, and are removed again", async () => {
    const primary = spare.member(0);
    const replica = spare.member(1);
    expect(await run({ kind: "add-node", address: primary.address, primary: null })).toStartWith(
      `done: ${primary.address} has joined as a primary without slots.`,
    );
    expect(
      await run({ kind: "add-node", address: replica.address, primary: primary.address }),
    ).toBe(`done: ${replica.address} has joined as a replica of ${primary.port}.`);
    await untilCensus(client);
    await client.call("start-job", { kind: "rebalance" });
    await expect(client.call("start-job", { kind: "save", nodes: [address(0)] })).rejects.toThrow(
      "409 Another action is running.",
    );
    expect(await untilJob(client)).toMatchObject({
      summary: "4,096 slots have moved. Each primary has its share.",
      progress: { done: 4096, total: 4096, unit: "slots" },
    });
    expect(slotCountOf((await seen(primary.address))!)).toBe(4096);
    await expect(run({ kind: "rebalance" })).rejects.toThrow("Nothing needs to move.");

    expect(await run({ kind: "remove-node", node: primary.address })).toBe(
      `done: ${primary.port} has left the cluster. It is empty, and can be shut down.`,
    );
    expect(await primary.clusterNodes()).toHaveLength(1);
    expect(await primary.must("DBSIZE")).toBe(0);
    await until(async () => (await seen(replica.address))?.primary != null, 20_000);
    await expectAllKeys(fleet.cluster);
  });

  test("a silent node is removed", async () => {
    const dead = spare.member(1);
    process.kill(dead.pid, "SIGSTOP");
    await until(async () => (await seen(dead.address))?.standing === "failed", 20_000);
    expect(await run({ kind: "remove-node", node: dead.address }, 1)).toContain(
      "has left the cluster. It could not be told about its removal, so delete its nodes.conf",
    );
    expect(await seen(dead.address)).toBeUndefined();
  });

  test("all nodes save", async () => {
    const nodes = fleet.cluster.members.map((member) => member.address);
    expect(await run({ kind: "save", nodes })).toBe("done: 6 nodes have saved their data.");
    for (const { directory } of fleet.cluster.members)
      expect(readFileSync(join(directory, "dump.rdb"), "latin1")).toContain("key:");
  });

  test("the node that serves the page is removed", async () => {
    expect(await run({ kind: "remove-node", node: address(0) })).toContain(
      `done: ${port(0)} has left the cluster. It serves this page`,
    );
    expect((await client.call("site", null)).nodes).toHaveLength(1);
    const rest = await fleet.member(2).clusterNodes();
    expect([rest.length, rest.filter(({ slots }) => slots.length > 0).length]).toEqual([5, 2]);
  });
});

describeWithRedis("slots that move one by one", () => {
  let fleet: DashboardCluster;
  beforeAll(async () => {
    const kinds = ["atoll", "redis"] as const;
    fleet = await DashboardCluster.start({
      kinds,
      primaries: 2,
      hasLoad: false,
      nodeTimeoutMs: scaled(15_000),
    });
    await addOperator(fleet.cluster, "operator");
    await fill(fleet.cluster);
  });
  afterAll(() => fleet.stop());

  async function begin(): Promise<{ client: DashboardClient; id: number; toolPid: string }> {
    await fleet.cluster.untilOk();
    await fleet.cluster.untilAgreed();
    const client = await fleet.client().logIn("operator", password);
    await untilCensus(client);
    await client.call("start-job", { kind: "remove-node", node: fleet.member(1).address });
    const { id } = await untilJob(client, ({ progress }) => (progress?.done ?? 0) > 20);
    const { pid } = fleet.member(0);
    return {
      client,
      id,
      toolPid: readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1").trim(),
    };
  }

  async function expectNoOpenSlot(): Promise<void> {
    for (const member of fleet.cluster.members)
      expect((await member.viewOf(member))?.openSlots).toEqual([]);
  }

  test("the password is not in the tool's command line or environment; a user stops it", async () => {
    const { client, id, toolPid } = await begin();
    expect(readFileSync(`/proc/${toolPid}/cmdline`, "latin1")).toMatch(/rebalance(?!.*pass w)/s);
    expect(readFileSync(`/proc/${toolPid}/environ`, "latin1")).not.toMatch(
      /(?:^|\0)(?:PATH|HOME)=|pass w/,
    );
    expect(readFileSync(`/proc/${toolPid}/oom_score_adj`, "latin1")).toBe("1000\n");
    const ofNode = [...descriptorTargets(fleet.member(0).pid).values()];
    const shared = [...descriptorTargets(Number(toolPid)).values()].filter(
      (target) => target.startsWith("socket:") && ofNode.includes(target),
    );
    expect(shared).toEqual([]);
    await client.call("stop-job", id);
    expect((await untilJob(client)).state).toBe("stopped");
    await expectNoOpenSlot();
    await expectAllKeys(fleet.cluster);
  });

  test("a shutdown first ends the tool, between two slots", async () => {
    const { toolPid } = await begin();
    expect(await fleet.member(0).running.signal("SIGTERM")).toBe(0);
    expect(() => process.kill(Number(toolPid), 0)).toThrow();
    await fleet.member(0).running.outputEnded;
    expect(fleet.member(0).log).toContain("Stopping the dashboard's action before shutting down.");
    await fleet.member(0).start();
    await expectNoOpenSlot();
  });
});

describeWithLater(["redis8", "valkey9"], "beside Redis 8 and Valkey", () => {
  test("Redis takes over from Atoll and saves; the keys of Valkey are not sent to it", async () => {
    const kinds = ["atoll", "valkey9", "valkey9", "redis8"] as const;
    const fleet = await DashboardCluster.start({
      kinds,
      hasLoad: false,
      nodeTimeoutMs: scaled(10_000),
    });
    try {
      await fill(fleet.cluster);
      const client = fleet.client();
      const valkey = fleet.member(1);
      const redis = fleet.member(3);
      const run = (action: Action) => untilCensus(client).then(() => outcomeOf(client, action));
      const failOverTo = async ({ address }: { address: string }) => {
        await fleet.cluster.untilInSync();
        return run({ kind: "failover", replica: address, mode: "safe" });
      };
      const removal: Action = { kind: "remove-node", node: valkey.address };
      const save: Action = { kind: "save", nodes: [redis.address, valkey.address] };
      expect(await failOverTo(redis)).toStartWith("done: ");
      expect(await run(save)).toStartWith("done: ");
      await expect(run(removal)).rejects.toThrow(/^409 .*Redis.* cannot read the keys of .*Valkey/);
      expect(await failOverTo(fleet.member(0))).toStartWith("done: ");
    } finally {
      await fleet.stop();
    }
  });
});

test("with TLS the tool uses the node's certificate, and checks the names of peers", async () => {
  const authority = new TestAuthority();
  authority.issue("stranger", { hosts: ["stranger.test"] });
  const locked = {
    type: "pkcs8",
    format: "pem",
    cipher: "aes-256-cbc",
    passphrase: "open",
  } as const;
  writeFileSync(
    authority.path("locked.key"),
    createPrivateKey(authority.client.key).export(locked),
  );
  const identity = [
    ...["--tls-client-cert-file", authority.path("client.crt")],
    ...[
      "--tls-client-key-file",
      authority.path("locked.key"),
      "--tls-client-key-file-pass",
      "open",
    ],
  ];
  const httpPort = freePorts(1);
  const stranger = ["cert", "key"].flatMap((kind) => [
    `--tls-${kind}-file`,
    authority.path(`stranger.${kind === "cert" ? "crt" : "key"}`),
  ]);
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll", "atoll"],
    places: Array(3).fill({ host: "127.0.0.1", tls: authority.clientOptions }),
    args: [...authority.serverArguments, "--tls-cluster", "yes", "--tls-replication", "yes"],
    ownArgs: {
      0: [...dashboardArgs(httpPort), ...identity, "--tls-expected-peer-name", "127.0.0.1"],
    },
  });
  try {
    await cluster.member(0).must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    const client = new DashboardClient(httpPort);
    const add = (index: number) =>
      outcomeOf(client, {
        kind: "add-node",
        address: cluster.member(index).address,
        primary: null,
      });
    expect(await add(1)).toStartWith("done: ");
    // Now the tool reads two passwords.
    await addOperator(cluster, "operator");
    await client.logIn("operator", password);
    await cluster.member(2).must("CONFIG", "SET", ...stranger.map((it) => it.replace(/^--/, "")));
    expect(await add(2)).toMatch(/^failed: .*tls-expected-peer-name/);
  } finally {
    await cluster.stop();
    authority.remove();
  }
});

test("with TLS and a password: the census, a failover and a rebalance; the tool keeps to tls-protocols", async () => {
  const authority = new TestAuthority();
  const httpPort = freePorts(1);
  const cluster = await TestCluster.start({
    kinds: Array(5).fill("atoll"),
    places: Array(5).fill({ host: "127.0.0.1", tls: authority.clientOptions }),
    args: [...authority.serverArguments, "--tls-cluster", "yes", "--tls-replication", "yes"],
    ownArgs: { 0: dashboardArgs(httpPort) },
    nodeTimeoutMs: scaled(10_000),
  });
  try {
    await cluster.form(3, (index) => (index === 3 ? 0 : null));
    await fill(cluster);
    await addOperator(cluster, "operator");
    for (const member of cluster.members)
      await member.must("CONFIG", "SET", "masterauth", "secret", "requirepass", "secret");
    const client = await new DashboardClient(httpPort).logIn("operator", password);
    const run = async (action: Action) => {
      await untilCensus(client);
      return outcomeOf(client, action);
    };
    const failover = (index: number) =>
      run({ kind: "failover", replica: cluster.member(index).address, mode: "safe" });
    expect(await failover(3)).toStartWith("done: ");
    await cluster.untilAgreed();
    expect(await run({ kind: "rebalance" })).toStartWith("done: 4,096 slots");
    await expectAllKeys(cluster);
    // The census keeps these connections. Those from before may have been idle for too long.
    await untilCensus(client);
    await cluster.member(0).must("CONFIG", "SET", "tls-protocols", "TLSv1.3");
    await cluster.member(3).must("CONFIG", "SET", "tls-protocols", "TLSv1.2");
    const removal = await run({ kind: "remove-node", node: cluster.member(4).address });
    expect(removal).toStartWith("failed: ");
    expect(JSON.stringify(await client.call("job", null))).toContain("protocol version");
  } finally {
    await cluster.stop();
    authority.remove();
  }
});

test.each(["from source", "as redis-server, after an upgrade"])(
  "the tool starts %s",
  async (way) => {
    const directory = mkdtempSync(join(tmpdir(), "atoll-jobs-"));
    const program = join(directory, "redis-server");
    const isCopy = way !== "from source";
    if (isCopy) copyFileSync(await useExecutable(), program);
    const port = freePorts(1);
    const httpPort = freePorts(1);
    const command = [
      ...(isCopy
        ? [program]
        : [process.execPath, join(import.meta.dir, "../../../../../src/main.ts")]),
      ...["--port", `${port}`, "--dir", directory, "--cluster-enabled", "yes"],
      ...dashboardArgs(httpPort),
    ];
    const { server, client } = await startDashboard({ command, port, httpPort, directory });
    try {
      rmSync(program, { force: true });
      writeFileSync(program, "another program", { mode: 0o755 });
      const address = `127.0.0.1:${freePorts(1)}`;
      expect(await outcomeOf(client, { kind: "add-node", address, primary: null })).toBe(
        "failed: Not all 16384 slots are covered by nodes.",
      );
    } finally {
      await server.stop();
      rmSync(directory, { recursive: true });
    }
  },
);
