/** One real node, and a test that plays its box. */
import { expect, test } from "bun:test";
import { utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { usualCause } from "../../../../src/health/cause.ts";
import { healthFrom } from "../../../../src/health/site.ts";
import { uptimeMs } from "../../../../src/io/process/uptime.ts";
import { wordsOfInstructions } from "../../../../src/resp/site-instructions.ts";
import { clientsPassword, nodesPassword, nodesUser } from "../../../../src/secret/derived.ts";
import { newSecretText } from "../../../../src/secret/secret.ts";
import { readSecrets } from "../../../../src/secret/secret-file.ts";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { folders } from "../../../support/site/box-folder.ts";

const preload = join(import.meta.dir, "../../../support/preloads/settable-clock.ts");
const yearMs = 365 * 86_400_000;
const newFolder = folders();

async function startNode(directory, ...more) {
  const file = join(directory, "site.key");
  writeFileSync(file, newSecretText(), { mode: 0o600 });
  const { secrets } = readSecrets(file);
  const site = "--cluster-enabled yes --cluster-secret-users yes --cluster-bus-secret-file";
  const args = [...site.split(" "), file, ...more];
  const server = await startServer({
    args,
    directory,
    preload,
    env: { ATOLL_BOX: "1", ATOLL_BOX_DATABASES: "16" },
  });
  const box = await server.connect();
  const client = await server.connect();
  await box.must("AUTH", nodesUser, nodesPassword(secrets, ""));
  const password = clientsPassword(secrets[0]);
  await client.must("AUTH", password);
  const words = (instructions) => {
    const bootMs = Math.round(Date.now() - uptimeMs());
    const all = {
      health: { level: "healthy", causes: [], reason: "" },
      isUnfit: false,
      bootMs,
      ...instructions,
    };
    return ["CLUSTER", "KEEPER", "healthy", "nothing to do", ...wordsOfInstructions(all)];
  };
  const untilInfo = (text, ...command) =>
    until(async () => String(await box.call(...command)).includes(text), 20_000);
  return {
    server,
    client,
    password,
    secretFile: file,
    words,
    untilInfo,
    tell: (instructions) => box.must(...words(instructions)),
  };
}

test("no key expires by the machine's clock: not when that jumps, and not at a start", async () => {
  const directory = newFolder();
  let node = await startNode(directory);
  try {
    await node.tell();
    await node.client.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await node.untilInfo("cluster_state:ok", "CLUSTER", "INFO");
    await node.client.must("SET", "k", "v", "EX", "1000");
    writeFileSync(join(directory, "clock-error"), String(yearMs));
    // The box is silent meanwhile, and the node stops to vouch for it.
    await node.untilInfo("cluster_site_health:at-risk", "INFO", "cluster");
    expect(await node.client.must("TTL", "k")).toBeWithin(900, 1001);
    await node.client.must("SAVE");
    await node.server.stop();

    node = await startNode(directory);
    await node.untilInfo("cluster_state:ok", "CLUSTER", "INFO");
    expect(await node.client.rawCall("GET", "k")).toStartWith("-CLUSTERDOWN");
    await node.tell();
    expect(await node.client.must("TTL", "k")).toBeWithin(900, 1001);
    await node.client.must("SET", "k", "v", "PX", "50");
    await node.untilInfo("expired_keys:1", "INFO", "stats");
  } finally {
    await node.server.stop();
  }
});

/** Starts a primary at a time of the site that is `errorMs` ahead of the true one. */
async function startAt(directory, errorMs, ...more) {
  const node = await startNode(directory, ...more);
  const tellTime = (error) => node.tell({ bootMs: Math.round(Date.now() - uptimeMs() + error) });
  const hasTime = async (error) =>
    Math.abs((await node.client.must("TIME"))[0] * 1000 - Date.now() - error) < 60_000;
  await tellTime(errorMs);
  await node.client.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await node.untilInfo("cluster_state:ok", "CLUSTER", "INFO");
  return {
    ...node,
    tellTime,
    hasTime,
    async step(error) {
      await tellTime(error);
      await until(() => hasTime(error));
    },
    expectLife: async (key, seconds) =>
      expect(await node.client.must("TTL", key)).toBeWithin(seconds - 200, seconds + 2),
    [Symbol.asyncDispose]: () => node.server.stop(),
  };
}

const in1970 = () => 60_000 - Date.now();

test.each([
  ["in 1970", in1970()],
  ["a month behind", -yearMs / 12],
])(
  "a site that starts %s keeps the lives of new keys and the ends of old ones",
  async (_, error) => {
    const directory = newFolder();
    {
      await using first = await startAt(directory, 0);
      await first.client.must("SET", "old", "v", "EX", 20_000_000);
      await first.client.must("SAVE");
    }
    await using node = await startAt(directory, error);
    await node.client.must("SET", "day", "v", "EX", 86_400);
    await node.client.must("SET", "long", "v", "EX", 5_000_000);
    await node.step(0);
    await node.expectLife("day", 86_400);
    await node.expectLife("long", 5_000_000);
    await node.expectLife("old", 20_000_000);
  },
);

test("keys keep their lives through steps ahead and back, which wait for a pause", async () => {
  await using node = await startAt(newFolder(), 0);
  await node.client.must("SET", "k", "v", "EX", 1000);
  for (const error of [600_000, yearMs, 0]) {
    await node.step(error);
    await node.expectLife("k", 1000);
  }
  await node.client.must("CLIENT", "PAUSE", 60_000, "WRITE");
  await node.tellTime(yearMs);
  expect(await node.hasTime(0)).toBe(true);
  await node.client.must("CLIENT", "UNPAUSE");
  await until(() => node.hasTime(yearMs));
  await node.expectLife("k", 1000);
});

test("keys from a run in 1970 get the rest of their lives at a start with the time", async () => {
  const directory = newFolder();
  {
    await using first = await startAt(directory, in1970());
    await first.client.must("SET", "k", "v", "EX", 86_400);
    await first.client.must("SAVE");
  }
  utimesSync(join(directory, "dump.rdb"), 70, 70);
  await using node = await startAt(directory, 0);
  await node.server.untilLogged("1 expiry times were moved");
  await node.expectLife("k", 86_400);
});

test("that also holds if only the last append-only file is from 1970", async () => {
  const directory = newFolder();
  {
    await using first = await startAt(directory, in1970(), "--appendonly", "yes");
    await first.client.must("SET", "k", "v", "EX", 86_400);
  }
  utimesSync(join(directory, "appendonlydir/appendonly.aof.1.incr.aof"), 70, 70);
  await using node = await startAt(directory, 0, "--appendonly", "yes");
  await node.server.untilLogged("1 expiry times were moved");
  await node.expectLife("k", 86_400);
});

test("a site that starts a year ahead only hides its keys", async () => {
  const directory = newFolder();
  {
    await using first = await startAt(directory, 0);
    await first.client.must("SET", "k", "v", "EX", 1000);
    await first.client.must("SAVE");
  }
  await using node = await startAt(directory, yearMs);
  await node.server.untilLogged("The clock has skipped");
  expect(await node.client.must("GET", "k")).toBeNull();
  await node.step(0);
  await node.expectLife("k", 1000);
});

test("a node that is never told the time serves in the end, and only its box may tell it", async () => {
  const node = await startNode(newFolder());
  try {
    await node.client.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await node.untilInfo("OK", "SET", "k", "v");
    expect(await node.client.rawCall(...node.words())).toStartWith("-ERR only the box");
    await node.tell({ ip: "192.0.2.7" });
    expect(String(await node.client.must("CLUSTER", "NODES"))).toContain(" 192.0.2.7:");
    await node.client.must("CONFIG", "SET", "cluster-announce-ip", "192.0.2.8");
    expect(String(await node.client.must("CLUSTER", "NODES"))).toContain(" 192.0.2.8:");
    await node.client.must("CLIENT", "PAUSE", "60000", "WRITE");
    await node.untilInfo("cluster_site_refusal:pause", "INFO", "cluster");
    await node.client.must("CLIENT", "UNPAUSE");
    await node.client.must("CONFIG", "SET", "maxmemory", "1");
    await node.untilInfo("cluster_site_refusal:memory", "INFO", "cluster");
  } finally {
    await node.server.stop();
  }
});

test("clients get only the databases that the whole site has, and those with keys", async () => {
  const port = freePorts(1);
  const node = await startNode(
    newFolder(),
    "--cluster-databases",
    "64",
    "--cluster-plain-port",
    `${port}`,
  );
  try {
    expect(await node.client.rawCall("SELECT", "16")).toContain("out of range");
    await node.tell({ databases: 64 });
    await node.client.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await node.client.must("SELECT", "20");
    await node.untilInfo("cluster_state:ok", "CLUSTER", "INFO");
    await node.client.must("SET", "k", "v");
    await node.tell({ databases: 16 });
    const plain = await RespClient.connect({ port });
    await plain.must("AUTH", node.password);
    await plain.must("SELECT", "20");
    for (const client of [plain, node.client])
      expect(await client.rawCall("SELECT", "21")).toContain("out of range: some boxes");
    await node.tell({ databases: 64 });
    await plain.must("SELECT", "63");
    plain.close();
  } finally {
    await node.server.stop();
  }
});

test("a node ignores the nodes of a refused box, until they are no longer named", async () => {
  const node = await startNode(newFolder());
  try {
    const other = await startServer({
      args: ["--cluster-enabled", "yes", "--cluster-bus-secret-file", node.secretFile],
    });
    try {
      const peer = await other.connect();
      const refusedNodeIds = [String(await peer.must("CLUSTER", "MYID"))];
      await node.tell({ refusedNodeIds });
      const meet = () => peer.must("CLUSTER", "MEET", "127.0.0.1", node.server.port);
      await meet();
      await until(async () =>
        String(await peer.must("CLUSTER", "INFO")).includes("cluster_stats_messages_meet_sent"),
      );
      // The sender gives up a handshake that gets no answer.
      await peer.must("CONFIG", "SET", "cluster-node-timeout", "1000");
      await until(async () => !String(await peer.must("CLUSTER", "NODES")).includes("handshake"));
      expect(String(await node.client.must("CLUSTER", "INFO"))).toContain("cluster_known_nodes:1");
      await node.tell();
      await peer.must("CONFIG", "SET", "cluster-node-timeout", "60000");
      await meet();
      await node.untilInfo(refusedNodeIds[0], "CLUSTER", "NODES");
    } finally {
      await other.stop();
    }
  } finally {
    await node.server.stop();
  }
});

test("an earlier risk does not hide that the node's box is silent", async () => {
  const node = await startNode(newFolder());
  try {
    await node.client.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await node.tell({ health: healthFrom("at-risk", [usualCause("backup-overdue", {})]) });
    const reason = "reason:the box of this node is silent; the backup is overdue";
    await node.untilInfo(reason, "INFO", "cluster");
    expect(String(await node.client.must("INFO", "cluster"))).toContain("site_health:at-risk");
  } finally {
    await node.server.stop();
  }
});
