/** Translates events of the runtime's sockets, with or without TLS, into cluster bus link events. */
import type { Socket, SocketHandler } from "bun";
import { type Channel, type ChannelHandler, socketHandler } from "../../tls/runtime-socket.ts";
import type { BusLink } from "./bus-link.ts";
import type { ServerTls } from "./server-tls.ts";
import { isDisconnected, throwIfBug } from "./socket.ts";

export interface LinkEvents {
  newInbound(): BusLink;
  /** The link has its socket and addresses. */
  onConnected(link: BusLink): void;
  /** Without a link, a connection has ended before it got one. */
  onLost(link: BusLink | undefined, reason: string): void;
  onData(link: BusLink, chunk: Uint8Array): void;
}

/** TCP detects dead inbound links. The interval is twice the usual node timeout. */
const keepAliveMs = 30_000;

export function inboundHandlers(
  tls: ServerTls | undefined,
  events: LinkEvents,
): SocketHandler<BusLink> {
  return socketHandler(() => tls?.forPeer("tls-cluster", "server"), {
    ...commonHandlers(tls, events),
    open: (socket, channel) => {
      if (isDisconnected(socket)) {
        socket.terminate();
        return;
      }
      socket.data = events.newInbound();
      socket.setKeepAlive(true, keepAliveMs);
      events.onConnected(attach(socket, channel));
    },
  });
}

export function outboundHandlers(
  tls: ServerTls | undefined,
  events: LinkEvents,
): SocketHandler<BusLink> {
  return socketHandler(() => tls?.forPeer("tls-cluster", "client"), {
    ...commonHandlers(tls, events),
    open: (socket, channel) => {
      if (socket.data.closed) {
        socket.terminate();
        return;
      }
      const link = attach(socket, channel);
      if (isDisconnected(socket)) events.onLost(link, "connection closed");
      else events.onConnected(link);
    },
  });
}

function attach(socket: Socket<BusLink>, channel: Channel): BusLink {
  const link = socket.data;
  link.socket = channel;
  link.localIp = socket.localAddress;
  link.remoteIp = socket.remoteAddress;
  socket.setNoDelay(true);
  return link;
}

function commonHandlers(
  tls: ServerTls | undefined,
  events: LinkEvents,
): Omit<ChannelHandler<BusLink>, "open"> {
  return {
    data: ({ data: link }, chunk) => {
      if (link !== undefined && !link.closed) events.onData(link, chunk);
    },
    drain: (socket) => socket.data?.flush(),
    close: (socket, tlsFault) => {
      if (tlsFault !== undefined && !isDisconnected(socket))
        tls?.logBusFault(socket.remoteAddress, tlsFault);
      events.onLost(socket.data, tlsFault ?? "connection closed");
    },
    error: (socket, reason) => {
      throwIfBug(reason);
      events.onLost(socket.data, reason.message);
    },
  };
}
