/** Tells, without connecting, where an address that a server announces leads from this machine. */
import { networkInterfaces } from "node:os";
import { attempt } from "../../base/attempt.ts";
import type { Address } from "../../base/net/address.ts";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { addressesOf } from "../../io/net/addresses.ts";

/** `centre` is the address in the URL. A user who gives a node of the site there wants the copies in the site. */
export async function leadsToSite(
  announced: Address,
  site: readonly Address[],
  centre: Address,
): Promise<boolean> {
  const siteIps = await ipsWithPort(site, announced.port);
  if (siteIps.length === 0) return false;
  const centreIps = await ipsOf(centre.host);
  if (overlap(centreIps, await ipsWithPort(site, centre.port))) return false;
  const ips = await ipsOf(announced.host);
  if (overlap(ips, siteIps)) return true;
  // A server usually listens on all addresses of its machine. Only a centre on the same machine could share the port.
  return ips.some(isLocal) && siteIps.some(isLocal) && !centreIps.some(isLocal);
}

/** A loopback address means the machine of the server that names it, which need not be ours. */
export function asSeenFromHere(named: Address, namedBy: Address): Address {
  const isRelative = isLoopback(named.host) || named.host === "localhost";
  return isRelative && !isLocal(namedBy.host) ? { host: namedBy.host, port: named.port } : named;
}

function overlap(some: readonly string[], others: readonly string[]): boolean {
  return some.some((ip) => others.includes(ip));
}

async function ipsWithPort(nodes: readonly Address[], port: number): Promise<string[]> {
  const matching = nodes.filter((node) => node.port === port);
  return (await Promise.all(matching.map(({ host }) => ipsOf(host)))).flat();
}

async function ipsOf(host: string): Promise<readonly string[]> {
  const ip = normalIp(host);
  return ip === null ? addressesOf(host).catch(() => [host]) : [ip];
}

function isLocal(ip: string): boolean {
  if (isLoopback(ip) || ip === "0.0.0.0" || ip === "::") return true;
  const interfaces = Object.values(attempt(networkInterfaces) ?? {}).flat();
  return interfaces.some((each) => each?.address === ip);
}
