/** Buffers and batches the replies to one plain (cluster-unaware) client. */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { forwardedBatchBytes } from "../../base/limits.ts";
import type { ClientLink } from "../../node/clients/client.ts";

interface OutputEvents {
  /** Returns the number of reply bytes that are buffered for this client outside of `Output`. */
  heldBytes(): number;
  /** Called when this node closes the connection. */
  onEnd(): void;
}

/**
 * Collects all output for one plain client, so that it is sent in few writes. It is also the `ClientLink` of the
 * client's local `Client` object, so the node's output buffer and memory limits also apply to forwarded replies.
 */
export class Output implements ClientLink {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly fileDescriptor: number;
  readonly unixSocket: boolean;
  readonly usesTls: boolean;
  /** While true, locally produced output is buffered until `flush`, just like forwarded replies. */
  gathers = false;
  /** Filters this node's own output, to remove messages that the client receives from another node instead. */
  filter: ((bytes: Uint8Array) => Uint8Array) | undefined;
  private readonly gathered = new ByteSink();

  constructor(
    private readonly link: ClientLink,
    private readonly events: OutputEvents,
  ) {
    this.remoteAddress = link.remoteAddress;
    this.localAddress = link.localAddress;
    this.fileDescriptor = link.fileDescriptor;
    this.unixSocket = link.unixSocket;
    this.usesTls = link.usesTls === true;
  }

  get pendingBytes(): number {
    return this.link.pendingBytes + this.events.heldBytes();
  }

  get pendingCount(): number {
    return this.link.pendingCount;
  }

  get replyRoom(): number {
    const { replyRoom = Number.POSITIVE_INFINITY } = this.link;
    return Math.max(0, replyRoom - this.gathered.length - this.events.heldBytes());
  }

  onReplyTooLarge(): void {
    this.link.onReplyTooLarge?.();
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    if (this.gathered.length + end - start > forwardedBatchBytes) this.flush();
    if (end - start > forwardedBatchBytes) this.link.send(bytes, start, end - start);
    else this.gathered.appendPart(bytes, start, end);
  }

  flush(): void {
    const { gathered } = this;
    const { buffer, length } = gathered;
    if (length === 0) return;
    gathered.clear(forwardedBatchBytes / 4);
    this.link.send(buffer, 0, length);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    const kept = this.filter?.(memory.subarray(offset, offset + length));
    if (kept === undefined) this.add(memory, offset, offset + length);
    else this.add(kept, 0, kept.length);
    if (!this.gathers) this.flush();
  }

  offer(): number {
    return 0;
  }

  pauseReading(): void {
    // There is nothing to pause, because the local client is given only one command at a time.
  }

  resumeReading(): void {
    // See `pauseReading`.
  }

  closeAfterSending(): void {
    this.flush();
    this.events.onEnd();
    this.link.closeAfterSending();
  }

  destroy(): void {
    this.flush();
    this.events.onEnd();
    this.link.destroy();
  }
}
