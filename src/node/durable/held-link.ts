/** The wrapper that `HeldReplies` puts around each client connection, to delay output until writes are committed. */
import type { Client, ClientLink } from "../clients/client.ts";

export interface Holder {
  /**
   * Returns the replication offset that must be committed before this client's output is sent, or -1 if it can be sent
   * now.
   */
  awaitedOffset(link: HeldLink): number;
  /**
   * If the client's latest commands require fresh data, starts the round trip to the replicas that confirms that this
   * node is still the leader.
   */
  noteCommands(link: HeldLink): void;
  /** Queues a copy of the bytes until `offset` is committed, and adds their size to the link's `heldBytes`. */
  hold(link: HeldLink, offset: number, bytes: Uint8Array): void;
  /** Marks the link (`isEnding`) to be closed once its held output has been sent. */
  endLater(link: HeldLink): void;
  /** Discards all output that is held for the link. */
  forget(link: HeldLink): void;
}

/**
 * Wraps a client's transport, of any type, to delay output in durable mode. All kinds of output therefore wait in one
 * queue, keep their order, and count towards the client's output buffer limits.
 */
export class HeldLink implements ClientLink {
  heldBytes = 0;
  /** True if the link is to be closed once its last held byte has been sent. */
  isEnding = false;
  /**
   * The offset that must be committed to prove that the next reply is not a stale read, or -1 if no proof is needed.
   */
  readOffset = -1;
  private isDestroyed = false;
  readonly fileDescriptor: number;
  readonly unixSocket: boolean;

  constructor(
    readonly client: Client,
    readonly inner: ClientLink,
    private readonly holder: Holder,
  ) {
    this.fileDescriptor = inner.fileDescriptor;
    this.unixSocket = inner.unixSocket;
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (this.isEnding || this.isDestroyed) return;
    const awaited = this.holder.awaitedOffset(this);
    if (awaited < 0) this.inner.send(memory, offset, length);
    else this.holder.hold(this, awaited, memory.subarray(offset, offset + length));
  }

  sendParts(memory: Uint8Array, parts: readonly number[]): void {
    const { inner } = this;
    if (inner.sendParts && !this.isDestroyed && this.holder.awaitedOffset(this) < 0)
      inner.sendParts(memory, parts);
    else for (let at = 0; at < parts.length; at += 2) this.send(memory, parts[at]!, parts[at + 1]!);
  }

  /**
   * Starts the leadership check as soon as the client blocks. The reply that later unblocks it then needs no round trip
   * to the replicas, which might fail for lack of a majority.
   */
  onBlocked(): void {
    this.holder.noteCommands(this);
  }

  /**
   * Delays the close until the held replies have been sent. A graceful close tells the peer that its unanswered
   * commands have not run, so it must not overtake a reply.
   */
  closeAfterSending(): void {
    if (this.heldBytes > 0) this.holder.endLater(this);
    else if (!this.isDestroyed) this.inner.closeAfterSending();
  }

  destroy(): void {
    this.isDestroyed = true;
    this.holder.forget(this);
    this.inner.destroy();
  }

  get pendingBytes(): number {
    return this.inner.pendingBytes + this.heldBytes;
  }

  get replyRoom(): number | undefined {
    const room = this.inner.replyRoom;
    return room === undefined ? undefined : Math.max(0, room - this.heldBytes);
  }

  /**
   * Forwards the event only if this client's output is not being held. Otherwise the transport would tell its peer that
   * the command has run, although it may still be rolled back.
   */
  onReplyTooLarge(): void {
    if (this.holder.awaitedOffset(this) < 0) this.inner.onReplyTooLarge?.();
  }

  // The remaining members delegate to the wrapped transport. They are not cached, because an HTTP transport can have a
  // different peer for each request.

  get remoteAddress(): string {
    return this.inner.remoteAddress;
  }

  get localAddress(): string {
    return this.inner.localAddress;
  }

  get usesTls(): boolean {
    return this.inner.usesTls === true;
  }

  get isInternal(): boolean {
    return this.inner.isInternal === true;
  }

  get takesLimitError(): boolean {
    return this.inner.takesLimitError === true;
  }

  get carrier(): Client | undefined {
    return this.inner.carrier;
  }

  get pendingCount(): number {
    return this.inner.pendingCount;
  }

  offer(memory: Uint8Array, offset: number, length: number): number {
    return this.inner.offer(memory, offset, length);
  }

  noteLasting(): void {
    this.inner.noteLasting?.();
  }

  pauseReading(): void {
    this.inner.pauseReading();
  }

  resumeReading(): void {
    this.inner.resumeReading();
  }
}
