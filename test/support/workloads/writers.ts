/**
 * Clients that write continuously, as applications do while a cluster fails over: ioredis, node-redis, plain
 * connections with their own slot map, and redis-py if it is installed. Each repeats failed writes and records those
 * that the cluster has confirmed.
 */
import { fileURLToPath } from "node:url";
import { Cluster } from "ioredis";
import { createCluster } from "redis";
import { hashSlot } from "../clients/hash-slot.ts";
import { ReplyError, RespClient } from "../clients/resp-client.ts";
import { orSoak } from "../run/effort.ts";
import { pace, within } from "../run/time.ts";
import { until } from "../servers/server.ts";

const WRITE_TIMEOUT_MS = 2000;
/** Timeout that applications set so that the client gives up a node that hangs. */
const SOCKET_TIMEOUT_MS = 500;
/** For tests in which no node hangs, and no error may occur however busy the machine is. */
export const PATIENT_MS = 8000;
const RETRY_AFTER_MS = orSoak(50, 20);
/** A writer starts quickly, so that a short test gets enough writes. Then it slows down, so that a long one stays cheap. */
const FIRST_WRITES = 100;
const FIRST_PAUSE_MS = 3;
const PAUSE_MS = orSoak(15, FIRST_PAUSE_MS);

/** A confirmed write. The value is the number of the key. */
export interface Confirmed {
  readonly key: string;
  readonly value: string;
  readonly atMs: number;
}

/** One client that writes until it is stopped. */
export interface Writer {
  readonly name: string;
  readonly confirmed: readonly Confirmed[];
  /** Number of failed attempts, by the first words of the client's error. */
  readonly errors: ReadonlyMap<string, number>;
  stop(): Promise<void>;
}

/** The functions of a client library that the tests use. */
interface Library {
  set(key: string, value: string): Promise<unknown>;
  close(): Promise<void>;
}

export class LibraryWriter implements Writer {
  readonly confirmed: Confirmed[] = [];
  readonly errors = new Map<string, number>();
  private stopping = false;
  private readonly done: Promise<void>;

  constructor(
    readonly name: string,
    private readonly timeoutMs: number,
    private readonly library: Library,
  ) {
    this.done = this.run();
  }

  private async run(): Promise<void> {
    for (let number = 0; !this.stopping;) {
      const key = `${this.name}:${number}`;
      const value = String(number);
      try {
        await within(
          this.library.set(key, value),
          Math.max(WRITE_TIMEOUT_MS, this.timeoutMs),
          `SET ${key}`,
        );
        this.confirmed.push({ key, value, atMs: Date.now() });
        number++;
        await pace(number <= FIRST_WRITES ? FIRST_PAUSE_MS : PAUSE_MS);
      } catch (reason) {
        count(this.errors, reason instanceof Error ? reason.message : String(reason));
        await pace(RETRY_AFTER_MS);
      }
    }
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.done;
    await this.library.close();
  }
}

function count(errors: Map<string, number>, text: string): void {
  const kind = text.slice(0, 200);
  errors.set(kind, (errors.get(kind) ?? 0) + 1);
}

export function ioredisWriter(ports: readonly number[], timeoutMs = SOCKET_TIMEOUT_MS): Writer {
  const nodes = ports.map((port) => ({ host: "127.0.0.1", port }));
  const cluster = new Cluster(nodes, {
    redisOptions: { connectTimeout: timeoutMs, commandTimeout: timeoutMs },
    // Without this the client does not find the new primary while the old one keeps its connections open but does not
    // reply.
    slotsRefreshInterval: 500,
    slotsRefreshTimeout: timeoutMs,
  });
  // Without a listener the loss of a node would end the test. The writes show errors anyway.
  cluster.on("error", () => {});
  return new LibraryWriter("ioredis", timeoutMs, {
    set: (key, value) => cluster.set(key, value),
    close: async () => cluster.disconnect(),
  });
}

export async function nodeRedisWriter(
  ports: readonly number[],
  timeoutMs = SOCKET_TIMEOUT_MS,
): Promise<Writer> {
  const cluster = createCluster({
    rootNodes: ports.map((port) => ({ url: `redis://127.0.0.1:${port}` })),
    defaults: {
      disableOfflineQueue: true,
      socket: { connectTimeout: timeoutMs },
    },
    // By default the client waits five seconds before it requests the new layout of the cluster.
    topologyRefreshOnReconnectionAttemptStrategy: 200,
  });
  cluster.on("error", () => {});
  await cluster.connect();
  return new LibraryWriter("node-redis", timeoutMs, {
    set: (key, value) => cluster.set(key, value),
    close: async () => cluster.destroy(),
  });
}

/**
 * A pool of plain connections like that of redis-py: CLUSTER SLOTS at the start and one connection per node. MOVED
 * corrects one slot, ASK sends one command elsewhere. After a lost connection, the layout is read again from any node that replies.
 */
