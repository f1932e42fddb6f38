/** Buffers and batches the replies to one plain (cluster-unaware) client. */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { forwardedBatchBytes, forwardedFlushMsMax } from "../../base/limits.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { NodeSystem } from "../../node/system.ts";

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
  /** True while `LateFlushes` has this output. */
  isFlushDue = false;
  private readonly gathered = new ByteSink();
  /** Set while a reply is being sent in pieces. It has the messages that must follow that reply. */
  private postponed: ByteSink | undefined;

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

  get isInPieces(): boolean {
    return this.postponed !== undefined;
  }

  get postponedBytes(): number {
    return this.postponed?.length ?? 0;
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

  /** Adds output that is no reply to a forwarded command, and may come at any time. */
  addMessage(bytes: Uint8Array, start: number, end: number): void {
    if (this.postponed === undefined) this.add(bytes, start, end);
    else this.postponed.appendPart(bytes, start, end);
    if (!this.gathers) this.flush();
  }

  /** Keeps messages out of a reply that is added in pieces, until `endPieces`. */
  beginPieces(): void {
    this.postponed = new ByteSink();
  }

  endPieces(): void {
    const { postponed } = this;
    this.postponed = undefined;
    if (postponed !== undefined) this.add(postponed.buffer, 0, postponed.length);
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
    if (kept === undefined) this.addMessage(memory, offset, offset + length);
    else this.addMessage(kept, 0, kept.length);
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

/**
 * The replies to one pipeline come from several shards at different times, and each write to a socket costs as much as
 * forwarding several commands. So the first replies wait for the others, but only for `forwardedFlushMsMax`.
 */
export class LateFlushes {
  private outputs: Output[] = [];

  constructor(private readonly system: Pick<NodeSystem, "after">) {}

  add(output: Output): void {
    if (output.isFlushDue) return;
    output.isFlushDue = true;
    if (this.outputs.push(output) === 1) this.system.after(forwardedFlushMsMax, () => this.flush());
  }

  private flush(): void {
    const { outputs } = this;
    this.outputs = [];
    for (const output of outputs) {
      output.isFlushDue = false;
      output.flush();
    }
  }
}
