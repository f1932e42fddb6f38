/** One client's channel in a tunnel, on the node that executes its commands. */
import { assert } from "../../base/assert.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { type Client, type ClientLink, ClientState, isBlocked } from "../../node/clients/client.ts";
import type { ClientMemory } from "../../node/clients/memory.ts";
import type { LinkEnds } from "../../node/clients/socketless-link.ts";
import type { DirectClient } from "../local-client.ts";
import { type ChannelWire, TunnelChannel } from "./channel.ts";
import { FrameType } from "./frames.ts";

/** The part of `TunnelExit` that its channels use. */
export interface ExitWire extends ChannelWire {
  /** The `Client` object that represents the tunnel's own connection. */
  readonly carrier: Client;
  readonly memory: ClientMemory;
  /** Removes the channel's replies from the frames that have not been sent. */
  discard(channel: ExitChannel): void;
  /** Schedules a call to the channel's `settle` between two commands. */
  settleSoon(channel: ExitChannel): void;
}

/**
 * The `ClientLink` of a tunnelled client on the primary. Replies that wait for flow-control credit count as its pending
 * output. While reading is paused, the channel grants no credit, so at most one window of requests can still arrive.
 * The node buffers those as it does for any client.
 */
export class ExitChannel extends TunnelChannel implements ClientLink {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly carrier: Client;
  readonly fileDescriptor: number;
  readonly unixSocket = false;
  pendingBytes = 0;
  direct: DirectClient | undefined;
  /** True if the pending output has drained, but the client has not been notified through `onDrained` yet. */
  private hasDrained = false;
  private isPaused = false;
  private isPeerDone = false;
  /** True once the End frame has arrived, so that no more requests will follow. */
  private isInputOver = false;
  /** True once the client has disconnected or the channel is closed. Further replies are discarded. */
  private isGone = false;
  /** True if this node has asked for the channel to be closed once its pending output has been sent. */
  private isEnding = false;
  private isClosed = false;

  constructor(
    id: number,
    protected override readonly wire: ExitWire,
    { remoteAddress, localAddress }: LinkEnds,
  ) {
    super(id, wire);
    this.remoteAddress = remoteAddress;
    this.localAddress = localAddress;
    this.carrier = wire.carrier;
    this.fileDescriptor = wire.carrier.link.fileDescriptor;
  }

  /**
   * Closes the channel with this text, before another of its commands runs. As Data, it must be the channel's first
   * reply, for which there is certainly enough credit.
   */
  refuse(type: FrameType.Data | FrameType.Refused, text: string): void {
    const bytes = latin1(text);
    this.wire.sendPayload(type, this.id, bytes, 0, bytes.length);
    this.dropPending();
    this.close(FrameType.End);
  }

  // The `ClientLink` interface.

  get pendingCount(): number {
    return this.unsent.blockCount;
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    if (!this.isGone && !this.isEnding) this.put(memory, offset, length);
  }

  sendParts(memory: Uint8Array, parts: readonly number[]): void {
    for (let at = 0; at < parts.length; at += 2) this.send(memory, parts[at]!, parts[at + 1]!);
  }

  /** Accepts nothing. This method is used only for replicas, and a tunnelled client cannot become a replica. */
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

  // Events from the tunnel.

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
    // Close a blocked client immediately, so that another client's command in a later frame cannot deliver an element
    // to it.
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

  /**
   * Resumes the client if its pending replies have been sent. If its input has ended, closes it once its last command
   * has run.
   */
  settle(): void {
    const { direct } = this;
    if (direct === undefined || this.isClosed) return;
    if (this.hasDrained) {
      this.hasDrained = false;
      if (this.pendingBytes === 0) direct.onDrained();
    }
    if (!this.isPeerDone || this.isClosed) return;
    const { state } = direct.client;
    // As on an ordinary socket, a client that is blocked on a key or by a pause is closed when its input ends.
    if (isBlocked(direct.client) && (this.isInputOver || this.isPaused)) this.closeWaiting(direct);
    else if (this.isInputOver && state === ClientState.Ready)
      direct.client.link.closeAfterSending();
  }

  protected closeWaiting(direct: DirectClient): void {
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
