import { assert } from "../../base/assert.ts";
import {
  tunnelAheadBytesMax,
  tunnelPingsMax,
  tunnelScriptPongMs,
  tunnelUnsentBytesMax,
} from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { ChannelWire, TunnelChannel } from "./channel.ts";
import { FrameReader, FrameType, FrameWriter, noId, payloadBytesMax } from "./frames.ts";

/**
 * The base class for both ends of a tunnel. It sends the frames of each event loop iteration in one batch, reads
 * incoming frames, and checks that the other end is still responding.
 */
export abstract class Wire<L extends TunnelChannel> implements ChannelWire {
  protected readonly channels = new Map<number, L>();
  protected readonly reader = new FrameReader();
  protected readonly writer = new FrameWriter();
  protected isClosed = false;
  /** For how many node timeouts the other end may be silent. */
  protected readonly silentTimeoutsMax: number = 1;
  /** Channels that have data and credit to send it, but are waiting for room on the shared connection. */
  private readonly queued = new Set<TunnelChannel>();
  private isScheduled = false;
  /**
   * True while `readFrames` is running. It can be re-entered, because a frame may start a long-running script, during
   * which further frames are handled.
   */
  private isReading = false;
  /** False for a tunnel within the process. */
  private isWatched = false;
  private unansweredPings = 0;
  private nextPongMs = 0;

  private readonly onTurn = (): void => {
    // `work` ends with a flush, so the frames that it adds need not schedule another run. `isScheduled` therefore stays
    // set until it returns.
    this.work();
    this.isScheduled = false;
    if (this.hasWork) this.schedule();
  };

  /** Keeps the tunnel working during a long-running script, when neither timers nor scheduled callbacks run. */
  private readonly duringScript = (servesClients: boolean): void => {
    const nowMs = this.node.clock.monotonicMs();
    if (this.isWatched && nowMs >= this.nextPongMs) {
      this.nextPongMs = nowMs + tunnelScriptPongMs;
      this.send(FrameType.Pong, noId);
    }
    if (servesClients) this.work();
    // A tunnel within the process would run commands as soon as it sent them.
    else if (this.isWatched) this.flush();
  };

  constructor(protected readonly node: BareNode) {}

  /** Bytes that the shared connection has not accepted yet. */
  protected abstract get unsentBytes(): number;
  /** Passes the frames in `writer` to the connection, and clears `writer`. */
  protected abstract transmit(): void;
  /** Handles a frame that only one of the ends may receive. Returns the reason if it is invalid. */
  protected abstract onOwnFrame(): string | undefined;
  /** Closes the underlying connection. `reason` is undefined if this end closed the tunnel deliberately. */
  protected abstract onClosed(reason: string | undefined): void;

  protected ping(): void {
    this.send(FrameType.Ping, noId);
  }

  protected onPong(): void {}

  /** Called at each ping once the other end has been silent for half a node timeout. */
  protected onSilence(): void {}

  /** Called when the handshake is done. */
  protected begin(): void {
    this.node.execution.duringScript.add(this.duringScript);
  }

  protected end(reason?: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.node.execution.duringScript.delete(this.duringScript);
    const channels = [...this.channels.values()];
    this.channels.clear();
    this.queued.clear();
    this.onClosed(reason);
    for (const channel of channels) channel.onLost();
  }

  /**
   * Pings the other end periodically, and closes the tunnel if it stops answering. Counts unanswered pings instead of
   * elapsed time, so that a stall of this process is not mistaken for a failure of the other end.
   */
  protected watch(): void {
    this.isWatched = true;
    const timeoutMs = this.node.configuration.get("cluster-node-timeout");
    this.node.system.after(Math.max(timeoutMs / tunnelPingsMax, tunnelScriptPongMs), () => {
      if (this.unansweredPings++ === tunnelPingsMax * this.silentTimeoutsMax)
        this.end("no answer within the node timeout");
      if (this.isClosed) return;
      if (this.unansweredPings > tunnelPingsMax / 2) this.onSilence();
      this.ping();
      this.watch();
    });
  }

