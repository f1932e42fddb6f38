/**
 * Adds optional TLS to sockets on Bun's event loop, which the cluster bus, the links to other servers and the tools
 * use.
 */
import type { Socket, SocketHandler } from "bun";
import { tlsHandshakeSecondsMax } from "../base/limits.ts";
import type { OpenSession } from "./session.ts";
import { TlsStream } from "./stream.ts";

/** Reads and writes plaintext, whether or not the connection uses TLS. */
export interface Channel {
  /** Returns how many bytes were accepted. The rest must be written again after `drain`. */
  write(bytes: Uint8Array, offset?: number, length?: number): number;
  pause(): void;
  resume(): void;
  end(): void;
}

export interface ChannelHandler<Data> {
  /** With TLS, this is called after the handshake. Use `socket` only for its data, addresses and options. */
  open(socket: Socket<Data>, channel: Channel): void;
  /** The bytes are valid only during the call. */
  data(socket: Socket<Data>, bytes: Uint8Array): void;
  drain(socket: Socket<Data>): void;
  /** If the handshake fails, this is called with a `tlsFault`, and without `open` before it. */
  close(socket: Socket<Data>, tlsFault?: string): void;
  error(socket: Socket<Data>, error: Error): void;
}

/** Returns a handler for `Bun.listen` and `Bun.connect`. `tls` is asked for each connection; undefined: no TLS. */
export function socketHandler<Data = undefined>(
  tls: () => OpenSession | undefined,
  handler: ChannelHandler<Data>,
): SocketHandler<Data> {
  const streams = new WeakMap<Socket<Data>, TlsStream>();
  const failed = new WeakSet<Socket<Data>>();
  // A fault is reported while the socket is open, because a closed one has no addresses.
  const fail = (socket: Socket<Data>, reason: string): void => {
    failed.add(socket);
    handler.close(socket, reason);
  };
  const secure = (socket: Socket<Data>, open: OpenSession): void => {
    const stream = new TlsStream(open, socket, {
      onEstablished: () => {
        socket.timeout(0);
        handler.open(socket, channelOf(stream));
      },
      onData: (bytes) => handler.data(socket, bytes),
      onDrain: () => handler.drain(socket),
      onFault: (reason) => fail(socket, reason),
    });
    streams.set(socket, stream);
    socket.setNoDelay(true);
    socket.timeout(tlsHandshakeSecondsMax);
    stream.begin();
  };
  return {
    open: (socket) => {
      const open = tls();
      if (open === undefined) handler.open(socket, socket);
      else secure(socket, open);
    },
    data: (socket, bytes) => {
      const stream = streams.get(socket);
      if (stream === undefined) handler.data(socket, bytes);
      else stream.receive(bytes);
    },
    drain: (socket) => {
      const stream = streams.get(socket);
      if (stream === undefined) handler.drain(socket);
      else stream.onTransportDrain();
    },
    timeout: (socket) => streams.get(socket)?.onSessionEnd("no answer in the TLS handshake"),
    close: (socket) => {
      const stream = streams.get(socket);
      stream?.onTransportClose();
      if (failed.has(socket)) return;
      handler.close(
        socket,
        stream?.isEstablished === false ? "connection closed in the TLS handshake" : undefined,
      );
    },
    error: (socket, error) => handler.error(socket, error),
  };
}

export function channelOf(stream: TlsStream): Channel {
  return {
    write: (bytes, offset, length) => stream.write(bytes, offset, length),
    pause: () => stream.pause(),
    resume: () => stream.resume(),
    end: () => stream.abort(),
  };
}
