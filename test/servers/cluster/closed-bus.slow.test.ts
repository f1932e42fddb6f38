/** Nodes without the secret, and messages that were tampered with, must change nothing in a closed cluster. */
import { describe, expect, test } from "bun:test";
import { connect, createServer, type Socket } from "node:net";
import { encodeMessage } from "../../../src/cluster/bus/encode.ts";
import { unprovenLinksMax } from "../../../src/secret/limits.ts";
import { SealedLink } from "../../../src/secret/sealed.ts";
import { Secret } from "../../../src/secret/secret.ts";
import type { ClusterMember } from "../../support/cluster/cluster.ts";
import { plainMessage } from "../../support/cluster/messages.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { BUS_PORT_OFFSET, freePort } from "../../support/run/ports.ts";
import { untilPongs } from "../../support/servers/barriers.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { spawnServer, until } from "../../support/servers/server.ts";
import { TestAuthority } from "../../support/servers/tls.ts";
import {
  atolls,
  busField,
  expectNoFailover,
  newer,
  nodesSeenBy,
  older,
  refusalsLoggedBy,
  untilBusField,
  useClusters,
} from "./closed-bus.ts";

const { files, start } = useClusters();
const secret = files.argumentsFor("site", older);

function untilRefused(member: ClusterMember, count: number): Promise<void> {
  const isReached = async () => Number(await busField(member, "links_refused")) >= count;
  return until(isReached, 20_000, () => `${count} refusals; the log:\n${member.log}`);
}

describe("a stranger changes nothing, and both logs name the address once", () => {
  async function meetStranger(kind, args, ownCause, strangerCause) {
    const cluster = await start({ kinds: atolls(2), args: [...secret, "--cluster-bus-site", "a"] });
    await cluster.form(2);
    const member = cluster.member(0);
    const stranger = (await start({ kinds: [kind], args })).member(0);
    await stranger.must("CLUSTER", "SET-CONFIG-EPOCH", 99);
    await stranger.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
    const before = await nodesSeenBy(member);
    await stranger.must("CLUSTER", "MEET", member.host, member.port);
    await untilRefused(member, 3);
    expect(await nodesSeenBy(member)).toEqual(before);
    // An operator's MEET adds a line only until its handshake has timed out.
    await member.must("CLUSTER", "MEET", stranger.host, stranger.port);
    await cluster.untilAllKnow(2);
    expect(await nodesSeenBy(member)).toEqual(before);
    expect(refusalsLoggedBy(member)).toEqual([
      expect.stringContaining(`127.0.0.1: it ${ownCause}`),
    ]);
    if (kind !== "atoll") return;
    expect(refusalsLoggedBy(stranger)).toEqual([expect.stringContaining(strangerCause)]);
  }

  test("no secret", () => meetStranger("atoll", [], "has no secret", "asks for a secret"));
  test("a wrong secret", () =>
    meetStranger(
      "atoll",
      files.argumentsFor("wrong", newer),
      "has another secret",
      "another secret",
    ));
  test("another site", () =>
    meetStranger(
      "atoll",
      [...secret, "--cluster-bus-site", "b"],
      "belongs to another",
      "another site",
    ));
  testWithLater(["valkey9"], "Valkey", () => meetStranger("valkey9", [], "has no secret", ""));
});

/** Passes connections on to a bus port. `change` gets what the connecting side sends, and its number on that link. */
async function startRelay(busPort: number) {
  const sockets = new Set<Socket>();
  const relay = {
    port: freePort(),
    recorded: [] as Buffer[][],
    change: (chunk: Buffer, _index: number, _back: Socket): Uint8Array[] => [chunk],
    cutAll() {
      for (const socket of sockets) socket.destroy();
    },
    [Symbol.dispose]() {
      server.close();
      relay.cutAll();
    },
  };
  const server = createServer((near) => {
    const far = connect(busPort, "127.0.0.1");
    const chunks: Buffer[] = [];
    relay.recorded.push(chunks);
    near.on("data", (chunk: Buffer) => {
      for (const part of relay.change(chunk, chunks.push(chunk) - 1, near)) far.write(part);
    });
    far.pipe(near);
    near.on("close", () => far.end());
    for (const socket of [near, far]) sockets.add(socket.on("error", () => near.destroy()));
  });
  await new Promise<void>((resolve) => server.listen(relay.port, "127.0.0.1", resolve));
  return relay;
}

/** Sends bytes to a node's bus, and waits until the node has closed the connection. */
function sendUntilClosed(member: ClusterMember, bytes: Uint8Array): Promise<unknown> {
  const socket = connect(member.port + BUS_PORT_OFFSET, "127.0.0.1");
  socket.on("error", () => undefined).resume();
  socket.write(bytes);
  return new Promise((resolve) => socket.on("close", resolve));
}

