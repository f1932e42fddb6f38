/** A model of a data server, with the replication of Redis 7. Its data is the list of its writes. */

import type { Address } from "../../../src/base/net/address.ts";
import {
  array,
  bulk,
  bulks,
  encodeReply,
  error,
  integer,
  ok,
  type ReplyValue,
  simple,
} from "../../../src/base/redis/reply.ts";
import { type Client, listenerOf, type ProcessWorld, SimProcess } from "./process.ts";

const noHistory = "0".repeat(40);
const retryMs = 1000;
const replicationTimeoutMs = 5000;

/** The servers that belong together under one name. */
export interface SimGroup {
  readonly name: string;
  readonly port: number;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly servers: SimServer[];
  /** The writes that a primary has confirmed. */
  readonly written: number[];
}

/** Returns the server that a process on this machine reaches at this address. */
export function serverAt(group: SimGroup, machine: number, at: Address): SimServer | undefined {
  const listener = listenerOf(machine, at);
  return group.servers.find(({ address }) => address === listener);
}

export class SimServer extends SimProcess {
  /** Undefined for a primary. */
  primary: Address | undefined;
  /** The primary that its file names. */
  stored: Address | undefined;
  canRewrite = true;
  /** It has a file with its data. */
  persists = true;
  loadMs = 0;
  priority = 100;
  writes: number[] = [];
  history = "";
  formerHistory = noHistory;
  /** The offset up to which it shares the former history. */
  private forkOffset = 0;
  private hasBacklog = false;
  private runId = "";
  private loadedKeys = 0;
  private loadedMs = 0;
  /** The link to its primary. During a full synchronization it is not up yet. */
  private link: { source: SimServer; isUp: boolean; heardMs: number } | undefined;
  private linkLostMs = 0;
  private attemptMs = 0;
  handover: { target: SimServer; untilMs: number } | undefined;

  constructor(
    world: ProcessWorld,
    machine: number,
    readonly group: SimGroup,
  ) {
    super(world, machine, group.port, `${group.name}${machine}`);
  }

  /** The server from which it gets writes now. */
  get source(): SimServer | undefined {
    return this.link?.isUp ? this.link.source : undefined;
  }

  get isLoading(): boolean {
    return this.world.nowMs < this.loadedMs;
  }

  private get replicas(): SimServer[] {
    return this.group.servers.filter(({ link }) => link?.source === this);
  }

  start(): void {
    const { prng, nowMs } = this.world;
    this.up = true;
    this.runId = prng.hex(40);
    this.primary = this.stored;
    this.linkLostMs = this.attemptMs = 0;
    if (!this.persists || this.history === "") {
      this.writes = [];
      this.hasBacklog = false;
      this.history = prng.hex(40);
      this.formerHistory = noHistory;
    } else if (this.primary === undefined) this.fork();
    this.loadedKeys = this.writes.length;
    this.loadedMs = this.loadedKeys === 0 ? 0 : nowMs + this.loadMs;
    this.note(`starts: ${this.describe()}`);
  }

  override crash(): void {
    super.crash();
    this.link = this.handover = undefined;
    this.dropReplicas();
  }

  /** Returns false if the write is refused. */
  write(value: number): boolean {
    if (!this.isAwake || this.isLoading || this.primary || this.handover) return false;
    this.writes.push(value);
    return true;
  }

  /** REPLICAOF. Its own replicas keep their links until its history changes. */
  follow(primary: Address | undefined): void {
    if (primary?.host === this.primary?.host) return;
    this.note(`follows ${primary?.host ?? "no one"}`);
    this.world.changes++;
    this.dropLink();
    if (this.primary === undefined) this.linkLostMs = 0;
    this.primary = primary;
    this.attemptMs = 0;
    if (primary === undefined) this.fork();
  }

  work(): void {
    if (!this.isAwake || this.isLoading) return;
    if (this.handover !== undefined) this.handOver(this.handover);
    if (this.primary === undefined) return;
    const { link } = this;
    const { nowMs, syncMs } = this.world;
    if (link === undefined) this.connect(this.primary);
    else if (!this.reaches(link.source)) {
      if (nowMs - link.heardMs > replicationTimeoutMs) this.dropLink();
    } else if (link.isUp) {
      link.heardMs = nowMs;
      this.writes.push(...link.source.writes.slice(this.writes.length));
    } else if (nowMs - link.heardMs >= syncMs) {
      this.note(`replaces ${this.writes.length} writes by ${link.source.writes.length}`);
      this.writes = [...link.source.writes];
      this.history = link.source.history;
      this.formerHistory = noHistory;
      this.dropReplicas();
      link.isUp = true;
    }
  }

  describe(): string {
    const role = this.primary
      ? `replica of ${this.primary.host}, link ${this.source ? "up" : "down"}`
      : "primary";
    return `${this.label} ${this.up ? role : "down"}, ${this.writes.length} writes`;
  }

  private reaches(other: SimServer): boolean {
    return other.isAwake && this.world.network.connected(this, other);
  }

  private fork(history = this.world.prng.hex(40)): void {
    this.formerHistory = this.history;
    this.forkOffset = this.writes.length;
    this.history = history;
    this.dropReplicas();
  }

