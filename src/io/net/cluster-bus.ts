import type { SocketHandler } from "bun";
import { SendQueue } from "../../base/send-queue.ts";
import { decodeMessage } from "../../cluster/bus/decode.ts";
import { encodeMessage } from "../../cluster/bus/encode.ts";
import { BusFramer } from "../../cluster/bus/framer.ts";
import type { BusMessage } from "../../cluster/bus/message.ts";
import type { LinkId } from "../../cluster/effects.ts";
import type { BusEvents, ClusterBus, LinkBuffers } from "../../node/cluster/ports.ts";
import { type Channel, type ChannelHandler, socketHandler } from "../../tls/runtime-socket.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import { StandIn } from "../epoll/stand-in.ts";
import type { EventLoop } from "../event-loop.ts";
import { type Listening, listenOnAll } from "./listen.ts";
import type { ServerTls } from "./server-tls.ts";
import { connectFrom, isDisconnected, throwIfBug } from "./socket.ts";

/** One TCP connection of the cluster bus, in either direction. */
class BusLink {
  socket: Channel | undefined;
  readonly framer = new BusFramer();
  /** Bytes that the socket has not accepted yet, or all bytes while it is connecting. */
  readonly unsent = new SendQueue();
  closed = false;

  constructor(readonly id: LinkId) {}

  flush(): void {
    if (this.socket !== undefined) this.unsent.flush(this.socket);
  }

  drop(): void {
    this.closed = true;
    this.unsent.clear();
    // The system still sends the messages that it has accepted; `terminate` would reset the connection.
    this.socket?.end();
  }
}

/**
 * The sockets of the cluster bus: listens, connects, splits streams into messages, and passes them to the node. The
 * cluster core decides which links there are.
 */
export class TcpClusterBus implements ClusterBus {
  /** Number of connections ever opened, in either direction. */
  openedCount = 0;
  private readonly links = new Map<LinkId, BusLink>();
  private listeners: Listening[] = [];
  private nextInbound = -1;
  private encoded: { readonly message: BusMessage; readonly bytes: Uint8Array } | undefined;
  private events: BusEvents | undefined;
  /** Messages to send after this turn's replies to clients. */
  private queue: { readonly link: BusLink; readonly message: BusMessage }[] = [];
  private readonly standIn: StandIn<BusLink> | undefined;

  constructor(
    private readonly loop: Pick<EventLoop, "soon">,
    private readonly tls?: ServerTls,
    polledLoop?: PolledLoop,
    private readonly sourceAddress = (): string => "",
  ) {
    this.standIn = polledLoop && new StandIn(polledLoop);
  }

  /** Opens the bus port on each address. Returns the reason if that fails. */
  listen(addresses: readonly string[], port: number, events: BusEvents): string | undefined {
    this.events = events;
    let fault = "";
    const opened = listenOnAll(
      addresses,
      port,
      (options) =>
        Bun.listen<BusLink>({ ...options, socket: this.tracked(this.inboundHandlers()) }),
      (address, reason) => {
        fault = `${address}: bind: ${reason}`;
      },
    );
    if (opened === undefined || opened.length === 0) return fault;
    this.listeners = opened;
    return undefined;
  }

  private tracked(handler: SocketHandler<BusLink>): SocketHandler<BusLink> {
    return this.standIn?.track(handler) ?? handler;
  }

  serveNow(): void {
    for (const listening of this.listeners) this.standIn?.accept(listening, this.inboundHandlers());
    this.standIn?.read();
    this.sendQueued();
  }

  get heldBytes(): number {
    let total = 0;
    for (const link of this.links.values()) total += link.unsent.bytes + link.framer.bufferBytes;
    return total;
  }

  buffersOf(linkId: LinkId): LinkBuffers {
    const used = this.links.get(linkId)?.unsent.bytes ?? 0;
    return { allocatedBytes: used, usedBytes: used, connected: this.links.has(linkId) };
  }

  lookUp(name: string, done: (ip: string | undefined) => void): void {
    // Few nodes need the module, and a static import would delay every start.
    import("node:dns").then(({ lookup }) => lookup(name, (_fault, address) => done(address)));
  }

  open(linkId: LinkId, host: string, port: number): void {
    const link = new BusLink(linkId);
    this.openedCount++;
    this.links.set(linkId, link);
    this.connect(link, host, port).catch((reason: unknown) => {
      this.onEnded(link, reason instanceof Error ? reason.message : String(reason));
    });
  }

  /** Rejects the promise instead of throwing: the runtime refuses some addresses at once. */
  private async connect(link: BusLink, hostname: string, port: number): Promise<void> {
    await connectFrom<BusLink>(this.sourceAddress(), {
      hostname,
      port,
      data: link,
      socket: this.tracked(this.outboundHandlers()),
    });
  }

