/** Queues client output until the writes that it depends on are committed. Used by `DurableWrites`. */
import { ClientFlag } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { modestClientBytes } from "../../base/limits.ts";
import type { ReadLease } from "../../cluster/durable/read-lease.ts";
import type { BareNode } from "../bare-node.ts";
import { type Client, ClientState } from "../clients/client.ts";
import { HeldLink, type Holder } from "./held-link.ts";

interface Piece {
  /** The piece is sent once the replication stream is committed up to this offset. */
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly sinceMs: number;
}

/** Estimated memory overhead of one held piece of output, in addition to its payload. */
const pieceOverheadBytes = 128;

/**
 * Holds back client output that could reveal an uncommitted write, or stale data that a newer leader has changed (see
 * `src/cluster/durable/rules.ts`). Held output is never altered: either it is sent later, or the client is
 * disconnected.
 */
export class HeldReplies implements Holder {
  /**
   * Whether new output is held until it is committed. False on a replica, and while data commands are being refused.
   */
  isHolding = false;
  /** The committed offset, the offset after the last write, and the offset that the last fresh read waits for. */
  commitOffset = -1;
  writtenOffset = 0;
  readOffset = 0;
  bytes = 0;
  readonly stats = { waits: 0, waitedMs: 0, closedClients: 0 };
  private readonly queues = new Map<HeldLink, Piece[]>();
  /** The links in `queues` that only wait to send their held output before they close, oldest first. */
  private readonly ending = new Set<HeldLink>();
  private endingBytes = 0;

  /**
   * `confirmLead` returns a replication offset. Once that offset is committed, it proves that this node was still the
   * leader at the time of the call. With a lease from `readLease`, that proof is not needed.
   */
  constructor(
    private readonly node: BareNode,
    private readonly confirmLead: () => number,
    private readonly readLease: () => ReadLease,
  ) {
    const { engine, journal } = node;
    journal.beforeTaken = () => {
      const { isReplica, streamOffset } = journal.stream;
      // The offsets from a time as primary may be far beyond those of the stream that this node leads next.
      if (isReplica) engine.journal.forgetWrites();
      else engine.journal.markWrites(streamOffset);
    };
    for (const client of node.clients) this.guard(client);
    node.lifecycle.opened.add(this.guard);
    // Flag the clients that are already blocked as using data. The engine flags all other clients at their next
    // command.
    for (const { client } of node.clients.blocked)
      engine.setClientFlag(client.handle, ClientFlag.UsesData, true);
  }

  private readonly guard = (client: Client): void => {
    client.link = new HeldLink(client, client.link, this);
  };

  /** Sends all output that is held, and gives the clients their own transports back. */
  end(): void {
    const { clients, lifecycle, journal } = this.node;
    journal.beforeTaken = undefined;
    lifecycle.opened.remove(this.guard);
    this.isHolding = false;
    this.commitOffset = Number.POSITIVE_INFINITY;
    this.release();
    for (const client of clients)
      if (client.link instanceof HeldLink) client.link = client.link.inner;
  }

  get clientCount(): number {
    return this.queues.size;
  }

  /**
   * Returns the offset that must be committed before this client's output is sent, or -1 if it need not wait. The
   * offset may fall inside a transaction. That is safe, because followers acknowledge only complete transactions.
   */
  awaitedOffset(link: HeldLink): number {
    this.noteCommands(link);
    if (!this.isHolding) return -1;
    const { engine, journal } = this.node;
    const untaken = engine.journal.wholeLength;
    const written = untaken > 0 ? journal.stream.streamOffset + untaken : this.writtenOffset;
    const isCovered = written <= Math.max(this.commitOffset, link.readOffset);
    const revealed = isCovered ? written : this.revealedOffset(link.client, written);
    const offset = Math.max(revealed, link.readOffset);
    const mustWait = offset > this.commitOffset && this.seesData(link.client);
    return mustWait || link.heldBytes > 0 ? offset : -1;
  }

