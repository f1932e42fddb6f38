/**
 * Works out, without connecting, which server an announced address would reach from this machine. This keeps the uplink
 * from mistaking a node of its own site for a node of the centre.
 */
import { networkInterfaces } from "node:os";
import { attempt } from "../base/attempt.ts";
import type { Address } from "../base/net/address.ts";
import { isLoopback, normalIp } from "../base/net/ip.ts";
import { addressesOf } from "../io/net/addresses.ts";

/**
 * Whether an address that the centre announces would reach a node of the site. `centre` is the address in the centre's
 * URL. If that is itself a node of the site, the user wants the copies there, and the result is false.
 */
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
  // A server usually listens on all addresses of its machine, so two local addresses with the same port reach the same
  // server. The exception is a centre that also runs on this machine.
  return ips.some(isLocal) && siteIps.some(isLocal) && !centreIps.some(isLocal);
}

/**
 * Translates an address that the server `namedBy` has reported into one that works from this machine. A loopback
 * address refers to that server's machine, which may not be ours.
 */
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
