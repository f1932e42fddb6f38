/**
 * Sends invalid data to the client port and the bus port. The node must reply with Redis's error where Redis has one,
 * close the connection, keep running and release all memory.
 */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { Prng } from "../../../src/base/prng.ts";
import { encodeMessage } from "../../../src/cluster/bus/encode.ts";
import { HEADER_BYTES, Header } from "../../../src/cluster/bus/layout.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { plainMessage } from "../../support/cluster/messages.ts";
import { effort } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { testSeed as seed } from "../../support/run/seed.ts";
import { pace, within } from "../../support/run/time.ts";
import { testWithTools } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";

const ANSWER_TIMEOUT_MS = 5000;
const CONNECTIONS = effort(500, 3000);
const AT_ONCE = 25;
/**
 * Resident memory varies by itself: the host's garbage is collected, and pages are returned to the system, at irregular
 * times.
 */
const RSS_GROWTH_MAX_BYTES = 24 * 1024 * 1024;

/**
 * Sends `bytes`, and returns everything received until the server closes the connection. With `end`, our side of the
 * connection is closed after the bytes.
 */
function sendTo(port: number, bytes: Uint8Array | string, end: boolean): Promise<string> {
  const answer = new Promise<string>((resolve) => {
    const socket = connect({ port, host: "127.0.0.1" });
    let text = "";
    socket.on("data", (chunk) => {
      text += chunk.toString("latin1");
    });
    socket.on("error", () => resolve(text));
    socket.on("close", () => resolve(text));
    socket.on("connect", () => {
      if (end) socket.end(bytes);
      else socket.write(bytes);
    });
  });
  return within(answer, ANSWER_TIMEOUT_MS, "the end of a connection");
}

/** Calls `body` with 0, 1, 2 ... `count` - 1, a few at a time. */
async function times(count: number, body: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let index = next++; index < count; index = next++) await body(index);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}

function encodePing(): Uint8Array {
  return encodeMessage(plainMessage({ type: "ping", gossip: [], extensions: {} }));
}

/** Protocol errors. The server sends the error and closes the connection. */
const protocolErrors: Readonly<Record<string, readonly [input: string, error: string]>> = {
  "a count that is no number": ["*abc\r\n", "invalid multibulk length"],
  "a count beyond 32 bits": ["*99999999999\r\n", "invalid multibulk length"],
  "an argument without its mark": ["*1\r\nPING\r\n", "expected '$', got 'P'"],
  "a negative bulk length": ["*1\r\n$-5\r\n", "invalid bulk length"],
  "a bulk length beyond 512 MB": ["*1\r\n$536870913\r\n", "invalid bulk length"],
  "a bulk length that is no number": ["*1\r\n$4x\r\n", "invalid bulk length"],
  "a count without an end": [`*${"1".repeat(70_000)}`, "too big mbulk count string"],
  "a bulk length without an end": [`*1\r\n$${"1".repeat(70_000)}`, "too big bulk count string"],
  "an inline request without an end": ["x".repeat(70_000), "too big inline request"],
  "unbalanced quotes": ['SET "a b\r\n', "unbalanced quotes in request"],
};

