import { latin1Text } from "../../base/bytes/bytes.ts";
import { tunnelKeptBytesMax } from "../../base/limits.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { PlainClient } from "../../node/clients/plain-client.ts";
import type { TurnBack } from "../tunnel-dialer.ts";
import { turningAway } from "../turning-away.ts";
import { type ChannelWire, TunnelChannel } from "./channel.ts";
import { FrameType } from "./frames.ts";

const cannotServe = `-${turningAway.cannotServe}\r\n`;

/**
 * One client's channel in a tunnel, on the node to which the client is connected. It buffers at most one
 * flow-control window of unread replies, and one chunk of requests for which the primary has not yet granted credit.
 */
export class EntryChannel extends TunnelChannel implements PlainClient {
  private isPaused = false;
  /** True once the client has stopped sending. The End frame is sent after the last byte of `unsent`. */
  private isInputOver = false;
  /** The client's connection is closed. */
  private isGone = false;
  /** True once this channel has been removed from the tunnel. */
  private isRemoved = false;
  private isRetired = false;
  /** Copies of the client's input, until the primary has admitted the client. Undefined if there was too much. */
  private kept: Uint8Array[] | undefined = [];
  private keptBytes = 0;

  /** `turnBack` is dropped once the primary has admitted the client. */
  constructor(
    id: number,
    wire: ChannelWire,
    private readonly link: ClientLink,
    private turnBack: TurnBack | undefined,
  ) {
    super(id, wire);
  }

  // Events from the client's connection.

  receive(chunk: Uint8Array): void {
    if (this.turnBack !== undefined) this.keep(chunk);
    if (this.isInputOver) return;
    if (!this.isRetired) this.put(chunk, 0, chunk.length);
    else {
      // The tunnel is closing. The clients that remain (`ClientLink.awaitsFate`) send only after receiving all earlier
      // replies. So no command is outstanding, and a clean close tells the client that this input has not run.
      this.close();
      this.link.closeAfterSending();
    }
  }

  private keep(chunk: Uint8Array): void {
    this.keptBytes += chunk.length;
    if (this.keptBytes > tunnelKeptBytesMax) this.kept = undefined;
    this.kept?.push(new Uint8Array(chunk));
  }

  onDrained(): void {
    if (!this.isRemoved) this.giveCredit();
  }

  onPeerDone(): void {
    if (!this.isRemoved) this.wire.send(FrameType.PeerDone, this.id);
  }

  /** Called when the client has closed its half of the connection. It still gets its replies. */
  onInputEnd(): void {
    if (this.isInputOver) return;
    this.isInputOver = true;
    // The primary grants no credit while the client is blocked, so End might never be sent. Send PeerDone ahead of the
    // queued data.
    if (this.unsent.bytes > 0) this.onPeerDone();
    else this.wire.send(FrameType.End, this.id);
  }

  /** The primary runs what it has received, and ends the channel after the replies. Other input is dropped. */
  finish(): void {
    if (this.isInputOver) return;
    this.unsent.clear();
    this.onInputEnd();
  }

  close(): void {
    if (this.isGone || this.isRemoved) return;
    this.isGone = true;
    this.wire.send(FrameType.Gone, this.id);
    this.onInputEnd();
    if (this.unsent.bytes === 0) this.remove();
  }

  // Events from the tunnel.

  onAdmitted(): void {
    this.turnBack = undefined;
    this.kept = undefined;
  }

  protected onUnsentChanged(): void {
    const isWaiting = this.unsent.bytes > 0;
    if (this.isInputOver) {
      if (isWaiting) return;
      this.wire.send(FrameType.End, this.id);
      if (this.isGone) this.remove();
    } else if (isWaiting !== this.isPaused) {
      this.isPaused = isWaiting;
      if (isWaiting) this.link.pauseReading();
      else this.link.resumeReading();
    }
  }

  protected onData(bytes: Uint8Array, offset: number, length: number): void {
    if (this.isGone) return;
    if (this.turnBack && latin1Text(bytes.subarray(offset, offset + length)) === cannotServe) {
      this.remove();
      if (this.isPaused) this.link.resumeReading();
      this.turnBack(this.kept);
      return;
    }
    this.link.send(bytes, offset, length);
    if (this.link.pendingBytes === 0) this.onDrained();
  }

  onEnd(): void {
    this.remove();
    if (!this.isGone) this.link.closeAfterSending();
  }

  onGone(): void {
    this.remove();
    if (!this.isGone) this.link.destroy();
  }

  /** Stops forwarding commands. The former primary still sends the replies to those that have run. */
  retire(): void {
    this.isRetired = true;
    if (!this.awaitsFate) this.finish();
  }

  /** Closes the client, because the former primary has not ended the channel in time. */
  giveUp(): void {
    this.close();
    this.link.destroy();
  }

  get awaitsFate(): boolean {
    return this.link.awaitsFate === true;
  }

  onLost(): void {
    this.onGone();
  }

  private remove(): void {
    this.isRemoved = true;
    this.isInputOver = true;
    this.unsent.clear();
    this.wire.remove(this);
  }
}
