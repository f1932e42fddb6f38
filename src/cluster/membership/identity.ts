/** What this node announces about itself: address, ports, hostname and the no-failover flag, all from directives. */
import { NodeFlag, type Stance } from "../bus/message.ts";
import type { ClusterOptions } from "../options.ts";
import type { ClusterNode } from "../state.ts";

export interface Ports {
  readonly port: number;
  readonly plainPort: number;
  readonly busPort: number;
}

/** Returns the ports to announce. Announced ports take precedence over the real ones. */
export function announcedPorts(options: ClusterOptions): Ports {
  const { tls } = options;
  const port = (tls ? options.announceTlsPort : options.announcePort) || options.port;
  const plainPort = tls ? options.announcePort || options.plainPort : 0;
  return { port, plainPort, busPort: options.announceBusPort || options.busPort };
}

export const stanceOf = (options: ClusterOptions): Stance =>
  options.asksForVotes ? "asks" : "agrees";

/** Applies the directives to our own node. Returns true if something has changed that nodes.conf contains. */
export function applyIdentity(
  myself: ClusterNode,
  options: ClusterOptions,
  previous: ClusterOptions | null,
): boolean {
  const before = [myself.ip, myself.port, myself.busPort, myself.hostname, myself.flags].join(" ");
  Object.assign(myself, announcedPorts(options));
  if (options.announceIp !== "") myself.ip = options.announceIp;
  // `cluster-announce-ip` was just unset. Our address stays empty until we learn it again from a peer's MEET or PING.
  else if (previous !== null && previous.announceIp !== "") myself.ip = "";
  myself.hostname = options.announceHostname;
  myself.clientIpv4 = options.announceClientIpv4;
  myself.clientIpv6 = options.announceClientIpv6;
  myself.clientPort = options.announceClientPort;
  myself.clientTlsPort = options.announceClientTlsPort;
  myself.stance = stanceOf(options);
  myself.flags &= ~(NodeFlag.noFailover | NodeFlag.witness);
  if (options.replicaNoFailover) myself.flags |= NodeFlag.noFailover;
  if (options.isWitness) myself.flags |= NodeFlag.witness;
  return (
    before !== [myself.ip, myself.port, myself.busPort, myself.hostname, myself.flags].join(" ")
  );
}
