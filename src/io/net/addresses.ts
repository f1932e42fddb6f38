/** Looks host names up, without blocking the event loop. */
import { isHostName } from "../../base/net/address.ts";

/**
 * Returns the addresses of a host. `Bun.connect` would use an old address for 30 seconds, and a primary that restarts
 * in Kubernetes has a new one.
 */
export async function addressesOf(host: string): Promise<readonly string[]> {
  // Few nodes need the module, and a static import would delay every start.
  const { lookup } = await import("node:dns/promises");
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/** Returns one address of a host, of IPv4 if it has one: more servers listen there. Empty if the name is unknown. */
export async function addressOf(host: string): Promise<string> {
  const addresses = isHostName(host) ? await addressesOf(host).catch(() => []) : [];
  return addresses.find((address) => !address.includes(":")) ?? addresses[0] ?? "";
}
