/** Enforces the limits on the memory that client buffers may use. */
import { ClientFlag } from "../../../assembly/abi.ts";
import {
  clientsBytesMin,
  clientsShareMin,
  modestClientBytes,
  unauthenticatedOutputBytesMax,
} from "../../base/limits.ts";
import type { BufferLimit } from "../../config/special.ts";
import type { NodeModules } from "../modules.ts";
import type { Diagnostics } from "../stats/diagnostics.ts";
import { humanBytes } from "../stats/format.ts";
import type { Client } from "./client.ts";
import type { ClientRegistry } from "./registry.ts";

/**
 * The lowest effective value of `maxmemory-clients`. As in Redis, a smaller setting is treated as this value, so that
 * an operator can still connect and correct it.
 */
const limitBytesMin = 128 * 1024;
/** Replies are refused at the clients' share. Short ones are not, so a client is closed only this far beyond it. */
const closingFactor = 9 / 8;
/** Many unread replies also leave garbage and gaps in the runtime's heap, so they may fill only a part of the share. */
const wastePerByte = 1 / 4;

/**
 * Closes clients that use too much memory: any client whose unsent replies exceed `client-output-buffer-limit`, and the
 * largest clients while the total exceeds `maxmemory-clients`. A client's memory is measured when it may have grown, so
 * the running total can be too high. All clients are therefore measured again before one is closed.
 *
 * Regardless of these two directives, all clients together stay within the node's share of the machine's memory: see
 * `roomBytes`.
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
  private readonly holders: (() => number)[] = [];

  constructor(
    private readonly modules: NodeModules,
    private readonly clients: ClientRegistry,
    private readonly diagnostics: Pick<Diagnostics, "stats" | "memoryWatch">,
  ) {}

  /** Counts memory that is held for clients outside of their links. The holder must keep it within `roomBytes`. */
  addHolder(bytes: () => number): void {
    this.holders.push(bytes);
  }

  /** What all clients together may still take. */
  get roomBytes(): number {
    const { bytes, textBytes } = this.clients.memory;
    const wasteBytes = (bytes - textBytes) * wastePerByte;
    return Math.max(0, this.shareBytes - this.heldBytes - wasteBytes);
  }

  /** True when clients hold half of what they may. Those with unread replies should then wait. */
  get isShort(): boolean {
    return this.heldBytes > this.shareBytes / 2;
  }

  /** What all clients together may hold. */
  get shareBytes(): number {
    const { budgetBytes } = this.diagnostics.memoryWatch;
    const dataBytes = this.modules.engine.memoryBesideReplies + this.clients.memory.textBytes;
    return Math.max(budgetBytes - dataBytes, budgetBytes * clientsShareMin, clientsBytesMin);
  }

  private get heldBytes(): number {
    const { bytes, textBytes } = this.clients.memory;
    return this.holders.reduce((sum, held) => sum + held(), bytes - textBytes);
  }

  /** Returns the bytes of further replies that the client may get. */
  replyRoom(client: Client): number {
    return Math.min(this.ownRoom(client), this.roomBytes);
  }

  /** Does the same, by the limits of this client alone. */
  ownRoom(client: Client): number {
    const { link } = client;
    const hardBytes = this.outputLimitOf(client).hardBytes || Number.POSITIVE_INFINITY;
    const room = hardBytes - link.pendingBytes;
    return Math.max(0, Math.min(room, link.replyRoom ?? room));
  }

  private outputLimitOf({ kind }: Client): BufferLimit {
    const limits = this.modules.configuration.get("client-output-buffer-limit");
    // The link to the primary counts as normal (getClientTypeByName).
    return limits[kind === "replica" ? "slave" : kind === "pubsub" ? "pubsub" : "normal"];
  }

  /** Called when replies to the client wait to be sent. May close it, or others. */
  checkOutput(client: Client): void {
    if (!client.closed && this.overOutputLimit(client)) this.closeForOutput(client);
    this.checkMemory(client);
  }

  /** Lets the engine end the client after its command or transaction. It gets no more replies. */
  cutOff(client: Client): void {
    client.isCutOff = true;
    this.modules.engine.setClientFlag(client.handle, ClientFlag.Closing, true);
  }

  closeForOutput(client: Client): void {
    if (client.closed) return;
    // A transaction must not end half-way.
    if ((this.modules.engine.clientFlags(client.handle) & ClientFlag.Executing) !== 0) {
      this.cutOff(client);
      return;
    }
    const description = this.clients.describeForLog(client);
    this.modules.log.warning(
      `Client ${description} scheduled to be closed ASAP for overcoming of output buffer limits.`,
    );
    this.diagnostics.stats.clientsClosedForOutput++;
    client.link.onReplyTooLarge?.();
    this.clients.drop(client);
  }

  /** Returns true when the client's unsent output exceeds its limit (checkClientOutputBufferLimits). */
  private overOutputLimit(client: Client): boolean {
    // A tunnel bounds its own output. The limits apply to the clients that it carries.
    if (client.kind === "tunnel") return false;
    const used = client.link.pendingBytes + client.streamBytes;
    const { hardBytes, softBytes, softSeconds } = this.outputLimitOf(client);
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
    if (this.clients.memory.bytes > modestClientBytes) this.checkShare(client);
    if (this.limitBytes === 0) return;
    this.count(client);
    if (this.totalBytes > this.limitBytes) this.evict();
    else this.hasWarned = false;
  }

  /** Updates the client's share of the total. Replication does not count. */
  count(client: Client): void {
    const bytes = isCounted(client) ? this.clients.memoryBytes(client) : 0;
    this.totalBytes += bytes - client.countedBytes;
    client.countedBytes = bytes;
  }

  /** Returns the clients that may be closed, the largest first. */
  candidates(): Client[] {
    return [...this.clients]
      .filter((it) => it.countedBytes > 0 && !this.isSpared(it))
      .sort((left, right) => right.countedBytes - left.countedBytes || right.id - left.id);
  }

  private isSpared({ handle }: Client): boolean {
    const spared = ClientFlag.NoEvict | ClientFlag.Internal;
    return (this.modules.engine.clientFlags(handle) & spared) !== 0;
  }

  /** Closes the clients that hold most, while all together hold too much. `grown` is the one that has taken more. */
  private checkShare(grown: Client): void {
    if (bufferBytesOf(grown) <= modestClientBytes) return;
    const { shareBytes, heldBytes } = this;
    if (heldBytes <= shareBytes * closingFactor) return;
    const largest = [...this.clients]
      .filter((it) => isCounted(it) && bufferBytesOf(it) > modestClientBytes && !this.isSpared(it))
      .sort((left, right) => bufferBytesOf(right) - bufferBytesOf(left));
    let excess = heldBytes - shareBytes;
    for (const client of largest) {
      if (excess <= 0 || this.clients.call.isCurrent(client)) return;
      excess -= bufferBytesOf(client);
      this.modules.log.warning(
        "Closing the client with the largest buffers, " +
          `because memory has room for only ${humanBytes(shareBytes)} of unread ` +
          `replies and waiting input: ${this.clients.describeForLog(client)}`,
      );
      this.diagnostics.stats.evictedClients++;
      this.clients.drop(client);
    }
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
      this.diagnostics.stats.evictedClients++;
      this.clients.drop(client);
      if (this.totalBytes <= this.limitBytes) return;
    }
    if (this.hasWarned) return;
    this.hasWarned = true;
    log.warning("Over client maxmemory after evicting all evictable clients");
  }
}

function isCounted(client: Client): boolean {
  return !client.closed && (client.kind === "normal" || client.kind === "pubsub");
}

/** Returns what the host holds for a client. */
function bufferBytesOf(client: Client): number {
  return client.link.pendingBytes + client.held.bytes + client.forwardedInputBytes;
}
