import type { Client, ClientLink } from "../clients/client.ts";

export interface Holder {
  /** Returns the offset for which output of this client must wait now; -1 if it may leave. */
  awaitedOffset(link: HeldLink): number;
  /** Begins the round trip for the commands that the client has run, if they need one. */
  noteCommands(link: HeldLink): void;
  /** Keeps a copy of the bytes, and adds them to `heldBytes`. */
  hold(link: HeldLink, offset: number, bytes: Uint8Array): void;
  /** Sets `isEnding`. */
  endLater(link: HeldLink): void;
  /** Drops all that it keeps for the link. */
  forget(link: HeldLink): void;
}

/**
 * Stands between a client and its transport, whatever that is. So every kind of output waits in the same place, in its
 * order, and counts for the client's limits.
 */
export class HeldLink implements ClientLink {
  heldBytes = 0;
  /** The link closes after the last held byte. */
  isEnding = false;
  /** The offset that makes the next output fresh; -1 if it needs none. */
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

  /** So the reply that ends the wait needs no round trip, when there may be no majority for one. */
  onBlocked(): void {
    this.holder.noteCommands(this);
  }

  /** An orderly end tells the peer that no further command has run, so it must not overtake a reply. */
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

  /** The transport would tell its peer that the command has run, which may still be undone. */
  onReplyTooLarge(): void {
    if (this.holder.awaitedOffset(this) < 0) this.inner.onReplyTooLarge?.();
  }

  // The rest is the transport's. One of HTTP has another peer with each request.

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

  get isShared(): boolean {
    return this.inner.isShared === true;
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