test("recorded, altered, repeated, reordered, cut and reflected messages change nothing", async () => {
  const cluster = await start({ kinds: atolls(2), args: secret, nodeTimeoutMs: scaled(15_000) });
  const [sender, receiver] = cluster.members;
  using relay = await startRelay(receiver.port + BUS_PORT_OFFSET);
  await receiver.must("CONFIG", "SET", "cluster-announce-bus-port", relay.port);
  await cluster.form(2);
  await until(() => relay.recorded.some((chunks) => chunks.length > 2), 20_000);
  const views = () => Promise.all(cluster.members.map(nodesSeenBy));
  const before = await views();

  await sendUntilClosed(receiver, Buffer.concat(relay.recorded.find((it) => it.length > 2)));
  await untilRefused(receiver, 1);

  let held: Buffer | undefined;
  const changes: Record<string, typeof relay.change> = {
    // In a full message, the sender then claims every slot, with a high epoch.
    altered: (chunk) => [
      Uint8Array.from(chunk)
        .fill(1, 4 + 26, 4 + 32)
        .fill(255, 4 + 80, 4 + 2128),
    ],
    repeated: (chunk) => [chunk, chunk],
    cut: (chunk) => [chunk.subarray(0, -100)],
    reordered: (chunk) => {
      const parts = held === undefined ? [] : [chunk, held];
      held = held === undefined ? chunk : undefined;
      return parts;
    },
    reflected: (chunk, _index, back) => {
      back.write(chunk);
      return [];
    },
  };
  for (const [name, change] of Object.entries(changes)) {
    const victim = name === "reflected" ? sender : receiver;
    const count = Number(await busField(victim, "links_refused"));
    // Only one link suffers. If the next one lost its PING too, no later message would reveal that.
    let target: Socket | undefined;
    relay.change = (chunk, index, back) => {
      target ??= back;
      return index < 2 || back !== target ? [chunk] : change(chunk, index, back);
    };
    await until(async () => {
      // These keep messages coming while a ping has no answer. They are long enough for each of the changes.
      await sender.must("PUBLISH", "channel", name.padEnd(2200));
      return Number(await busField(victim, "links_refused")) > count;
    }, 20_000);
    relay.change = (chunk) => [chunk];
    await untilPongs(sender, 1);
    expect(await views(), name).toEqual(before);
  }
  expect(refusalsLoggedBy(receiver)).toEqual([
    expect.stringContaining("another secret"),
    expect.stringContaining("altered on its way"),
  ]);
});

test("a message is read only with a right tag, also after a right proof", async () => {
  const member = (await start({ kinds: atolls(1), args: secret })).member(0);
  const meet = encodeMessage(plainMessage({ type: "meet", gossip: [], extensions: {} }));
  const sendMeet = async (change: (record: Uint8Array) => Uint8Array) => {
    const options = { secrets: [new Secret(older)], purpose: "bus", recordBytesMax: 10_000 };
    const link = new SealedLink({ role: "connecting", ...options });
    const socket = connect(member.port + BUS_PORT_OFFSET, "127.0.0.1");
    socket.write(link.hello);
    for await (const chunk of socket) {
      const { reply, records } = link.receive(chunk);
      if (records.length > 0) break;
      socket.write(reply ?? change(link.seal(meet)));
    }
    return (await member.clusterNodes()).length;
  };
  expect(await sendMeet((record) => record.fill(0, record.length - 4))).toBe(1);
  expect(await sendMeet((record) => record)).toBe(2);
});

test("silent strangers do not keep members out, are unknown to the cluster, and are closed", async () => {
  const cluster = await start({ kinds: atolls(2), args: secret });
  const member = cluster.member(0);
  const strangers = Array.from({ length: unprovenLinksMax + 20 }, () =>
    connect({ port: member.port + BUS_PORT_OFFSET, host: "127.0.0.1", localAddress: "127.0.0.9" })
      .on("error", () => undefined)
      .resume(),
  );
  const closedCount = () => strangers.filter(({ destroyed }) => destroyed).length;
  await until(() => closedCount() >= 20, 20_000);
  expect((await member.fields("clients")).get("cluster_connections")).toBe("0");
  await cluster.form(2);
  await until(() => closedCount() === strangers.length, 20_000);
  expect(refusalsLoggedBy(member)).toEqual([]);
});

test("a node in a long script accepts a sealed link, and answers on it", async () => {
  const args = [...secret, "--busy-reply-threshold", "10"];
  const cluster = await start({ kinds: atolls(2), args, nodeTimeoutMs: scaled(15_000) });
  await cluster.form(2);
  const [busy, other] = cluster.members;
  await other.kill();
  const client = await busy.running.connect();
  client.call("EVAL", "while true do end", "0").catch(() => undefined);
  await until(async () => String(await busy.call("PING")).includes("BUSY"), 20_000);
  await other.start();
  await untilPongs(other, 1);
  await busy.must("SCRIPT", "KILL");
  client.close();
});

