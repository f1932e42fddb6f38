/** Opens a connection to one address. `ServerConnection` does the rest, in the same way for both event loops. */
import type { Socket } from "bun";
import type { LazyReading } from "../../node/replication/primary-stream.ts";
import { socketHandler } from "../../tls/runtime-socket.ts";
import type { OpenSession } from "../../tls/session.ts";
import type { SocketAddress } from "../epoll/system-calls.ts";
import type { AcceptedSocket, ClientSocket } from "./client-socket.ts";
import { connectFrom, descriptorOf, isDisconnected, throwIfBug } from "./socket.ts";

/** The reason for each end of a connection that the system does not explain. */
export const resetText = "Connection reset by peer";

export interface DialTarget extends SocketAddress {
  /** The value of `bind-source-addr`. */
  readonly sourceAddress: string;
  readonly tls: OpenSession | undefined;
}

/** Reads and writes plaintext. `end` does not wait for the peer to read. */
export type DialedChannel = Pick<ClientSocket, "write" | "writeSoon" | "pause" | "resume" | "end">;

export interface Dialed {
  readonly channel: DialedChannel;
  readonly options: Pick<AcceptedSocket, "setNoDelay" | "setKeepAlive">;
  readonly fileDescriptor: number;
  readonly remote: SocketAddress;
  readonly local: SocketAddress;
  /** See `PrimarySocket`. */
  readonly readLazily?: (reading: LazyReading | undefined) => void;
}

export interface DialEvents {
  /** Gets a function that closes the socket at once, as soon as that is possible. It may be called repeatedly. */
  onAbortable(abort: () => void): void;
  /** With TLS, this is called after the handshake. */
  onOpen(dialed: Dialed): void;
  /** The bytes are valid only during the call. */
  onData(bytes: Uint8Array): void;
  onDrain(): void;
  /** Called with bytes from `writeSoon` that could not be sent. */
  onReturned(bytes: Uint8Array, offset: number, length: number): void;
  /** `reason` is a text, or an error with a `code`. May be called repeatedly. */
  onClose(reason: string | Error): void;
}

/** Rejects the promise if the address cannot be reached. Later faults go to `onClose`. */
export type Dial = (target: DialTarget, events: DialEvents) => Promise<unknown>;

/** Connects in the runtime's loop. */
export const dialInRuntime: Dial = ({ address, port, sourceAddress, tls }, events) => {
  const onOpen = (socket: Socket, channel: DialedChannel): void => {
    events.onAbortable(() => socket.terminate());
    if (isDisconnected(socket)) {
      events.onClose(resetText);
      return;
    }
    events.onOpen({
      channel,
      options: socket,
      fileDescriptor: descriptorOf(socket),
      remote: { address: socket.remoteAddress, port: socket.remotePort },
      local: { address: socket.localAddress, port: socket.localPort },
    });
  };
  return connectFrom(sourceAddress, {
    hostname: address,
    port,
    socket: socketHandler(() => tls, {
      open: onOpen,
      data: (_, chunk) => events.onData(chunk),
      drain: () => events.onDrain(),
      close: (_, tlsFault) => events.onClose(tlsFault ?? resetText),
      error: (_, reason) => {
        throwIfBug(reason);
        events.onClose(reason);
      },
    }),
  });
};