export class PlainPool {
  private readonly connections = new Map<number, RespClient>();
  /** 0 for a slot without a known owner. */
  private readonly portBySlot = new Uint16Array(16_384);
  private hasSlots = false;

  constructor(
    private readonly ports: readonly number[],
    private readonly timeoutMs = SOCKET_TIMEOUT_MS,
  ) {}

  async call(key: string, ...args: readonly string[]): Promise<unknown> {
    const slot = hashSlot(key);
    if (!this.hasSlots) await this.readSlots();
    const port = this.portBySlot[slot] || this.ports[0] || 0;
    try {
      const client = await this.connection(port);
      const reply = await within(client.call(...args), this.timeoutMs, `node ${port}`);
      if (!(reply instanceof ReplyError)) return reply;
      const [, kind, to] = /^(MOVED|ASK) \d+ .*:(\d+)$/.exec(reply.message) ?? [];
      if (kind === undefined) throw reply;
      if (kind === "ASK") return await this.ask(Number(to), args);
      this.portBySlot[slot] = Number(to);
    } catch (reason) {
      if (!(reason instanceof ReplyError)) this.forget(port);
      throw reason;
    }
    return await this.call(key, ...args);
  }

  private async ask(port: number, args: readonly string[]): Promise<unknown> {
    const client = await this.connection(port);
    const replies = await within(
      client.pipeline([["ASKING"], args]),
      this.timeoutMs,
      `node ${port}`,
    );
    if (replies[1] instanceof ReplyError) throw replies[1];
    return replies[1];
  }

  private async readSlots(): Promise<void> {
    for (const port of this.ports) {
      try {
        const client = await this.connection(port);
        const ranges = await within(client.must("CLUSTER", "SLOTS"), this.timeoutMs, "slots");
        for (const [start, end, primary] of ranges as [number, number, [string, number]][]) {
          this.portBySlot.fill(primary[1], start, end + 1);
          this.hasSlots = true;
        }
        return;
      } catch {
        this.connections.delete(port);
      }
    }
    throw new Error("no node answers");
  }

  private async connection(port: number): Promise<RespClient> {
    const known = this.connections.get(port);
    if (known?.closed === false) return known;
    const client = await within(RespClient.connect({ port }), this.timeoutMs, `node ${port}`);
    this.connections.set(port, client);
    return client;
  }

  private forget(port: number): void {
    this.connections.get(port)?.close();
    this.connections.delete(port);
    this.portBySlot.fill(0);
    this.hasSlots = false;
  }

  async close(): Promise<void> {
    for (const client of this.connections.values()) client.close();
  }
}

export function plainWriter(ports: readonly number[], timeoutMs = SOCKET_TIMEOUT_MS): Writer {
  const pool = new PlainPool(ports, timeoutMs);
  return new LibraryWriter("plain", timeoutMs, {
    set: (key, value) => pool.call(key, "SET", key, value),
    close: () => pool.close(),
  });
}

/** Returns a Python that has redis-py with cluster support; undefined if there is none. */
export function pythonWithRedis(): string | undefined {
  for (const name of ["/usr/bin/python3", "python3"]) {
    const path = Bun.which(name);
    if (path === null) continue;
    const probe = Bun.spawnSync([path, "-c", "import redis.cluster"], { stderr: "ignore" });
    if (probe.exitCode === 0) return path;
  }
  return undefined;
}

/** With `group`, the ports are those of sentinels. */
export async function redisPyWriter(
  python: string,
  ports: readonly number[],
  group?: { readonly name: string; readonly password: string },
): Promise<Writer> {
  const script = fileURLToPath(new URL("redis_py_writer.py", import.meta.url));
  const child = Bun.spawn([python, script, ...ports.map(String)], {
    env: {
      ...process.env,
      PAUSE_MS: String(orSoak(PAUSE_MS, 4)),
      SENTINEL_GROUP: group?.name,
      SENTINEL_GROUP_PASSWORD: group?.password,
    },
    stdin: "pipe",
    stdout: "pipe",
    stderr: "pipe",
  });
  const confirmed: Confirmed[] = [];
  const errors = new Map<string, number>();
  const done = (async () => {
    const decoder = new TextDecoder();
    let rest = "";
    for await (const chunk of child.stdout) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const [status, key = ""] = line.split(" ");
        if (status === "ok") {
          confirmed.push({ key, value: key.split(":")[1] ?? "", atMs: Date.now() });
        } else count(errors, line);
      }
    }
  })();
  await until(
    () => confirmed.length > 0 || child.exitCode !== null,
    10_000,
    () => "the first write of redis-py",
  );
  if (child.exitCode !== null) throw new Error(await new Response(child.stderr).text());
  return {
    name: "redis-py",
    confirmed,
    errors,
    stop: async () => {
      child.stdin.end();
      await child.exited;
      await done;
    },
  };
}