  private dropLink(): void {
    if (this.link?.isUp) this.linkLostMs = this.world.nowMs;
    this.link = undefined;
  }

  private dropReplicas(): void {
    for (const replica of this.replicas) replica.dropLink();
  }

  private connect(primary: Address): void {
    const { nowMs } = this.world;
    if (nowMs - this.attemptMs < retryMs) return;
    this.attemptMs = nowMs;
    const source = serverAt(this.group, this.machineNumber, primary);
    if (source === undefined || !this.reaches(source) || source.isLoading) return;
    if (source.primary !== undefined && source.source === undefined) return;
    const isSame = this.history === source.history && this.writes.length <= source.writes.length;
    const isEarlier =
      this.history === source.formerHistory && this.writes.length <= source.forkOffset;
    if (isEarlier) this.fork(source.history);
    // A primary begins a new history with its first replica.
    if (!source.hasBacklog) source.history = this.world.prng.hex(40);
    source.hasBacklog = this.hasBacklog = true;
    this.link = { source, isUp: isSame || isEarlier, heardMs: nowMs };
  }

  /** FAILOVER: writes wait until the target has all, and then the two change their roles. */
  private handOver({ target, untilMs }: { target: SimServer; untilMs: number }): void {
    const isReady = target.source === this && target.writes.length === this.writes.length;
    if (isReady && this.reaches(target)) {
      target.follow(undefined);
      this.follow(target.own);
    } else if (this.world.nowMs < untilMs) return;
    this.handover = undefined;
    for (const client of [...this.clients.values()]) this.serve(client);
  }

  protected run(words: string[], client: Client): ReplyValue | undefined {
    const [name, first = "", second = "", third = ""] = words;
    switch (name) {
      case "PING":
        return this.isLoading ? loading : simple("PONG");
      case "INFO":
        return bulk(this.info());
      case "SUBSCRIBE":
        client.isSubscribed = true;
        return array([bulk("subscribe"), bulk(first), integer(1)]);
      case "PUBLISH":
        if (this.handover !== undefined) return undefined;
        this.deliver(encodeReply(bulks(["message", first, second]), 2), this.primary === undefined);
        return integer(1);
      case "SLAVEOF":
        if (this.isLoading) return loading;
        if (this.handover) return error("ERR REPLICAOF not allowed while failing over.");
        this.follow(first === "NO" ? undefined : { host: first, port: Number(second) });
        return ok;
      case "FAILOVER": {
        const target = this.replicas.find((each) => each.name === second && each.source);
        if (this.primary || this.handover || !target) return error("ERR FAILOVER is not possible");
        this.handover = { target, untilMs: this.world.nowMs + Number(words[5]) };
        return ok;
      }
      case "CONFIG":
        if (!this.canRewrite) return error("ERR The server is running without a config file");
        this.stored = this.primary;
        return ok;
      case "CLIENT":
        if (first === "KILL") this.kill(third, client);
        return ok;
      default:
        throw new Error(`${this.label} has no command ${name}`);
    }
  }

  private kill(type: string, caller: Client): void {
    if (type === "slave") this.dropReplicas();
    else {
      for (const [socket, client] of this.clients) {
        if (client === caller || client.isSubscribed !== (type === "pubsub")) continue;
        socket.close();
        this.clients.delete(socket);
      }
    }
  }

  /** What is published on a primary reaches the subscribers of its replicas, too. */
  private deliver(message: Uint8Array, passesOn: boolean): void {
    for (const { socket, isSubscribed } of this.clients.values())
      if (isSubscribed) socket.send(message);
    for (const replica of passesOn ? this.replicas : [])
      if (replica.source && this.reaches(replica)) replica.deliver(message, true);
  }

  private info(): string {
    const { primary, writes, linkLostMs } = this;
    const downSeconds = linkLostMs === 0 ? -1 : Math.floor((this.world.nowMs - linkLostMs) / 1000);
    const asReplica = primary && [
      `master_host:${primary.host}`,
      `master_port:${primary.port}`,
      `master_link_status:${this.source ? "up" : "down"}`,
      `slave_repl_offset:${writes.length}`,
      ...(this.source ? [] : [`master_link_down_since_seconds:${downSeconds}`]),
      `slave_priority:${this.priority}`,
    ];
    return [
      "# Server",
      `run_id:${this.runId}`,
      `loading:${Number(this.isLoading)}`,
      `rdb_last_load_keys_loaded:${this.loadedKeys}`,
      "aof_enabled:0",
      `role:${primary ? "slave" : "master"}`,
      ...(asReplica ?? []),
      ...this.replicas.map(({ own }, i) => `slave${i}:ip=${own.host},port=${own.port},lag=0`),
      `master_failover_state:${this.handover ? "waiting-for-sync" : "no-failover"}`,
      `master_replid:${this.history}`,
      `master_replid2:${this.formerHistory}`,
      `master_repl_offset:${writes.length}`,
      ...(writes.length === 0 || this.isLoading ? [] : [`db0:keys=${writes.length},expires=0`]),
      "",
    ].join("\r\n");
  }
}

const loading = error("LOADING Redis is loading the dataset in memory");
