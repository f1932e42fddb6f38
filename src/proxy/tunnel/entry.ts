/** What both kinds of tunnels do on the node that opens them: the handshake, and the socket. */
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { tunnelGreetingBytesMax } from "../../base/limits.ts";
import type { BareNode } from "../../node/bare-node.ts";
import { peerCredentials } from "../../node/migration/peer.ts";
import type { PrimarySocket } from "../../node/replication/primary-stream.ts";
import { encodeCommand } from "../../resp/command.ts";
import { withoutEcho } from "../../resp/echo.ts";
import type { LinkSocket, SocketEvents } from "../../resp/link.ts";
import type { TunnelChannel } from "./channel.ts";
import { idMax, noId } from "./frames.ts";
import { Wire } from "./wire.ts";

export type TunnelSocket = LinkSocket & Pick<PrimarySocket, "send">;

/**
 * Callbacks that report the state of a tunnel. None is called before the constructor returns, or after `close`. Every
 * callback except `onReady` means that the tunnel is closed.
 */
export interface TunnelEvents {
  onReady(): void;
  /**
   * The other node does not support this tunnel, or refuses this node's user, so a retry would fail in the same way.
   * The tunnel does not log the reason; the code that opened it does.
   */
  onUnsupported(reason: string): void;
  /** The connection has failed, before or after `onReady`. Its clients are closed right after this call. */
  onLost(reason: string): void;
}

/** Matches transient handshake errors, after which the next attempt may succeed. */
const passingRefusal = /^-(?:TRYAGAIN|LOADING|BUSY|CLUSTERDOWN|ERR max number of clients)/;

export abstract class TunnelEntry<L extends TunnelChannel> extends Wire<L> {
  isReady = false;
  protected readonly socket: TunnelSocket;
  /** Received text of the handshake replies that has not been processed yet. */
  private greeting = "";
  private awaitsLogin = false;
  private lastId = noId;

  /** `handshake` is the command that opens the tunnel. A tunnel within the process has none, and is ready at once. */
  constructor(
    node: BareNode,
    dial: (events: SocketEvents) => TunnelSocket,
    handshake: readonly string[] | undefined,
    protected readonly events: TunnelEvents,
  ) {
    super(node);
    this.socket = dial({
      onOpen: () => undefined,
      onData: (chunk) => this.onData(chunk),
      onDrained: () => this.schedule(),
      onClose: (reason) => this.end(reason),
    });
    if (handshake === undefined) {
      this.isReady = true;
      this.begin();
      return;
    }
    const credentials = peerCredentials(node);
    this.awaitsLogin = credentials !== undefined;
    if (credentials !== undefined) this.socket.write(encodeCommand(credentials));
    this.socket.write(encodeCommand(handshake));
    this.watch();
  }

  get clientCount(): number {
    return this.channels.size;
  }

  /** IDs are reused only after wrapping around, so that late frames for a closed channel do not reach a new client. */
  protected nextId(): number {
    do this.lastId = (this.lastId % idMax) + 1;
    while (this.channels.has(this.lastId));
    return this.lastId;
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
}
