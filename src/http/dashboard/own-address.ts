/** Finds the address by which the dashboard identifies the node that serves it. */
import { addressText } from "../../base/net/address.ts";
import { normalIp } from "../../base/net/ip.ts";
import type { DashboardModules } from "../context.ts";

/** Returns the address under which the other nodes know this one, with the port that the dashboard's links use. */
export function ownAddressOf(modules: DashboardModules): string {
  const { host, port } = announced(modules);
  const { configuration } = modules.node;
  const bound = configuration.get("bind").map((entry) => normalIp(entry.replace(/^-/, "")));
  const fallback = modules.node.cluster ? undefined : bound.find((ip) => ip && /[^0.:]/.test(ip));
  const name = host || fallback || "127.0.0.1";
  const tlsPort = configuration.get("tls-replication") ? configuration.get("tls-port") : 0;
  return addressText(name, port || tlsPort || configuration.clientPort);
}

/** Empty and 0 stand for what is not announced. */
function announced({ node, context }: DashboardModules): { host: string; port: number } {
  const { cluster, configuration } = node;
  const myself = cluster?.core.queries.node(cluster.core.queries.myId);
  if (myself) return myself;
  if (context !== undefined) {
    const { settings, groups } = context.state;
    const linked = groups.values().find(({ primary }) => primary.contact.localIp !== "");
    const host = settings.announceIp || (linked?.primary.contact.localIp ?? "");
    return { host, port: settings.announcePort };
  }
  const host = configuration.get("replica-announce-ip");
  return { host, port: configuration.get("replica-announce-port") };
}