describe("invalid input", () => {
  let cluster: TestCluster;
  let node: ClusterMember;

  beforeAll(async () => {
    cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: scaled(15_000) });
    await cluster.form(2);
    node = cluster.member(0);
  });

  afterAll(() => cluster.stop());

  /** Returns the figures that must not grow. */
  async function held() {
    const clients = await node.fields("clients");
    const memory = await node.fields("memory");
    return {
      descriptors: readdirSync(`/proc/${node.pid}/fd`).length,
      clients: Number(clients.get("connected_clients")),
      usedBytes: Number(memory.get("used_memory")),
      linkBytes: Number(memory.get("mem_cluster_links")),
      rssBytes:
        1024 *
        Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${node.pid}/status`, "utf8"))?.[1]),
    };
  }

  /** Runs `attack` once as a warm-up and then again. The second run must not increase any figure. */
  async function leavesNothing(attack: () => Promise<void>): Promise<void> {
    await attack();
    expect(node.isRunning, node.log).toBe(true);
    const before = await settled();
    await attack();
    expect(node.isRunning, node.log).toBe(true);
    const after = await settled(before.descriptors);
    const change = `before ${JSON.stringify(before)}, after ${JSON.stringify(after)}`;
    expect(after.clients, change).toBe(before.clients);
    expect(after.usedBytes - before.usedBytes, change).toBeLessThan(256 * 1024);
    expect(after.linkBytes - before.linkBytes, change).toBeLessThan(256 * 1024);
    expect(after.rssBytes - before.rssBytes, change).toBeLessThan(RSS_GROWTH_MAX_BYTES);
    expect(await node.call("PING")).toBe("PONG");
    expect((await node.fields("cluster")).get("cluster_state")).toBe("ok");
  }

  /** Returns the figures after all connections are closed. */
  async function settled(descriptors?: number) {
    let last = await held();
    await until(
      async () => {
        const previous = last;
        await pace(50);
        last = await held();
        const quiet = previous.descriptors === last.descriptors;
        return quiet && (descriptors === undefined || last.descriptors <= descriptors);
      },
      ANSWER_TIMEOUT_MS,
      () => `${descriptors} open files: ${JSON.stringify(last)}`,
    );
    return last;
  }

  for (const [name, [input, error]] of Object.entries(protocolErrors)) {
    test(`client port: ${name}`, async () => {
      expect(await sendTo(node.port, input, false)).toBe(`-ERR Protocol error: ${error}\r\n`);
    });
  }

  test("client port: commands before invalid input get replies, those after it are not executed", async () => {
    const text = await sendTo(node.port, "PING\r\n*1\r\nfoo\r\nPING\r\n", false);
    expect(text).toBe("+PONG\r\n-ERR Protocol error: expected '$', got 'f'\r\n");
  });

  test("client port: an HTTP request closes the connection without a reply", async () => {
    const request = "POST / HTTP/1.1\r\nHost: reef\r\n\r\nSET a b\r\n";
    expect(await sendTo(node.port, request, false)).toBe("");
    // GET is a valid command; the word on the next line is not.
    const answer = await sendTo(node.port, "GET / HTTP/1.1\r\nHost: reef\r\n\r\n", false);
    expect(answer).toBe("-ERR wrong number of arguments for 'get' command\r\n");
  });

  testWithTools(
    ["redis-server"],
    "client port: random bytes get the same reply as from redis-server",
    async () => {
      const prng = new Prng(seed);
      const real = await TestCluster.start({ kinds: ["redis"] });
      const alone = await TestCluster.start({ kinds: ["atoll"] });
      try {
        for (let round = 0; round < 400; round++) {
          const bytes = nonsense(prng);
          const [expected, answer] = await Promise.all([
            sendTo(real.member(0).port, bytes, true),
            sendTo(alone.member(0).port, bytes, true),
          ]);
          const context = `seed ${seed}, round ${round}: ${JSON.stringify(`${Buffer.from(bytes).toString("latin1")}`)}`;
          expect(answer, context).toBe(expected);
        }
      } finally {
        await Promise.all([real.stop(), alone.stop()]);
      }
    },
  );

  test(`client port: ${CONNECTIONS} connections with random bytes leave no memory in use`, async () => {
    const prng = new Prng(7);
    await leavesNothing(() => times(CONNECTIONS, () => sendTo(node.port, nonsense(prng), true)));
  });

  test("client port: connections that send part of a command, or nothing, are freed when they close", async () => {
    await leavesNothing(() =>
      holdOpen(node.port, 400, (index) =>
        index % 2 === 0 ? "" : "*2\r\n$3\r\nGET\r\n$100000\r\nx",
      ),
    );
  });

  test("both ports: connections that are reset before they are accepted do no harm", async () => {
    node.pause();
    try {
      for (const port of [node.port, busPort()]) {
        const sockets = await openAll(port, 20, () => "PING\r\n");
        for (const socket of sockets) socket.resetAndDestroy();
      }
    } finally {
      node.resume();
    }
    expect(await node.call("PING")).toBe("PONG");
    expect(node.isRunning, node.log).toBe(true);
    await cluster.untilOk();
    expect(await node.call("CLUSTER", "NODES")).not.toContain("undefined");
  });

  // --- the bus ---

  const busPort = (): number => node.port + 10_000;

  const damagedHeaders: Readonly<Record<string, (message: Uint8Array) => Uint8Array>> = {
    "random bytes": () => new Prng(5).bytes(300),
    "another signature": (message) => patched(message, 0, [0x52, 0x43, 0x6d, 0x63]),
    "a length below the header's": (message) =>
      patched(message, Header.totalLength.offset, [0, 0, 0, 16]),
    "a length of nothing": (message) => patched(message, Header.totalLength.offset, [0, 0, 0, 0]),
    "an oversized length": (message) =>
      patched(message, Header.totalLength.offset, [0xff, 0xff, 0xff, 0xff]),
    "a client's command": () => Buffer.from("*1\r\n$4\r\nPING\r\n"),
  };

  for (const [name, damage] of Object.entries(damagedHeaders)) {
    test(`bus port: ${name} closes the connection`, async () => {
      expect(await sendTo(busPort(), damage(encodePing()), false)).toBe("");
      expect(await node.call("PING")).toBe("PONG");
    });
  }

  test("bus port: a message of another version is skipped, and the next one gets a reply", async () => {
    const ping = encodePing();
    const other = patched(ping, Header.version.offset, [0, 2]);
    const answer = await sendTo(busPort(), Buffer.concat([other, ping]), true);
    expect(answer).toStartWith("RCmb");
    // Exactly one PONG.
    expect(answer.indexOf("RCmb", 4)).toBe(-1);
  });

  test(`bus port: ${CONNECTIONS} connections with random bytes leave no memory in use`, async () => {
    const prng = new Prng(11);
    const ping = encodePing();
    await leavesNothing(() =>
      times(CONNECTIONS, () => sendTo(busPort(), busNonsense(prng, ping), true)),
    );
    // Pings of unknown nodes must not add nodes.
    expect((await node.fields("cluster")).get("cluster_known_nodes")).toBe("2");
  });

  test("bus port: connections that send part of a header, or nothing, are freed when they close", async () => {
    const ping = encodePing();
    const large = patched(ping, Header.totalLength.offset, [0x03, 0, 0, 0]);
    await leavesNothing(() =>
      holdOpen(busPort(), 400, (index) => large.subarray(0, (index * 7) % HEADER_BYTES)),
    );
  });
});

/** Opens this many connections at the same time, then breaks them. */
async function holdOpen(...args: Parameters<typeof openAll>): Promise<void> {
  for (const socket of await openAll(...args)) socket.destroy();
}

/** Opens connections and sends their bytes. */
function openAll(
  port: number,
  count: number,
  bytes: (index: number) => string | Uint8Array,
): Promise<Socket[]> {
  return Promise.all(
    Array.from(
      { length: count },
      (_, index) =>
        new Promise<Socket>((resolve, reject) => {
          const socket = connect({ port, host: "127.0.0.1" }, () => {
            const part = bytes(index);
            if (part.length === 0) resolve(socket);
            else socket.write(part, () => resolve(socket));
          });
          socket.on("error", reject);
        }),
    ),
  );
}

function patched(message: Uint8Array, offset: number, bytes: readonly number[]): Uint8Array {
  const copy = message.slice();
  copy.set(bytes, offset);
  return copy;
}

/** Returns random input for the client port, mostly similar to commands. */
function nonsense(prng: Prng): Uint8Array {
  const marks = [
    "*",
    "$",
    "\r\n",
    "-1",
    "0",
    "3",
    "GET",
    "*3\r\n$3\r\nSET\r\n",
    '"',
    "\0",
    " ",
    "PING\r\n",
  ];
  if (prng.chance(0.3)) return prng.bytes(1 + prng.below(200));
  let text = "";
  for (let parts = 1 + prng.below(12); parts > 0; parts--) text += prng.pick(marks);
  return Buffer.from(text);
}

/** Returns input for the bus port: a cut message, one with wrong bytes, or random bytes. */
function busNonsense(prng: Prng, ping: Uint8Array): Uint8Array {
  const kind = prng.below(4);
  if (kind === 0) return prng.bytes(1 + prng.below(3000));
  if (kind === 1) return ping.subarray(0, prng.below(ping.length));
  const copy = ping.slice();
  const changes = kind === 2 ? 1 : 40;
  for (let i = 0; i < changes; i++) copy[4 + prng.below(copy.length - 4)] = prng.below(256);
  // Not a MEET: its sender would be added for a moment.
  const type = Header.type.offset;
  if (copy[type] === 0 && copy[type + 1] === 2) copy[type + 1] = 0;
  return copy;
}