test("a closed cluster with TLS carries long messages, and fails over", async () => {
  const authority = new TestAuthority();
  const tls = [...authority.serverArguments, "--tls-cluster", "yes", "--tls-replication", "yes"];
  const places = atolls(4).map(() => ({ host: "127.0.0.1", tls: authority.clientOptions }));
  const cluster = await start({
    kinds: atolls(4),
    args: [...secret, ...tls],
    places,
  });
  await cluster.form(3);
  await untilBusField(cluster.member(0), "links_sealed", 6);
  const listener = await cluster.member(1).running.connect();
  await listener.call("SUBSCRIBE", "news");
  const text = "0123456789".repeat(300_000);
  await cluster.member(0).must("PUBLISH", "news", text);
  expect(await listener.next()).toEqual(["message", "news", text]);
  listener.close();
  await cluster.member(0).kill();
  const role = async () => (await cluster.member(3).fields("replication")).get("role");
  await until(async () => (await role()) === "master", 30_000);
  authority.remove();
});

describe("a running cluster is closed node by node", () => {
  async function closeAll(cluster, giveSecret: (member: ClusterMember) => Promise<unknown>) {
    await cluster.form(3);
    const before = await nodesSeenBy(cluster.member(0));
    expect(String(await cluster.member(0).must("CLUSTER", "INFO"))).not.toContain("cluster_bus_");
    for (const [index, member] of cluster.members.entries()) {
      await giveSecret(member);
      await untilBusField(member, "links_sealed", 2 * index);
      await untilBusField(member, "links_open", 2 * (cluster.members.length - 1 - index));
      await untilPongs(member, 2);
    }
    for (const member of cluster.members) {
      await untilBusField(member, "links_open", 0);
      await member.must("CONFIG", "SET", "cluster-bus-accept-open", "no");
    }
    await cluster.untilOk();
    expect(await nodesSeenBy(cluster.member(0))).toEqual(before);
    expectNoFailover(cluster);
  }
  const accepting = ["cluster-bus-accept-open", "yes", "cluster-bus-secret-file", secret[1]];

  test("by CONFIG SET", async () =>
    closeAll(await start({ kinds: atolls(4) }), (member) =>
      member.must("CONFIG", "SET", ...accepting),
    ));

  testWithLater(["redis8", "valkey9"], "by restarts, from Redis and Valkey", async () => {
    const kinds = ["atoll", "redis8", "valkey9", "atoll"] as const;
    await closeAll(await start({ kinds, nodeTimeoutMs: scaled(15_000) }), async (member) => {
      await member.running.signal("SIGTERM");
      member.kind = "atoll";
      member.args.push(...secret, "--cluster-bus-accept-open", "yes");
      await member.start();
    });
  });

  test("and the open links end when they are no longer accepted", async () => {
    const ownArgs = { 0: [...secret, "--cluster-bus-accept-open", "yes"] };
    const cluster = await start({ kinds: atolls(2), ownArgs });
    await cluster.form(2);
    const member = cluster.member(0);
    await untilBusField(member, "links_open", 2);
    const protect = ["CONFIG", "SET", "cluster-bus-port-protected-mode", "yes"];
    expect(String(await member.call(...protect))).toContain(
      "protected-mode is enabled but tls-cluster",
    );
    await member.must("CONFIG", "SET", "cluster-bus-accept-open", "no");
    expect(await busField(member, "links_open")).toBe("0");
    await untilRefused(member, 2);
    await member.must(...protect);
    for (const change of [
      ["cluster-bus-accept-open", "yes"],
      ["cluster-bus-secret-file", ""],
    ])
      expect(String(await member.call("CONFIG", "SET", ...change))).toContain("protected-mode is");
    const missing = await member.call("CONFIG", "SET", "cluster-bus-secret-file", "missing.key");
    expect(String(missing)).toContain("missing.key does not exist");
    expect(await busField(member, "secrets")).toBe("1");
  });
});

test.each([
  [files.argumentsFor("short", "hunter2"), "fewer than 32 characters in line 1"],
  [["--cluster-bus-secret-file", "."], "is a directory"],
  [["--cluster-bus-secret-file", older], "A secret was given instead of the path of a secret file"],
  [["--cluster-bus-secret-file", `${older.slice(0, -1)}\r`], "A secret was given instead"],
  [["--include", files.write("included", older)], ">>> '(redacted)'"],
  [["--cluster-bus-secret", older], "cluster-bus-secret (redacted)"],
  [["--cluster-secret-users", "yes"], "cluster-secret-users needs cluster-bus-secret-file"],
  [["--cluster-bus-site", "a"], "cluster-bus-site needs cluster-bus-secret-file"],
])("start %# stops with its cause, and quotes no secret", async (args, cause) => {
  const server = await spawnServer({ cluster: true, args });
  await server.outputEnded;
  expect(await server.process.exited).toBe(1);
  await server.stop();
  await server.untilLogged(cause);
  expect(server.log).not.toMatch(/hunter2|atoll1-/);
});
