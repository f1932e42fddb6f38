import { ClientFlag } from "../../../assembly/abi.ts";
import type { Logger } from "../../base/log.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Clock } from "../clock.ts";
import type { ServerStats } from "../stats/stats.ts";
import type { Client } from "./client.ts";
import type { ClientRegistry } from "./registry.ts";

/** The part of `Node` that this class uses. */
interface EvictingNode {
  readonly engine: Engine;
  readonly clients: ClientRegistry;
  readonly stats: ServerStats;
  readonly log: Logger;
  readonly modules: { readonly clock: Clock };
  readonly execution: { isCurrent(client: Client): boolean };
  drop(client: Client): void;
}

/** A lower limit counts as this one, as in Redis, so that an operator can still connect and correct it. */
const limitBytesMin = 128 * 1024;

/**
 * `maxmemory-clients`: closes the largest clients while all together use too much memory. A client is counted when it
 * may have grown, so the total can be too high. All are counted again before one is closed.
 */
export class ClientEviction {
  /** 0: no limit, and nothing is counted. */
  limitBytes = 0;
  private totalBytes = 0;
  private hasWarned = false;

  constructor(private readonly node: EvictingNode) {}

  setLimit(bytes: number): void {
    this.limitBytes = bytes === 0 ? 0 : Math.max(bytes, limitBytesMin);
    if (bytes > 0) this.countAll();
  }

  /** Called when the client's memory has changed. May close it, or others. */
  check(client: Client): void {
    if (this.limitBytes === 0) return;
    this.count(client);
    if (this.totalBytes > this.limitBytes) this.evict();
    else this.hasWarned = false;
  }

  /** Updates the client's share of the total. Replication does not count. */
  count(client: Client): void {
    const counts = !client.closed && (client.kind === "normal" || client.kind === "pubsub");
    const bytes = counts ? this.node.clients.memoryBytes(client) : 0;
    this.totalBytes += bytes - client.countedBytes;
    client.countedBytes = bytes;
  }

  /** Returns the clients that may be closed, the largest first. */
  candidates(): Client[] {
    const { clients, engine } = this.node;
    const spared = ClientFlag.NoEvict | ClientFlag.Internal;
    return [...clients]
      .filter((it) => it.countedBytes > 0 && (engine.clientFlags(it.handle) & spared) === 0)
      .sort((left, right) => right.countedBytes - left.countedBytes || right.id - left.id);
  }

  private countAll(): void {
    for (const client of this.node.clients) this.count(client);
  }

  private evict(): void {
    const { node } = this;
    this.countAll();
    if (this.totalBytes <= this.limitBytes) return;
    for (const client of this.candidates()) {
      // A transaction must not end half-way. The client is checked again after its turn.
      if (node.execution.isCurrent(client)) return;
      const description = node.clients.describeForLog(client);
      node.log.notice(`Evicting client: ${description}`);
      node.stats.evictedClients++;
      node.drop(client);
      if (this.totalBytes <= this.limitBytes) return;
    }
    if (this.hasWarned) return;
    this.hasWarned = true;
    node.log.warning("Over client maxmemory after evicting all evictable clients");
  }
}