  send(linkId: LinkId, message: BusMessage): void {
    const link = this.links.get(linkId);
    if (link === undefined) return;
    this.queue.push({ link, message });
    if (this.queue.length === 1) this.loop.soon(() => this.sendQueued());
    else if (this.queue.length === queueMax) this.sendQueued();
  }

  private sendQueued(): void {
    const { queue, events } = this;
    this.queue = [];
    const limit = events?.sendBufferLimit() ?? 0;
    for (const { link, message } of queue) {
      if (link.closed) continue;
      link.unsent.send(link.socket, this.encode(message));
      if (limit === 0 || link.unsent.bytes <= limit) continue;
      const bytes = link.unsent.bytes;
      // Called later, because the effects of another event may be running now.
      queueMicrotask(() => events?.onSendBufferExceeded(link.id, bytes));
    }
  }

  /** Encodes a message. A broadcast is sent on each link but encoded only once. */
  private encode(message: BusMessage): Uint8Array {
    const { encoded } = this;
    if (encoded?.message === message) return encoded.bytes;
    const bytes = encodeMessage(message);
    this.encoded = { message, bytes };
    return bytes;
  }

  closeLink(linkId: LinkId): void {
    this.sendQueued();
    const link = this.links.get(linkId);
    this.links.delete(linkId);
    link?.drop();
  }

  close(): void {
    this.sendQueued();
    // Dropped links report no close event.
    for (const link of this.links.values()) link.drop();
    this.links.clear();
    for (const listening of this.listeners.splice(0)) listening.stop(true);
  }

  private inboundHandlers(): SocketHandler<BusLink> {
    return socketHandler(() => this.tls?.forPeer("tls-cluster", "server"), {
      ...this.commonHandlers(),
      open: (socket, channel) => {
        const { localAddress, remoteAddress } = socket;
        if (isDisconnected(socket)) {
          socket.terminate();
          return;
        }
        const link = new BusLink(this.nextInbound--);
        this.openedCount++;
        link.socket = channel;
        socket.data = link;
        socket.setNoDelay(true);
        socket.setKeepAlive(true, keepAliveMs);
        this.links.set(link.id, link);
        this.events?.onInboundOpened(link.id, localAddress, remoteAddress);
      },
    });
  }

  private outboundHandlers(): SocketHandler<BusLink> {
    return socketHandler(() => this.tls?.forPeer("tls-cluster", "client"), {
      ...this.commonHandlers(),
      open: (socket, channel) => {
        const link = socket.data;
        if (link.closed) {
          socket.terminate();
          return;
        }
        link.socket = channel;
        socket.setNoDelay(true);
        if (isDisconnected(socket)) {
          this.onEnded(link, "connection closed");
          return;
        }
        this.events?.onLinkOpened(link.id, socket.localAddress, socket.remoteAddress);
        link.flush();
      },
    });
  }

  private commonHandlers(): Omit<ChannelHandler<BusLink>, "open"> {
    return {
      data: (socket, chunk) => this.onData(socket.data, chunk),
      drain: (socket) => socket.data?.flush(),
      close: (socket, tlsFault) => {
        if (socket.data === undefined) this.openedCount++;
        if (tlsFault !== undefined && !isDisconnected(socket))
          this.tls?.logBusFault(socket.remoteAddress, tlsFault);
        this.onEnded(socket.data, tlsFault ?? "connection closed");
      },
      error: (socket, reason) => {
        throwIfBug(reason);
        this.onEnded(socket.data, reason.message);
      },
    };
  }

  private onData(link: BusLink | undefined, chunk: Uint8Array): void {
    if (link === undefined || link.closed) return;
    const { frames, reason } = link.framer.push(chunk);
    const messages: BusMessage[] = [];
    for (const frame of frames) {
      const decoded = decodeMessage(frame);
      // As in Redis, a message of another version or with impossible lengths is skipped, and the link stays open.
      if ("message" in decoded) messages.push(decoded.message);
      else this.events?.onBadMessage(link.id, decoded.reason);
    }
    if (messages.length > 0) this.events?.onMessages(link.id, messages);
    if (reason !== undefined)
      this.onEnded(link, `Bad message length or signature received: ${reason}`);
  }

  private onEnded(link: BusLink | undefined, reason: string): void {
    if (link === undefined || link.closed) return;
    link.drop();
    if (this.links.delete(link.id)) this.events?.onLinkClosed(link.id, reason);
  }
}

/** With more messages than this, the queue is sent before the end of the turn: those of PUBLISH may be long. */
const queueMax = 64;
/** TCP detects dead inbound links. The interval is twice the usual node timeout. */
const keepAliveMs = 30_000;
