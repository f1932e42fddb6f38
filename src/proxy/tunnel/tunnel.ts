/**
 * The forwarding node's end of a tunnel; `exit.ts` is the primary's end. While one primary owns all slots, every other
 * node relays the bytes of its plain (cluster-unaware) clients to that primary and back, without parsing them. The
 * clients share one connection, which saves system calls.
 */

import { isOpen } from "../../acl/user.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { plainFateWaitMs, restFateWaitMs, tunnelGreetingBytesMax } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { ClientLink } from "../../node/clients/client.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import { peerCredentials } from "../../node/migration/peer.ts";
import type { PrimarySocket } from "../../node/replication/primary-stream.ts";
import { encodeCommand } from "../../resp/command.ts";
import { withoutEcho } from "../../resp/echo.ts";
import type { Connect, LinkSocket } from "../../resp/link.ts";
import type { Owner } from "../layout.ts";
import type { TurnBack } from "../tunnel-dialer.ts";
import { turningAway } from "../turning-away.ts";
import { EntryChannel } from "./entry-channel.ts";
import {
  encodeOpening,
  FrameType,
  idMax,
  noId,
  payloadBytesMax,
  tunnelOption,
  tunnelVersion,
} from "./frames.ts";
import { Wire } from "./wire.ts";

type TunnelSocket = LinkSocket & Pick<PrimarySocket, "send">;

/**
 * Callbacks that report the state of a tunnel. None is called before the constructor returns, or after `close`. Every
 * callback except `onReady` means that the tunnel is closed.
 */
export interface TunnelEvents {
  onReady(): void;
  /**
   * The primary does not support tunnels, or refuses this node's user, so a retry would fail in the same way. The
   * tunnel does not log the reason; the code that opened it does.
   */
  onUnsupported(reason: string): void;
  /** The connection has failed, before or after `onReady`. Its clients are closed right after this call. */
  onLost(reason: string): void;
}

/** Matches transient handshake errors, after which the next attempt may succeed. */
const passingRefusal = /^-(?:TRYAGAIN|LOADING|BUSY|CLUSTERDOWN|ERR max number of clients)/;

export class Tunnel extends Wire<EntryChannel> {
  isReady = false;
  private readonly socket: TunnelSocket;
  /** Received text of the handshake replies that has not been processed yet. */
  private greeting = "";
  private awaitsLogin: boolean;
  private isRetired = false;
  private lastId = noId;
  /** For each Ping frame that awaits its Pong, the channel that was opened just before it, if any. */
  private readonly pinged: (EntryChannel | undefined)[] = [];

  constructor(
    node: BareNode,
    connect: Connect<TunnelSocket>,
    readonly owner: Owner,
    private readonly events: TunnelEvents,
  ) {
    super(node);
    this.socket = connect(owner.host, owner.port, {
      onOpen: () => undefined,
      onData: (chunk) => this.onData(chunk),
      onDrained: () => this.schedule(),
      onClose: (reason) => this.end(reason),
    });
    const credentials = peerCredentials(node);
    this.awaitsLogin = credentials !== undefined;
    if (credentials !== undefined) this.socket.write(encodeCommand(credentials));
    this.socket.write(encodeCommand(["REPLCONF", tunnelOption, tunnelVersion]));
    this.watch();
  }

  get clientCount(): number {
    return this.channels.size;
  }

  /**
   * Opens a channel for a new client. Must be called only after `onReady`. A client that is refused gets an error and
   * is closed, unless it can be returned through `turnBack`.
   */
  open(link: ClientLink, login?: Login, turnBack?: TurnBack): EntryChannel {
    // IDs are reused only after wrapping around, so that late frames for a closed channel do not reach a new client.
    do this.lastId = (this.lastId % idMax) + 1;
    while (this.channels.has(this.lastId));
    const channel = new EntryChannel(this.lastId, this, link, turnBack);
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
    const refusal = latin1(
      this.isReady
        ? "-ERR the user name and password are too long to be forwarded\r\n"
        : `-${turningAway.noTunnel}\r\n`,
    );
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

  private onData(chunk: Uint8Array): void {
    if (this.isClosed) return;
    if (!this.isReady) this.onGreeting(chunk);
    else {
      this.accept(chunk);
      this.readFrames();
    }
  }

  /**
   * Parses the replies to the handshake, each of which is one line. Frames may follow the last reply in the same chunk.
   */
  private onGreeting(chunk: Uint8Array): void {
    this.greeting += latin1Text(chunk);
    while (!this.isReady && !this.isClosed) {
      const end = this.greeting.indexOf("\r\n");
      if (end < 0) {
        if (this.greeting.length > tunnelGreetingBytesMax) this.end("received no valid reply");
        return;
      }
      const line = this.greeting.slice(0, end);
      this.greeting = this.greeting.slice(end + 2);
      this.onReply(line);
    }
    this.onData(latin1(this.greeting));
    this.greeting = "";
  }

  private onReply(line: string): void {
    const isLogin = this.awaitsLogin;
    this.awaitsLogin = false;
    const text = withoutEcho(line)
      .slice(1, 200)
      .replace(/[^ -~]/g, "?");
    if (passingRefusal.test(line)) this.end(text);
    else if (line !== "+OK") {
      this.end();
      this.events.onUnsupported(text);
    } else if (!isLogin) {
      this.isReady = true;
      this.begin();
      this.events.onReady();
    }
  }

  protected get unsentBytes(): number {
    return this.socket.unsentBytes;
  }

  protected transmit(): void {
    const { writer } = this;
    const { length } = writer;
    writer.clear();
    // Until the handshake is complete, frames are dropped, because a Ping frame would corrupt it.
    if (this.isReady) this.socket.send(writer.bytes, 0, length);
  }

  protected onEntryFrame(): string {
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