  /**
   * Returns the offset after the last write that the client's output could reveal. That is `written`, the end of all
   * writes, unless the output consists of replies that depend only on their keys (`assembly/execution/reply-slots.ts`).
   *
   * The result is at least 0, so that even a slot without writes waits for the first commit of a term. Until then, the
   * data with which the term began may still be replaced.
   */
  private revealedOffset(client: Client, written: number): number {
    // The engine knows only the replies, but these clients may also be sent a message in the middle of their commands.
    const getsPushes =
      client.kind !== "normal" || client.pushedBytes > 0 || client.tracking !== undefined;
    if (getsPushes || client.closed) return written;
    const { engine, journal } = this.node;
    const offset = engine.journal.revealedOffset(client.handle, journal.stream.streamOffset);
    return offset < 0 ? written : Math.min(offset, written);
  }

  noteCommands(link: HeldLink): void {
    const { engine, gates } = this.node;
    const { client } = link;
    // The flags of a closed client cannot be read, because the engine may already have freed its record.
    const needsFresh = client.closed
      ? gates.has(Gate.FreshReads)
      : (engine.clientFlags(client.handle) & ClientFlag.NeedsFresh) !== 0;
    if (needsFresh && !client.closed)
      engine.setClientFlag(client.handle, ClientFlag.NeedsFresh, false);
    if (!this.isHolding) link.readOffset = -1;
    else if (needsFresh) link.readOffset = this.freshOffset();
  }

  /** Returns the offset whose commit proves that the commands that have run so far saw fresh data, or -1 for none. */
  private freshOffset(): number {
    const lease = this.readLease();
    if (!lease.isInUse) return this.confirmLead();
    const { clock } = this.node;
    return lease.readOffset(clock.steadyMs(), clock.systemMs(), this.confirmLead);
  }

  /**
   * Returns true if the client's output could reveal data. Other clients, such as connecting replicas and monitoring
   * tools, must get their replies even while no write can be committed.
   */
  private seesData(client: Client): boolean {
    const { engine, clients } = this.node;
    if (client.kind !== "normal") return client.kind === "pubsub";
    // A client that has just unsubscribed may still have pub/sub messages on their way to it.
    if (client.pushedBytes > 0 || client.tracking !== undefined) return true;
    // While a long script is running, other clients only get -BUSY, which reveals no data.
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
   * Keeps the held replies of a client that has closed its sending side, because it may still read them. The usual
   * client limits no longer apply to such links, so the oldest are dropped when there are too many or they hold too
   * much memory.
   */
  endLater(link: HeldLink): void {
    if (link.isEnding) return;
    link.isEnding = true;
    this.ending.add(link);
    this.endingBytes += link.heldBytes;
    const { limitBytes, shareBytes } = this.node.limits;
    const bytesMax = Math.min(limitBytes || shareBytes, shareBytes / 2);
    const countMax =
      this.node.configuration.get("maxclients") - this.node.clients.connectionCount + 1;
    for (const oldest of this.ending) {
      if (oldest === link || (this.endingBytes <= bytesMax && this.ending.size <= countMax)) return;
      this.stats.closedClients++;
      oldest.destroy();
    }
  }

  forget(link: HeldLink): void {
    if (this.queues.delete(link)) this.count(link, -link.heldBytes);
  }

  /** Sends the held output whose offset is now committed. Must not be called in the middle of a command. */
  release(): void {
    if (this.queues.size === 0) return;
    const { engine, clock } = this.node;
    // Release everything once all writes are committed. With `redis.set_repl` the stream grows by less than the journal
    // did, so a piece could be waiting for an offset beyond the end of the stream.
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

  /**
   * Disconnects all clients that have held replies. Their writes may or may not survive, and an error reply would
   * wrongly imply that the writes did not run.
   */
  closeClients(): void {
    const { log, clients } = this.node;
    const links = [...this.queues.keys()];
    if (links.length === 0) return;
    log.warning(
      `Closing ${links.length} clients whose replies wait for unconfirmed writes. Those writes may or may not survive.`,
    );
    this.stats.closedClients += links.length;
    for (const { client } of links) clients.drop(client);
  }

  /**
   * Disconnects clients that are blocked in commands such as FLUSHSLOT and MIGRATE, because their replies would be
   * produced after output has stopped being held. Also disconnects clients that are blocked on a key if their
   * leadership check is not complete, because a timeout reply would claim that the key is empty.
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
