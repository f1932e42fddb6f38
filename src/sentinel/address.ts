import type { Address } from "../base/net/address.ts";
import { PORT_MAX } from "../base/net/ip.ts";

/** Returns undefined without a host, or for what is no port. A host is a name only with `resolve-hostnames`. */
export function addressOf(
  host: string | undefined,
  portText: string | undefined,
): Address | undefined {
  const port = Number(portText);
  return host && Number.isInteger(port) && port > 0 && port <= PORT_MAX
    ? { host, port }
    : undefined;
}
