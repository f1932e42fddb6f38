/** Helpers for the runtime's sockets, for all listeners and links. */
import type { Socket, TCPSocketConnectOptions } from "bun";
import { isIpAddress } from "../../base/net/address.ts";
import { codeOf } from "../system-error.ts";

/**
 * Opens a connection from `localAddress`, the value of `bind-source-addr`. If that cannot be used for this peer, the
 * system chooses the address, as with Redis.
 */
export async function connectFrom<Data>(
  localAddress: string,
  options: TCPSocketConnectOptions<Data>,
): Promise<Socket<Data>> {
  const isSameFamily = localAddress.includes(":") === options.hostname.includes(":");
  if (!isIpAddress(localAddress) || !isSameFamily) return Bun.connect(options);
  try {
    // The runtime's types lack this option.
    return await Bun.connect({ ...options, localAddress } as typeof options);
  } catch (reason) {
    if (codeOf(reason) !== "EADDRNOTAVAIL") throw reason;
    return Bun.connect(options);
  }
}

/**
 * Returns true if the peer reset the connection before it was accepted. Then its addresses are undefined, although
 * their type does not say so, and the socket is useless.
 */
export function isDisconnected(socket: Socket<never> | Socket<unknown>): boolean {
  const remoteAddress: string | undefined = socket.remoteAddress;
  return remoteAddress === undefined;
}

/** Returns the descriptor of a socket or listener of the runtime, whose types lack it; -1 if there is none. */
export function descriptorOf(socket: object): number {
  return (socket as { readonly fd?: number }).fd ?? -1;
}

/**
 * For a socket's `error` handler, to which the runtime also reports exceptions of the other handlers. Those are bugs
 * and fatal. They are thrown outside of the callback, which would swallow them.
 */
export function throwIfBug(reason: Error): void {
  if ("syscall" in reason) return;
  queueMicrotask(() => {
    throw reason;
  });
}
