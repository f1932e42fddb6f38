/** Finds the addresses at which the box of a name is dialled. */

import { hostname, networkInterfaces } from "node:os";
import { attempt } from "../../base/attempt.ts";
import { firstLabel, splitAddress } from "../../base/net/address.ts";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { boxAddressesMax } from "./limits.ts";
import type { LinkSettings } from "./settings.ts";

/** Returns the best address first, and none if the name cannot be resolved. */
export async function addressesFor(
  name: string,
  own: Pick<LinkSettings, "port" | "bind" | "resolve">,
): Promise<string[]> {
  const { host, port } = splitAddress(name);
  if (normalIp(host) !== null) return [plainIp(host)];
  const found = (await own.resolve(host).catch(() => [])).map(plainIp);
  const { bind } = own;
  // Debian resolves the machine's own name to 127.0.1.1, where a box with `--bind` does not listen, so use the bound
  // address. If that is a loopback address too, the name may be another box's on this machine. Then only the machine's own
  // name is replaced.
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

/** Returns the normal form, and an IPv4 address without `::ffff:`. */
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
