/**
 * The forwarding node's end of a tunnel to one of several owners; `owner-exit.ts` is the other end. Each channel is one
 * client's connection to that owner.
 */
import { latin1, latin1Part } from "../../base/bytes/bytes.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { ConnectionUser, Ending, OwnerConnection, Profile } from "../owners/connection.ts";
import { credentialsOf } from "../owners/login.ts";
import type { Whereabouts } from "../owners/whereabouts.ts";
import { turningAway } from "../turning-away.ts";
import { TunnelChannel } from "./channel.ts";
import { encodeChannelLogin } from "./channel-login.ts";
import { TunnelEntry, type TunnelEvents } from "./entry.ts";
import { FrameType, ownerTunnelOption, payloadBytesMax, tunnelVersion } from "./frames.ts";
import { connectToSelf } from "./loopback.ts";

export class OwnerTunnel extends TunnelEntry<OwnerChannel> {
  /** Why the tunnel has ended. */
  reason = "";
  private wasUsed = false;

  constructor(
    node: BareNode,
    myId: string,
    private readonly whereabouts: Whereabouts,
    events: TunnelEvents,
  ) {
    const isLocal = whereabouts.kind === "local";
    super(
      node,
      (socketEvents) =>
        isLocal ? connectToSelf(node, myId, socketEvents) : whereabouts.dial(socketEvents),
      isLocal ? undefined : ["REPLCONF", ownerTunnelOption, `${tunnelVersion}:${myId}`],
      events,
    );
  }

  /** Opens a channel, on which commands may follow at once. The tunnel must be ready. */
  open(user: ConnectionUser): void {
    const channel = new OwnerChannel(this.nextId(), this, user);
    this.wasUsed = true;
    this.channels.set(channel.id, channel);
    user.onOpen(channel);
    channel.logIn(user.profile, FrameType.Open);
  }

  /** Returns true if the tunnel has had a channel since the last call. */
  takeUse(): boolean {
    const { wasUsed } = this;
    this.wasUsed = this.channels.size > 0;
    return wasUsed;
  }

  close(reason: string): void {
    this.reason = reason;
    this.end();
  }

  /**
   * Returns the payload of an Open or Login frame. This node needs no password for the clients that it has admitted.
   */
  loginPayload(profile: Profile, remoteAddress: string): Uint8Array {
    const isLocal = this.whereabouts.kind === "local";
    const login = isLocal ? { user: profile.user } : credentialsOf(this.node, profile);
    const { protocol, database, noTouch } = profile;
    return encodeChannelLogin({ remoteAddress, login, protocol, database, noTouch });
  }

  protected onOwnFrame(): string | undefined {
    const { type, id, bytes, offset, value } = this.reader;
    if (type !== FrameType.Admitted && type !== FrameType.Refused)
      return "the owner sent a frame that only the forwarding node may send";
    const channel = this.channels.get(id);
    const text = latin1Part(bytes, offset, offset + value);
    if (type === FrameType.Refused) channel?.onRefused(text);
    else if (channel !== undefined) channel.remoteId = text;
    return undefined;
  }

  protected onClosed(reason: string | undefined): void {
    const { whereabouts } = this;
    this.isReady = false;
    this.socket.close();
    if (reason === undefined) return;
    this.reason = reason;
    const place = whereabouts.kind === "local" ? "this node" : whereabouts.address;
    this.node.log.verbose(`Lost the tunnel for forwarded commands to ${place}: ${reason}`);
    this.events.onLost(reason);
  }
}

/**
 * Commands follow a login without a round trip. That is safe, because an owner that refuses the login ends the channel
 * before it reads them.
 */
class OwnerChannel extends TunnelChannel implements OwnerConnection {
  readonly marksErrors = true;
  remoteId: string | undefined;
  private isPaused = false;
  private isClosed = false;

  constructor(
    id: number,
    protected override readonly wire: OwnerTunnel,
    private readonly user: ConnectionUser,
  ) {
    super(id, wire);
  }

  get carrier(): object {
    return this.wire;
  }

  logIn(profile: Profile, type: FrameType = FrameType.Login): void {
    const payload = this.wire.loginPayload(profile, this.user.remoteAddress);
    if (payload.length > payloadBytesMax) {
      this.close();
      this.user.onEnded({ kind: "denied", reason: turningAway.loginTooLong });
      return;
    }
    this.wire.sendPayload(type, this.id, payload, 0, payload.length);
    this.user.onReady();
  }

  send(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    const taken = this.unsent.bytes === 0 ? this.write(bytes, start, length) : 0;
    if (taken === length) return;
    this.unsent.send(undefined, bytes.subarray(start + taken, end));
    this.wire.enqueue(this);
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    if (!isPaused && !this.isClosed) this.giveCredit();
  }

  limitReplies(bytes: number): void {
    const text = latin1(String(Math.floor(bytes)));
    this.wire.sendPayload(FrameType.Limit, this.id, text, 0, text.length);
  }

  reportLeft(): void {
    this.wire.send(FrameType.PeerDone, this.id);
  }

  close(): void {
    if (this.isClosed) return;
    this.wire.send(FrameType.Gone, this.id);
    this.wire.send(FrameType.End, this.id);
    this.remove();
  }

  // Events from the tunnel.

  protected onData(bytes: Uint8Array, offset: number, length: number): void {
    this.user.onData(bytes, offset, offset + length);
    if (!this.isPaused && !this.isClosed) this.giveCredit();
  }

  /** The pipeline of the client bounds its commands, so nothing needs to stop here. */
  protected onUnsentChanged(): void {}

  onRefused(reason: string): void {
    this.endWith({ kind: "denied", reason });
  }

  onEnd(): void {
    this.onGone();
  }

  onGone(): void {
    this.endWith({ kind: "lost", reason: "the node has closed the connection" });
  }

  onLost(): void {
    this.endWith({ kind: "lost", reason: this.wire.reason });
  }

  private endWith(ending: Ending): void {
    if (this.isClosed) return;
    this.remove();
    this.user.onEnded(ending);
  }

  private remove(): void {
    this.isClosed = true;
    this.unsent.clear();
    this.wire.remove(this);
  }
}
