/** Classifies a client's connection as internal, IPv4 or IPv6, to choose the node addresses that it is shown. */
import { splitAddress } from "../../base/net/address.ts";
import { isInNetworks, parseNetworks } from "../../base/net/networks.ts";
import type { Origin } from "../../cluster/commands/queries.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { Client } from "../clients/client.ts";

/** Returns where a client comes from, which decides the addresses in its redirections and CLUSTER replies. */
export function originOf({ link }: Pick<Client, "link">, configuration: Configuration): Origin {
  if (link.isInternal) return "internal";
  const { remoteAddress } = link;
  const list = configuration.get("cluster-internal-networks");
  if (list !== "") {
    const ip = splitAddress(remoteAddress).host.replace(/%.*/, "");
    if (link.unixSocket || isInNetworks(ip, parseNetworks(list) ?? [])) return "internal";
  }
  return remoteAddress.startsWith("[") && !remoteAddress.startsWith("[::ffff:") ? "ipv6" : "ipv4";
}
