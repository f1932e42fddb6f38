import { PORT_MAX } from "../base/ip.ts";

export interface Address {
  /** An IP address, or with `resolve-hostnames` a name. */
  readonly host: string;
  readonly port: number;
}

/** Returns undefined without a host, or for what is no port. */
export function addressOf(
  host: string | undefined,
  portText: string | undefined,
): Address | undefined {
  const port = Number(portText);
  return host && Number.isInteger(port) && port > 0 && port <= PORT_MAX
    ? { host, port }
    : undefined;
}
