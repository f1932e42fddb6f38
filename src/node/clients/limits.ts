import { ClientFlag } from "../../../assembly/abi.ts";
import { unauthenticatedOutputBytesMax } from "../../base/limits.ts";
import type { NodeModules } from "../modules.ts";
import type { ServerStats } from "../stats/stats.ts";
import type { Client } from "./client.ts";
import type { ClientRegistry } from "./registry.ts";

/** A lower limit counts as this one, as in Redis, so that an operator can still connect and correct it. */
const limitBytesMin = 128 * 1024;

/**
 * Closes clients that use too much memory: one whose unsent replies exceed `client-output-buffer-limit`, and the largest
 * ones while all together exceed `maxmemory-clients`. A client is counted when it may have grown, so the total can be too
 * high. All are counted again before one is closed.
 */
export class ClientLimits {
  /** Hard limit of `client-output-buffer-limit normal`; Infinity if there is none. */
  replyBytesMax = Number.POSITIVE_INFINITY;
  /** `client-query-buffer-limit`. */
  queryBytesMax = Number.POSITIVE_INFINITY;
  /** `maxmemory-clients`. 0: no limit, and nothing is counted. */
  limitBytes = 0;
  private totalBytes = 0;
  private hasWarned = false;

  constructor(
    private readonly modules: NodeModules,
    private readonly clients: ClientRegistry,
    private readonly stats: ServerStats,
  ) {}

  /** Called when replies to the client wait to be sent. May close it, or others. */
  checkOutput(client: Client): void {
    if (!client.closed && this.overOutputLimit(client)) this.closeForOutput(client);
    this.checkMemory(client);
  }

  closeForOutput(client: Client): void {
    const description = this.clients.describeForLog(client);
    this.modules.log.warning(
      `Client ${description} scheduled to be closed ASAP for overcoming of output buffer limits.`,
    );
    this.stats.clientsClosedForOutput++;
    this.clients.drop(client);
  }

  /** Returns true when the client's unsent output exceeds its limit (checkClientOutputBufferLimits). */
  private overOutputLimit(client: Client): boolean {
    // A tunnel bounds its own output. The limits apply to the clients that it carries.
    if (client.kind === "tunnel" || client.link.isShared) return false;
    const used = client.link.pendingBytes + client.streamBytes;
    const limits = this.modules.configuration.get("client-output-buffer-limit");
    // The link to the primary counts as normal (getClientTypeByName).
    const name =
      client.kind === "replica" ? "slave" : client.kind === "pubsub" ? "pubsub" : "normal";
    const { hardBytes, softBytes, softSeconds } = limits[name];
    const needsAuth = (this.modules.engine.clientFlags(client.handle) & ClientFlag.NeedsAuth) !== 0;
    if (needsAuth && used > unauthenticatedOutputBytesMax) return true;
    if (hardBytes > 0 && used >= hardBytes) return true;
    if (softBytes === 0 || used < softBytes) {
      client.overSoftLimitSinceMs = 0;
      return false;
    }
    const nowMs = this.modules.clock.steadyMs();
    if (client.overSoftLimitSinceMs === 0) {
      client.overSoftLimitSinceMs = nowMs;
      return false;
    }
    return nowMs - client.overSoftLimitSinceMs > softSeconds * 1000;
  }

  setMemoryLimit(bytes: number): void {
    this.limitBytes = bytes === 0 ? 0 : Math.max(bytes, limitBytesMin);
    if (bytes > 0) this.countAll();
  }

  /** Called when the client's memory has changed. May close it, or others. */
  checkMemory(client: Client): void {
    if (this.limitBytes === 0) return;
    this.count(client);
    if (this.totalBytes > this.limitBytes) this.evict();
    else this.hasWarned = false;
  }

  /** Updates the client's share of the total. Replication does not count. */
  count(client: Client): void {
    const counts = !client.closed && (client.kind === "normal" || client.kind === "pubsub");
    const bytes = counts ? this.clients.memoryBytes(client) : 0;
    this.totalBytes += bytes - client.countedBytes;
    client.countedBytes = bytes;
  }

  /** Returns the clients that may be closed, the largest first. */
  candidates(): Client[] {
    const { engine } = this.modules;
    const spared = ClientFlag.NoEvict | ClientFlag.Internal;
    return [...this.clients]
      .filter((it) => it.countedBytes > 0 && (engine.clientFlags(it.handle) & spared) === 0)
      .sort((left, right) => right.countedBytes - left.countedBytes || right.id - left.id);
  }

  private countAll(): void {
    for (const client of this.clients) this.count(client);
  }

  private evict(): void {
    const { log } = this.modules;
    this.countAll();
    if (this.totalBytes <= this.limitBytes) return;
    for (const client of this.candidates()) {
      // A transaction must not end half-way. The client is checked again after its turn.
      if (this.clients.call.isCurrent(client)) return;
      const description = this.clients.describeForLog(client);
      log.notice(`Evicting client: ${description}`);
      this.stats.evictedClients++;
      this.clients.drop(client);
      if (this.totalBytes <= this.limitBytes) return;
    }
    if (this.hasWarned) return;
    this.hasWarned = true;
    log.warning("Over client maxmemory after evicting all evictable clients");
  }
}