  // Scheduling work in the event loop.

  protected schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.node.system.soon(this.onTurn);
  }

  /** Does the work of `schedule` at once. No command may be running. */
  protected workNow(): void {
    const { isScheduled } = this;
    this.isScheduled = true;
    this.work();
    this.isScheduled = isScheduled;
    if (this.hasWork) this.schedule();
  }

  protected get hasWork(): boolean {
    return !this.isClosed && (this.writer.length > 0 || (this.queued.size > 0 && this.hasRoom));
  }

  protected work(): void {
    this.readFrames();
    this.flush();
  }

  // Sending.

  get hasRoom(): boolean {
    return this.writer.length + this.unsentBytes < tunnelAheadBytesMax;
  }

  send(type: FrameType, id: number, value = 0): void {
    if (this.isClosed) return;
    this.writer.add(type, id, value);
    this.schedule();
  }

  sendPayload(type: FrameType, id: number, from: Uint8Array, offset: number, length: number): void {
    assert(length <= payloadBytesMax, "a longer frame would end the tunnel for all its clients");
    if (this.isClosed) return;
    this.writer.addPayload(type, id, from, offset, length);
    this.schedule();
  }

  enqueue(channel: TunnelChannel): void {
    this.queued.add(channel);
    if (this.hasRoom) this.schedule();
  }

  remove(channel: TunnelChannel): void {
    this.channels.delete(channel.id);
    this.queued.delete(channel);
  }

  protected flush(): void {
    if (this.queued.size > 0) this.serveQueued();
    if (this.isClosed || this.writer.length === 0) return;
    this.transmit();
    if (this.unsentBytes > tunnelUnsentBytesMax)
      this.end("the other node is not reading from the tunnel");
  }

  /**
   * Lets the queued channels send in turn while there is room. A channel that has more to send goes to the end of the
   * queue.
   */
  private serveQueued(): void {
    for (const channel of this.queued) {
      if (!this.hasRoom) return;
      this.queued.delete(channel);
      channel.sendWaiting();
    }
  }

  // Receiving.

  protected accept(chunk: Uint8Array): void {
    if (this.isClosed) return;
    this.unansweredPings = 0;
    this.reader.push(chunk);
  }

  protected readFrames(): void {
    const { reader, isReading } = this;
    this.isReading = true;
    while (!this.isClosed && reader.next()) {
      const fault = this.onFrame();
      if (fault !== undefined) this.end(fault);
    }
    if (reader.fault !== undefined) this.end(reader.fault);
    this.isReading = isReading;
    if (!isReading) reader.compact();
  }

  /** Handles the current frame. Returns a description of the protocol error if the frame is invalid. */
  private onFrame(): string | undefined {
    const { type, id, value, bytes, offset } = this.reader;
    // Frames for a channel that this end has removed may still be on their way. They are ignored.
    const channel = this.channels.get(id);
    switch (type) {
      case FrameType.Data:
        return channel?.takeData(bytes, offset, value) === false
          ? "the other node sent more data than flow control allows"
          : undefined;
      case FrameType.Credit:
        return channel?.takeCredit(value) === false
          ? "the other node acknowledged data that was not sent"
          : undefined;
      case FrameType.Open:
      case FrameType.PeerDone:
      case FrameType.Login:
      case FrameType.Limit:
      case FrameType.Admitted:
      case FrameType.Refused:
        return this.onOwnFrame();
      case FrameType.End:
        channel?.onEnd();
        return undefined;
      case FrameType.Gone:
        channel?.onGone();
        return undefined;
      case FrameType.Ping:
        this.send(FrameType.Pong, noId);
        return undefined;
      case FrameType.Pong:
        this.onPong();
        return undefined;
    }
  }
}
