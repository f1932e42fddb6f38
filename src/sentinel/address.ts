/** Validates a host and a port that a sentinel has been given. */
import type { Address } from "../base/net/address.ts";
import { PORT_MAX } from "../base/net/ip.ts";

/**
 * Returns the address, or undefined if the host is missing or the port is invalid. The host is not checked here,
 * although a sentinel uses hostnames only with `resolve-hostnames`.
 */
export function addressOf(
  host: string | undefined,
  portText: string | undefined,
): Address | undefined {
  const port = Number(portText);
  return host && Number.isInteger(port) && port > 0 && port <= PORT_MAX
    ? { host, port }
    : undefined;
}
