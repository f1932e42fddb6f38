import { ClientFlag } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { modestClientBytes } from "../../base/limits.ts";
import type { BareNode } from "../bare-node.ts";
import { type Client, ClientState } from "../clients/client.ts";
import { HeldLink, type Holder } from "./held-link.ts";

interface Piece {
  /** It leaves when the stream is confirmed up to here. */
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly sinceMs: number;
}

/** What a piece needs beside its bytes. */
const pieceOverheadBytes = 128;

/**
 * Output that could show a write which is not committed yet, or data that another leader has changed since
 * (`src/cluster/durable/rules.ts`). It leaves as it is, or the client is closed.
 */
export class HeldReplies implements Holder {
  /** False on a replica, and while commands on data are refused. */
  isHolding = false;
  /** Offsets of the stream: see `Durable`. */
  commitOffset = -1;
  writtenOffset = 0;
  readOffset = 0;
  bytes = 0;
  readonly stats = { waits: 0, waitedMs: 0, closedClients: 0 };
  private readonly queues = new Map<HeldLink, Piece[]>();
  /** The links among them whose clients have ended, the oldest first. */
  private readonly ending = new Set<HeldLink>();
  private endingBytes = 0;

  /** `confirmLead` returns an offset whose commitment shows that this node still leads now. */
  constructor(
    private readonly node: BareNode,
    private readonly confirmLead: () => number,
  ) {
    const guard = (client: Client): void => {
      client.link = new HeldLink(client, client.link, this);
    };
    for (const client of node.clients) guard(client);
    node.lifecycle.opened.add(guard);
    // The engine marks the others at their next command.
    for (const { client } of node.clients.blocked)
      node.engine.setClientFlag(client.handle, ClientFlag.UsesData, true);
  }

  get clientCount(): number {
    return this.queues.size;
  }

  /**
   * Returns the offset that must be committed before this output leaves, or -1. It may lie inside a transaction, which is
   * safe: followers acknowledge only whole ones.
   */
  awaitedOffset(link: HeldLink): number {
    this.noteCommands(link);
    if (!this.isHolding) return -1;
    const { engine, journal } = this.node;
    const untaken = engine.journal.wholeLength;
    const written = untaken > 0 ? journal.stream.streamOffset + untaken : this.writtenOffset;
    const offset = Math.max(written, link.readOffset);
    const mustWait = offset > this.commitOffset && this.seesData(link.client);
    return mustWait || link.heldBytes > 0 ? offset : -1;
  }

  noteCommands(link: HeldLink): void {
    const { engine, gates } = this.node;
    const { client } = link;
    // The engine's record of a closed client may be gone.
    const needsFresh = client.closed
      ? gates.has(Gate.FreshReads)
      : (engine.clientFlags(client.handle) & ClientFlag.NeedsFresh) !== 0;
    if (needsFresh && !client.closed)
      engine.setClientFlag(client.handle, ClientFlag.NeedsFresh, false);
    if (!this.isHolding) link.readOffset = -1;
    else if (needsFresh) link.readOffset = this.confirmLead();
  }

  /** Replicas that connect, and those who only watch the node, must get their replies also when nothing is confirmed. */
  private seesData(client: Client): boolean {
    const { engine, clients } = this.node;
    if (client.kind !== "normal") return client.kind === "pubsub";
    // Messages may still be on their way to one that has just ended its subscriptions.
    if (client.pushedBytes > 0 || client.tracking !== undefined) return true;
    // During a long script, all others get -BUSY.
    const { suspended, client: served } = clients.call;
    if (suspended !== undefined && client !== suspended && client === served) return false;
    return client.closed || (engine.clientFlags(client.handle) & ClientFlag.UsesData) !== 0;
  }

  hold(link: HeldLink, offset: number, bytes: Uint8Array): void {
    const piece = { offset, bytes: new Uint8Array(bytes), sinceMs: this.node.clock.monotonicMs() };
    link.readOffset = -1;
    const queue = this.queues.get(link);
    if (queue === undefined) this.queues.set(link, [piece]);
    else queue.push(piece);
    this.count(link, bytes.length + pieceOverheadBytes);
  }

