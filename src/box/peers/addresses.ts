/** Resolves a box's name to the IP addresses that `contact.ts` dials. */

import { hostname, networkInterfaces } from "node:os";
import { attempt } from "../../base/attempt.ts";
import { firstLabel, splitAddress } from "../../base/net/address.ts";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { boxAddressesMax } from "./limits.ts";
import type { LinkSettings } from "./settings.ts";

/**
 * Returns the IP addresses for a box's name, with the preferred one first. The list is empty if the name cannot be
 * resolved.
 */
export async function addressesFor(
  name: string,
  own: Pick<LinkSettings, "port" | "bind" | "resolve">,
): Promise<string[]> {
  const { host, port } = splitAddress(name);
  if (normalIp(host) !== null) return [plainIp(host)];
  const found = (await own.resolve(host).catch(() => [])).map(plainIp);
  const { bind } = own;
  // Debian resolves the machine's own host name to 127.0.1.1, where a box with `--bind` does not listen, so dial the
  // bound address instead. If the bound address is itself a loopback address, the name may belong to another box on
  // this machine. In that case, substitute it only for the machine's own host name.
  if (bind !== undefined && port === own.port && found.some(isLoopback)) {
    if (!isLoopback(bind) || (found.includes("127.0.1.1") && isMachineName(host))) return [bind];
  }
  const isIpv6 = (address = ""): boolean => address.includes(":");
  const rank = (address: string): number => Number(isIpv6(address) !== isIpv6(bind));
  return [...new Set(found)]
    .sort((left, right) => rank(left) - rank(right))
    .slice(0, boxAddressesMax);
}

function isMachineName(host: string): boolean {
  return firstLabel(host) === firstLabel(hostname());
}

/** Normalizes an IP address, and strips the `::ffff:` prefix from an IPv4-mapped one. */
export function plainIp(address: string): string {
  return (normalIp(address) ?? address).replace(/^::ffff:(?=\d+\.)/, "");
}

/** Returns true if the machine has this address, or if its addresses cannot be listed, as in some sandboxes. */
export function isOwnAddress(ip: string): boolean {
  const interfaces = attempt(networkInterfaces);
  if (interfaces === undefined) return true;
  return Object.values(interfaces).some((list) =>
    list?.some(({ address }) => plainIp(address) === ip),
  );
}

/** Returns the machine's first IPv4 address that is not a loopback address. */
export function firstOuterIp(): string | undefined {
  const addresses = Object.values(attempt(networkInterfaces) ?? {}).flat();
  return addresses.find((each) => each?.family === "IPv4" && !each.internal)?.address;
}
