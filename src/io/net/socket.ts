/** Helpers for the runtime's sockets, for all listeners and links. */
import type { Socket, TCPSocketConnectOptions } from "bun";
import { isIpAddress } from "../../base/identifiers.ts";
import { codeOf } from "./listen.ts";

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

/**
 * Throws an exception outside of the current callback, which would swallow it, so that the process's last handler gets
 * it.
 */
export function throwLater(reason: unknown): void {
  queueMicrotask(() => {
    throw reason;
  });
}
