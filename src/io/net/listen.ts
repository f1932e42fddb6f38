/** Listening on the addresses of `bind`, for the client port and the cluster bus (listenToPort in Redis). */

import { closeSync, constants, openSync, renameSync } from "node:fs";
import { dirname } from "node:path";
import { pathBytes, unicodeText } from "../files/path.ts";
import { codeOf, errorCodeText } from "../system-error.ts";

export type Listening = { stop(closeActiveConnections?: boolean): void };

/** Errors after which Redis tries the next address: this machine does not support the protocol family. */
const unsupported: ReadonlySet<string> = new Set([
  "EAFNOSUPPORT",
  "ENOPROTOOPT",
  "EPROTONOSUPPORT",
  "ESOCKTNOSUPPORT",
  "EPFNOSUPPORT",
]);

export interface ListenOptions {
  readonly hostname: string;
  readonly port: number;
  readonly ipv6Only: boolean;
}

/**
 * Opens `port` on each address; `*` and `::*` mean all. An address after `-` may be missing on this machine. Returns
 * undefined if any other address cannot be opened; then none is open, and `onFault` has received the reason.
 */
export function listenOnAll(
  addresses: readonly string[],
  port: number,
  open: (options: ListenOptions) => Listening,
  onFault: (addressAndPort: string, reason: string) => void,
): Listening[] | undefined {
  const opened: Listening[] = [];
  for (const entry of addresses) {
    const optional = entry.startsWith("-");
    const address = optional ? entry.slice(1) : entry;
    const hostname = address === "*" ? "0.0.0.0" : address === "::*" ? "::" : address;
    try {
      opened.push(open({ hostname, port, ipv6Only: hostname.includes(":") }));
    } catch (reason) {
      const code = listenErrorCode(reason, hostname);
      onFault(`${address}:${port}`, errorCodeText(code));
      if ((optional && code === "EADDRNOTAVAIL") || unsupported.has(code)) continue;
      for (const listening of opened) listening.stop();
      return undefined;
    }
  }
  return opened;
}

/**
 * Opens a unix socket at a path of any bytes. The runtime accepts only text. If the path is not UTF-8, the socket is
 * created under a plain name and renamed.
 */
export function listenOnPath<Opened>(path: string, open: (unix: string) => Opened): Opened {
  const text = unicodeText(path);
  if (text !== undefined) return open(text);
  const directory = openSync(pathBytes(dirname(path)), constants.O_DIRECTORY);
  try {
    const plain = `/proc/self/fd/${directory}/.atoll-${process.pid}.sock`;
    const opened = open(plain);
    renameSync(plain, pathBytes(path));
    return opened;
  } finally {
    closeSync(directory);
  }
}

/**
 * Returns the error code for a failure of the runtime to listen on this host. `Bun.listen` gives none if the socket
 * cannot be created, as on a kernel without IPv6. The runtime's HTTP server does, so it is asked.
 */
export function listenErrorCode(reason: unknown, hostname: string): string {
  if ((reason as { readonly code?: string }).code === undefined && hostname.includes(":")) {
    try {
      Bun.serve({ hostname: "::1", port: 0, fetch: () => new Response() }).stop(true);
    } catch (second) {
      return codeOf(second);
    }
  }
  return codeOf(reason);
}
