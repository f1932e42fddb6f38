/** One client's channel ("lane") in a tunnel, on the primary that executes its commands. */
import { assert } from "../../base/assert.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { type Client, type ClientLink, ClientState } from "../../node/clients/client.ts";
import type { ClientMemory } from "../../node/clients/memory.ts";
import type { DirectClient } from "../local-client.ts";
import { FrameType, type Opening } from "./frames.ts";
import { Lane, type LaneWire } from "./lane.ts";

/** The part of `TunnelExit` that its lanes use. */
export interface ExitWire extends LaneWire {
  /** The client of the tunnel's own connection. */
  readonly carrier: Client;
  readonly memory: ClientMemory;
  /** Removes the lane's replies from the frames that have not been sent. */
  discard(lane: ExitLane): void;
  /** Calls the lane's `settle` between two commands. */
  settleSoon(lane: ExitLane): void;
}

/**
 * The `ClientLink` of a tunnelled client on the primary. Replies that wait for flow-control credit count as its pending
 * output. While reading is paused, the lane grants no credit, so at most one window of requests can still arrive. The
 * node buffers those as it does for any client.
 */
export class ExitLane extends Lane implements ClientLink {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly carrier: Client;
  readonly fileDescriptor: number;
  readonly unixSocket = false;
  pendingBytes = 0;
  direct: DirectClient | undefined;
  /** The client has not been told yet that its pending bytes have left. */
  private hasDrained = false;
  private isPaused = false;
  private isPeerDone = false;
  /** All requests have arrived. */
  private isInputOver = false;
  /** Nobody reads the replies. */
  private isGone = false;
  /** The node has asked to close after the pending bytes. */
  private isEnding = false;
  private isClosed = false;

  constructor(
    id: number,
    protected override readonly wire: ExitWire,
    readonly opening: Opening,
  ) {
    super(id, wire);
    this.remoteAddress = opening.remoteAddress;
    this.localAddress = opening.localAddress;
    this.carrier = wire.carrier;
    this.fileDescriptor = wire.carrier.link.fileDescriptor;
  }

  /** Ends a client before its first command. */
  refuse(error: string): void {
    // The window is still whole, so this short reply needs no check of the credit.
    const reply = latin1(`-${error}\r\n`);
    this.wire.sendPayload(FrameType.Data, this.id, reply, 0, reply.length);
    this.close(FrameType.End);
  }

  // The link.

  get pendingCount(): number {
    return this.unsent.blockCount;
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (!this.isGone && !this.isEnding) this.put(memory, offset, length);
  }

  sendParts(memory: Uint8Array, parts: readonly number[]): void {
    for (let at = 0; at < parts.length; at += 2) this.send(memory, parts[at]!, parts[at + 1]!);
  }

  /** Only replicas are offered bytes, and a carried client cannot become one. */
  offer(): number {
    return 0;
  }

  pauseReading(): void {
    this.isPaused = true;
    if (this.isPeerDone) this.wire.settleSoon(this);
  }

  resumeReading(): void {
    this.isPaused = false;
    if (!this.isClosed) this.giveCredit();
    if (this.isPeerDone) this.wire.settleSoon(this);
  }

  discardReplies(): void {
    this.wire.discard(this);
    this.dropPending();
  }

  closeAfterSending(): void {
    this.isEnding = true;
    if (this.pendingBytes === 0) this.close(FrameType.End);
  }

  destroy(): void {
    this.close(FrameType.Gone);
  }

  // Events of the tunnel.

  protected onData(bytes: Uint8Array, offset: number, length: number): void {
    if (!this.isEnding && !this.isInputOver) {
      this.direct?.receive(bytes.subarray(offset, offset + length));
    }
    if (!this.isPaused && !this.isClosed) this.giveCredit();
  }

  protected onUnsentChanged(): void {
    this.countPending();
    if (this.pendingBytes > 0) return;
    if (this.isEnding) this.close(FrameType.End);
    else this.wire.settleSoon(this);
  }

  onPeerDone(): void {
    this.isPeerDone = true;
    this.wire.settleSoon(this);
  }

  onEnd(): void {
    this.isInputOver = true;
    this.isPeerDone = true;
    // At once, so that a later frame of another client cannot serve a blocked client that has left.
    this.settle();
  }

  onGone(): void {
    this.isGone = true;
    this.dropPending();
    if (this.isEnding) this.close(FrameType.End);
    else this.onPeerDone();
  }

  onLost(): void {
    this.destroy();
  }

  /** Continues a client whose replies have left. Closes one that has ended, when its last command has run. */
  settle(): void {
    const { direct } = this;
    if (direct === undefined || this.isClosed) return;
    if (this.hasDrained) {
      this.hasDrained = false;
      if (this.pendingBytes === 0) direct.onDrained();
    }
    if (!this.isPeerDone || this.isClosed) return;
    const { state } = direct.client;
    // As on a socket, a client that waits for a key or a pause ends with its peer's input.
    const waits = state === ClientState.Blocked || state === ClientState.Paused;
    if (waits && (this.isInputOver || this.isPaused)) this.closeWaiting(direct);
    else if (this.isInputOver && state === ClientState.Ready)
      direct.client.link.closeAfterSending();
  }

  private closeWaiting(direct: DirectClient): void {
    if (direct.client.link.heldBytes) direct.onInputEnd();
    else if (this.pendingBytes > 0) direct.onPeerDone();
    else this.close(FrameType.End);
  }

  private dropPending(): void {
    this.unsent.clear();
    this.countPending();
  }

  private countPending(): void {
    const change = this.unsent.bytes - this.pendingBytes;
    if (change === 0) return;
    this.pendingBytes += change;
    if (this.pendingBytes === 0) this.hasDrained = true;
    this.wire.memory.add(change);
  }

  private close(frame: FrameType.End | FrameType.Gone): void {
    if (this.isClosed) return;
    assert(frame === FrameType.Gone || this.pendingBytes === 0, "End follows the last reply");
    this.isClosed = true;
    this.isGone = true;
    this.dropPending();
    this.wire.send(frame, this.id);
    this.wire.remove(this);
    this.direct?.close();
  }
}
