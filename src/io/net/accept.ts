/**
 * Accepts the connections of a listening socket, in our own loop if there is one, for the client ports and the HTTP
 * port.
 */
import type { Socket, SocketHandler } from "bun";
import type { Logger } from "../../base/log.ts";
import { PolledListener } from "../epoll/listener.ts";
import type { PolledLoop } from "../epoll/loop.ts";
import type { SocketAddress } from "../epoll/system-calls.ts";
import { errorNumberText } from "../system-error.ts";
import type { AcceptedSocket, ClientSocketEvents } from "./client-socket.ts";
import type { Listening } from "./listen.ts";
import { descriptorOf, isDisconnected, throwIfBug } from "./socket.ts";

interface AcceptModules {
  readonly log: Logger;
  /** Serves the sockets; if undefined, the runtime's loop does. */
  readonly loop: PolledLoop | undefined;
  /** The peers of a unix socket have no address. */
  readonly isUnix?: boolean;
  /** Returns the receiver of the socket's events; undefined if the connection was refused and closed. */
  accept(
    socket: AcceptedSocket,
    remote: SocketAddress,
    local: SocketAddress,
  ): ClientSocketEvents | undefined;
}

/** `listen` opens the socket in the runtime, with the given handler. */
export function acceptOn(
  listen: (handler: SocketHandler<ClientSocketEvents>) => Listening,
  modules: AcceptModules,
): Listening {
  const { loop, log } = modules;
  const listening = listen(runtimeHandler(modules));
  const fd = descriptorOf(listening);
  if (loop === undefined || fd < 0) return listening;
  const described = { fd, stop: () => listening.stop() };
  const errorText = (): string => errorNumberText(loop.system.errno);
  const polled = PolledListener.open(loop, described, {
    accepted: (socket, remote, local) => {
      const events = modules.accept(socket, remote, local);
      if (events === undefined || socket.open(events)) return;
      log.warning(`Error registering fd event for the new client: ${errorText()}`);
    },
    onFault: (call, errno) =>
      log.warning(`Accepting client connection: ${call}: ${errorNumberText(errno)}`),
  });
  if (polled !== undefined) return polled;
  log.warning(
    `Falling back to the runtime's event loop for this listener: epoll_ctl: ${errorText()}`,
  );
  return listening;
}

function runtimeHandler(modules: AcceptModules): SocketHandler<ClientSocketEvents> {
  return {
    open: (socket) => opened(socket, modules),
    data: (socket, chunk) => socket.data?.onData(chunk),
    drain: (socket) => socket.data?.onDrain?.(),
    end: (socket) => {
      if (socket.data?.onInputEnd?.() !== true) socket.end();
    },
    close: (socket) => socket.data?.onClose(),
    error: (socket, reason) => {
      throwIfBug(reason);
      modules.log.verbose(`Error on a client's connection: ${reason.message}`);
      socket.data?.onClose();
    },
  };
}

function opened(socket: Socket<ClientSocketEvents>, modules: AcceptModules): void {
  if (modules.isUnix !== true && isDisconnected(socket)) {
    socket.terminate();
    return;
  }
  const remote = { address: socket.remoteAddress, port: socket.remotePort };
  const local = { address: socket.localAddress, port: socket.localPort };
  // The types of the runtime's sockets lack the descriptor.
  const events = modules.accept(socket as unknown as AcceptedSocket, remote, local);
  if (events !== undefined) socket.data = events;
}