  /**
   * Keeps the held replies of a client that has ended its input, since it may still read. The limits on clients no longer
   * cover it, so the oldest such links are dropped when they are too many or too large.
   */
  endLater(link: HeldLink): void {
    if (link.isEnding) return;
    link.isEnding = true;
    this.ending.add(link);
    this.endingBytes += link.heldBytes;
    const { limitBytes, shareBytes } = this.node.limits;
    const bytesMax = Math.min(limitBytes || shareBytes, shareBytes / 2);
    const countMax = this.node.configuration.get("maxclients") - this.node.clients.size + 1;
    for (const oldest of this.ending) {
      if (oldest === link || (this.endingBytes <= bytesMax && this.ending.size <= countMax)) return;
      this.stats.closedClients++;
      oldest.destroy();
    }
  }

  forget(link: HeldLink): void {
    if (this.queues.delete(link)) this.count(link, -link.heldBytes);
  }

  /** Sends what is confirmed. Must not be called in the middle of a command. */
  release(): void {
    if (this.queues.size === 0) return;
    const { engine, clock } = this.node;
    // After `redis.set_repl` the stream is shorter than the journal was.
    const isAll =
      this.commitOffset >= Math.max(this.writtenOffset, this.readOffset) &&
      engine.journal.wholeLength === 0;
    const limit = isAll ? Number.POSITIVE_INFINITY : this.commitOffset;
    const nowMs = clock.monotonicMs();
    for (const [link, queue] of this.queues) {
      const kept = queue.findIndex(({ offset }) => offset > limit);
      if (kept !== 0) this.send(link, queue.splice(0, kept < 0 ? queue.length : kept), nowMs);
    }
  }

  private send(link: HeldLink, pieces: readonly Piece[], nowMs: number): void {
    const { inner, client } = link;
    const mayBeStopped = link.pendingBytes > modestClientBytes;
    for (const { bytes, sinceMs } of pieces) {
      this.stats.waits++;
      this.stats.waitedMs += nowMs - sinceMs;
      inner.send(bytes, 0, bytes.length);
      if (!this.queues.has(link)) return;
      this.count(link, -bytes.length - pieceOverheadBytes);
    }
    if (link.heldBytes === 0) this.queues.delete(link);
    if (link.isEnding) link.closeAfterSending();
    else if (mayBeStopped && link.pendingBytes <= modestClientBytes && !client.closed)
      this.node.lifecycle.onDrained(client);
  }

  /** Closes clients with held replies. Their writes may survive or not, and an error would claim that they have not run. */
  closeClients(): void {
    const { log, clients } = this.node;
    const links = [...this.queues.keys()];
    if (links.length === 0) return;
    log.warning(`Closing ${links.length} clients whose replies wait for unconfirmed writes.`);
    this.stats.closedClients += links.length;
    for (const { client } of links) clients.drop(client);
  }

  /**
   * Closes the clients in commands such as FLUSHSLOT and MIGRATE, whose replies would come when nothing is held.
   * Likewise those that wait for a key, if their round trip has not ended: a timeout would claim that the key is empty.
   */
  closeRunning(): void {
    const { clients } = this.node;
    const awaitKeys = new Set([...clients.blocked].map(({ client }) => client));
    for (const client of [...clients]) {
      if (client.state !== ClientState.Blocked || !this.seesData(client)) continue;
      const isFresh = (client.link as HeldLink).readOffset <= this.commitOffset;
      if (!awaitKeys.has(client) || !isFresh) clients.drop(client);
    }
  }

  private count(link: HeldLink, bytes: number): void {
    link.heldBytes += bytes;
    this.bytes += bytes;
    if (link.isEnding) this.endingBytes += bytes;
    if (link.isEnding && link.heldBytes === 0) this.ending.delete(link);
    this.node.clients.memory.add(bytes);
  }
}
