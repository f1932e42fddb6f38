/**
 * The forwarding node's end of a tunnel to the only primary; `plain-exit.ts` is the other end. While one primary owns
 * all slots, every other node relays the bytes of its plain (cluster-unaware) clients to that primary and back, without
 * parsing them. The clients share one connection, which saves system calls.
 */

import { isOpen } from "../../acl/user.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { plainFateWaitMs, restFateWaitMs } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import type { Connect } from "../../resp/link.ts";
import type { Owner } from "../layout.ts";
import type { TurnBack } from "../tunnel-dialer.ts";
import { turningAway } from "../turning-away.ts";
import { TunnelEntry, type TunnelEvents, type TunnelSocket } from "./entry.ts";
import { EntryChannel } from "./entry-channel.ts";
import {
  encodeOpening,
  FrameType,
  payloadBytesMax,
  tunnelOption,
  tunnelVersion,
} from "./frames.ts";

export class Tunnel extends TunnelEntry<EntryChannel> {
  private isRetired = false;
  /** For each Ping frame that awaits its Pong, the channel that was opened just before it, if any. */
  private readonly pinged: (EntryChannel | undefined)[] = [];

  constructor(
    node: BareNode,
    connect: Connect<TunnelSocket>,
    readonly owner: Owner,
    events: TunnelEvents,
  ) {
    const handshake = ["REPLCONF", tunnelOption, tunnelVersion];
    super(node, (socketEvents) => connect(owner.host, owner.port, socketEvents), handshake, events);
  }

  /**
   * Opens a channel for a new client. Must be called only after `onReady`. A client that is refused gets an error and
   * is closed, unless it can be returned through `turnBack`.
   */
  open(link: ClientLink, login?: Login, turnBack?: TurnBack): EntryChannel {
    const channel = new EntryChannel(this.nextId(), this, link, turnBack);
    // An Open frame cannot carry a Unix socket path, which would mean nothing on the primary's machine anyway.
    const remoteAddress = link.unixSocket ? "unix:0" : link.remoteAddress;
    const localAddress = link.unixSocket ? "unix:0" : link.localAddress;
    const needsPassword = login === undefined && !isOpen(this.node.access.defaultUser);
    const opening = encodeOpening({
      remoteAddress,
      localAddress,
      login,
      ...(needsPassword && { needsPassword }),
    });
    if (this.isReady && opening.length <= payloadBytesMax) {
      this.channels.set(channel.id, channel);
      this.sendPayload(FrameType.Open, channel.id, opening, 0, opening.length);
      if (turnBack !== undefined) this.ping(channel);
      return channel;
    }
    const reason = this.isReady ? turningAway.loginTooLong : turningAway.noTunnel;
    const refusal = latin1(`-${reason}\r\n`);
    // Defer the refusal, because the caller expects no events before this method has returned the channel.
    this.node.system.soon(() => {
      link.send(refusal, 0, refusal.length);
      channel.onEnd();
    });
    return channel;
  }

  /**
   * Closes the connection and all its clients. Unless the primary is gone, they first get the replies to the commands
   * that have run. REST requests (`awaitsFate`) wait longer for those than connections, which can simply reconnect.
   */
  close(isOwnerGone = false): void {
    const channels = [...this.channels.values()];
    if (this.isClosed || isOwnerGone || channels.length === 0) {
      this.end();
      return;
    }
    this.isRetired = true;
    for (const channel of channels) channel.retire();
    this.node.system.after(plainFateWaitMs, () => {
      for (const channel of [...this.channels.values()]) if (!channel.awaitsFate) channel.giveUp();
      if (this.channels.size === 0) this.end();
    });
    this.node.system.after(restFateWaitMs, () => this.end());
  }

  /**
   * The primary does not acknowledge an Open frame, but it answers frames in order. So if a Ping follows the Open, a
   * refusal arrives before the Pong, and the reply to any command after it. The extra Pongs of a long script can only
   * make a refusal look like a reply, which the client then gets as an error.
   */
  protected override ping(opened?: EntryChannel): void {
    super.ping();
    if (this.isReady) this.pinged.push(opened);
  }

  protected override onPong(): void {
    this.pinged.shift()?.onAdmitted();
  }

  protected onOwnFrame(): string {
    return "the primary sent a frame that only the forwarding node may send";
  }

  protected onClosed(reason: string | undefined): void {
    const { isReady, owner } = this;
    this.isReady = false;
    this.socket.close();
    if (reason === undefined || this.isRetired) return;
    const text = `Lost the tunnel for plain clients to ${owner.host}:${owner.port}: ${reason}`;
    if (isReady) this.node.log.notice(text);
    else this.node.log.verbose(text);
    this.events.onLost(reason);
  }
}
