/** A channel carries one client's traffic within a tunnel. This file implements its flow control, for both ends. */
import { type ByteWriter, SendQueue } from "../../base/bytes/send-queue.ts";
import { FrameType, payloadBytesMax, windowBytes } from "./frames.ts";

/** The part of `Wire` that a channel uses. */
export interface ChannelWire {
  /** False while the shared connection has too many unsent bytes. */
  readonly hasRoom: boolean;
  send(type: FrameType, id: number, value?: number): void;
  sendPayload(type: FrameType, id: number, from: Uint8Array, offset: number, length: number): void;
  /**
   * Schedules the channel's `sendWaiting` for when the connection has room. Waiting channels are served round-robin.
   */
  enqueue(channel: TunnelChannel): void;
  /** Removes the channel from the tunnel. */
  remove(channel: TunnelChannel): void;
}

/** Credit is granted in steps of at least this size, so most event loop iterations need no Credit frame. */
const creditBytesMin = windowBytes / 4;

/**
 * One client's channel at one end of a tunnel, with credit-based flow control: it sends only as many bytes as the other
 * end has granted. Each end can therefore always keep reading the shared connection, and a slow client does not delay
 * the others.
 *
 * In each direction, the sender's credit, the data and credit in flight, and the receiver's `owedBytes` add up to
 * `windowBytes`. If the peer violates this rule, the tunnel is closed, but the process keeps running.
 */
export abstract class TunnelChannel implements ByteWriter {
  protected readonly unsent = new SendQueue();
  private credit = windowBytes;
  /** Received bytes for which no credit has been given yet. */
  private owedBytes = 0;

  constructor(
    readonly id: number,
    protected readonly wire: ChannelWire,
  ) {}

  /** Receives the payload of a Data frame. `bytes` is valid only until this method returns. */
  protected abstract onData(bytes: Uint8Array, offset: number, length: number): void;
  /** Called when `unsent` has grown or shrunk. */
  protected abstract onUnsentChanged(): void;
  abstract onEnd(): void;
  abstract onGone(): void;
  /** Called when the tunnel has ended. */
  abstract onLost(): void;

  /** Handles a Data frame. Returns false if the other end has sent more than its credit allows. */
  takeData(bytes: Uint8Array, offset: number, length: number): boolean {
    this.owedBytes += length;
    if (this.owedBytes > windowBytes) return false;
    this.onData(bytes, offset, length);
    return true;
  }

  /** Handles a Credit frame. Returns false if it acknowledges more bytes than this end has sent. */
  takeCredit(bytes: number): boolean {
    this.credit += bytes;
    if (this.unsent.bytes > 0) this.wire.enqueue(this);
    return this.credit <= windowBytes;
  }

  /**
   * Grants credit for the received bytes. Call it only after they have been passed on, or a slow client could fill this
   * node's memory.
   */
  protected giveCredit(): void {
    if (this.owedBytes < creditBytesMin) return;
    this.wire.send(FrameType.Credit, this.id, this.owedBytes);
    this.owedBytes = 0;
  }

  /** Sends as many of the bytes as flow control allows, and queues a copy of the rest. */
  protected put(bytes: Uint8Array, offset: number, length: number): void {
    // New bytes must not overtake the bytes that are already queued.
    const taken = this.unsent.bytes === 0 ? this.write(bytes, offset, length) : 0;
    if (taken === length) return;
    this.unsent.addCopy(bytes, offset + taken, length - taken);
    if (this.credit > 0) this.wire.enqueue(this);
    this.onUnsentChanged();
  }

  sendWaiting(): void {
    if (this.unsent.bytes === 0) return;
    this.unsent.flush(this);
    // A channel without credit leaves the queue. `takeCredit` brings it back.
    if (this.unsent.bytes > 0 && this.credit > 0) this.wire.enqueue(this);
    this.onUnsentChanged();
  }

  write(bytes: Uint8Array, offset: number, length: number): number {
    const { wire } = this;
    let taken = 0;
    while (taken < length && this.credit > 0 && wire.hasRoom) {
      const size = Math.min(length - taken, this.credit, payloadBytesMax);
      wire.sendPayload(FrameType.Data, this.id, bytes, offset + taken, size);
      this.credit -= size;
      taken += size;
    }
    return taken;
  }
}
