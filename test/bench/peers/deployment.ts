/** A server as it is really run: by default in a cluster, with an append-only file and a replica. */

import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import { pace } from "../../support/run/time.ts";
import { laterProgram } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import type { TestAuthority } from "../../support/servers/tls.ts";
import { BenchServer } from "../server.ts";

export interface Arrangement {
  /** Without cluster mode. */
  readonly isSingle?: boolean;
  /** Default: one. */
  readonly replicas?: number;
  /** Words for each server, such as `--appendonly no`. */
  readonly directives?: string;
  /** Who uses TLS, with certificates on both sides. */
  readonly tls?: "clients" | "nodes";
  /** Atoll uses the system's OpenSSL. Otherwise it gets the one that the peers bring, because versions differ much. */
  readonly hasSystemOpenSsl?: boolean;
  /** Atoll's bus has a secret. The others cannot do that. With TLS between nodes, Atoll's is that of a site. */
  readonly isSealed?: boolean;
}

const IDLE_POLL_MS = 10;
const IDLE_POLLS_MAX = 300;
const READY_WITHIN_MS = 30_000;

/** Returns the words before a command that make it use the OpenSSL that the peers bring. */
export function withPeersOpenSsl(): string[] {
  return ["env", `LD_LIBRARY_PATH=${join(dirname(laterProgram("valkey9")), "..", "lib")}`];
}

export class Deployment {
  /** The primary is the first. */
  readonly servers: BenchServer[] = [];
  private readonly tlsPorts: number[] = [];
  /** A connection to the primary. */
  admin!: RespClient;

  constructor(
    readonly name: string,
    private readonly command: readonly string[],
    private readonly arrangement: Arrangement,
    private readonly authority: TestAuthority,
  ) {}

  get port(): number {
    return this.servers[0].port;
  }

  private get isAsInSite(): boolean {
    const { tls, isSealed } = this.arrangement;
    return tls === "nodes" && isSealed === true && this.command.includes("server");
  }

  /** What redis-benchmark needs beside the port. */
  get toolArguments(): string[] {
    if (this.arrangement.tls !== "clients") return [];
    return [...this.authority.toolArguments, "-p", `${this.tlsPorts[0]}`];
  }

  /** The processor time of all servers. */
  get cpuMs(): number {
    return this.servers.reduce((sum, server) => sum + server.cpuMs, 0);
  }

  async start(): Promise<void> {
    await this.addServer();
    this.admin = await RespClient.connect({ port: this.port });
    for (let left = this.arrangement.replicas ?? 1; left > 0; left--)
      await this.follow(await this.addServer());
  }

  /** Returns when the replicas have all writes. */
  async settle(): Promise<void> {
    const count = this.servers.length - 1;
    if (count === 0) return;
    const [, reached] = await this.admin.pipeline([
      ["INCR", "settled"],
      ["WAIT", count, READY_WITHIN_MS],
    ]);
    if (reached !== count) throw new Error(`${this.name}: WAIT gives ${reached}, not ${count}`);
  }

  /** Returns when the servers have also done what no reply waits for, such as reading published messages from the bus. */
  async untilIdle(): Promise<void> {
    await this.settle();
    for (let left = IDLE_POLLS_MAX; left > 0; left--) {
      const before = this.cpuMs;
      await pace(IDLE_POLL_MS);
      if (this.cpuMs - before < IDLE_POLL_MS / 5) return;
    }
  }

  async stop(): Promise<void> {
    this.admin?.close();
    for (const server of this.servers.toReversed()) await server.stop();
  }

  async addServer(): Promise<BenchServer> {
    const { name, command, authority } = this;
    const { isSingle, tls, isSealed, hasSystemOpenSsl } = this.arrangement;
    // The others rewrite in a child process, whose time would not count.
    const directives = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"];
    if (this.isAsInSite) directives.push("--cluster-secret-tls", "yes");
    else if (tls !== undefined) {
      this.tlsPorts.push(freePort());
      directives.push(...authority.serverArguments, "--tls-port", `${this.tlsPorts.at(-1)}`);
    }
    if (tls === "nodes" && !this.isAsInSite)
      directives.push("--tls-replication", "yes", "--tls-cluster", "yes");
    if (isSealed && command.includes("server")) {
      const path = authority.path(`${name}.secret`);
      if (this.servers.length === 0)
        writeFileSync(path, Bun.spawnSync([command[0], "secret"]).stdout, { mode: 0o600 });
      directives.push("--cluster-bus-secret-file", path);
    }
    directives.push(...(this.arrangement.directives?.split(" ") ?? []));
    const mode = isSingle ? "standalone" : "cluster";
    const isJoining = this.servers.length > 0;
    const borrows = tls !== undefined && !hasSystemOpenSsl && command.includes("server");
    const prefix = borrows ? withPeersOpenSsl() : [];
    const server = await BenchServer.start({
      name,
      command: [...prefix, ...command],
      mode,
      directives,
      isJoining,
    });
    this.servers.push(server);
    return server;
  }

  /** Makes the server a replica, and returns when it has the data. */
  async follow(server: BenchServer): Promise<void> {
    const port =
      this.arrangement.tls === "nodes" && !this.isAsInSite ? this.tlsPorts[0] : this.port;
    const client = await RespClient.connect({ port: server.port });
    const says = (text: string, ...words: string[]) =>
      until(async () => String(await client.call(...words)).includes(text), READY_WITHIN_MS);
    if (this.arrangement.isSingle) await client.must("REPLICAOF", "127.0.0.1", port);
    else {
      await client.must("CLUSTER", "MEET", "127.0.0.1", port);
      await says("OK", "CLUSTER", "REPLICATE", String(await this.admin.must("CLUSTER", "MYID")));
      await says("cluster_state:ok", "CLUSTER", "INFO");
    }
    await says("master_link_status:up", "INFO", "replication");
    client.close();
  }
}
