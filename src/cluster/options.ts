/** The settings of the cluster core, from directives, in the core's units. */

/** How clients are told where a slot is (`cluster-preferred-endpoint-type`). */
export type EndpointType = "ip" | "hostname" | "unknown-endpoint";

/** The directives that the core uses. The redis.conf of Redis 7.0 explains each. */
export interface ClusterOptions {
  /** The client port announced to peers and clients: `tls-port` with `tls-cluster`, else `port`. */
  readonly port: number;
  /** With `tls-cluster`, the additional plain `port`; else 0. */
  readonly plainPort: number;
  /** `cluster-port`, or `port` + 10000. */
  readonly busPort: number;
  /** `tls-cluster`: `port` above is a TLS port, and so are the ports in MEET and gossip. */
  readonly tls: boolean;
  /** True with `cluster-secret-tls yes`, when the ordinary ports also accept TLS connections. */
  readonly hasEitherPorts?: boolean;
  /** `cluster-announce-ip`; "": learned from the first MEET. */
  readonly announceIp: string;
  /** `cluster-announce-port`; 0: none. */
  readonly announcePort: number;
  /** `cluster-announce-tls-port`; 0: none. */
  readonly announceTlsPort: number;
  /** `cluster-announce-bus-port`; 0: none. */
  readonly announceBusPort: number;
  /** `cluster-announce-hostname`; "": none. */
  readonly announceHostname: string;
  /** `cluster-announce-client-ipv4` and `-ipv6`: addresses that clients are shown; "": the node's own. */
  readonly announceClientIpv4: string;
  readonly announceClientIpv6: string;
  readonly announceClientPort: number;
  readonly announceClientTlsPort: number;
  /** `cluster-preferred-endpoint-type`. */
  readonly preferredEndpointType: EndpointType;
  /** `cluster-node-timeout`. */
  readonly nodeTimeoutMs: number;
  /** `cluster-replica-validity-factor`; 0: data of any age may be promoted. */
  readonly replicaValidityFactor: number;
  /** `cluster-migration-barrier`: working replicas that a primary must keep when one migrates. */
  readonly migrationBarrier: number;
  /** `cluster-allow-replica-migration`. */
  readonly allowReplicaMigration: boolean;
  /** `cluster-require-full-coverage`. */
  readonly requireFullCoverage: boolean;
  /** `cluster-allow-reads-when-down`. The core does not use it; the engine does. */
  readonly allowReadsWhenDown: boolean;
  /** `cluster-replica-no-failover`. */
  readonly replicaNoFailover: boolean;
  /** `cluster-witness`: this node only votes. */
  readonly isWitness: boolean;
  /** `cluster-replicas-vote`: this node asks that the replicas of a single primary vote. */
  readonly asksForVotes: boolean;
  /** `cluster-durable`. Once on, the mode stays on until the event `durableEnded`. */
  readonly isDurable?: boolean;
  /** `cluster-durable-reads`, and undefined for `auto`. It has an effect only on a durable leader in a site. */
  readonly hasLeaseReads?: boolean | undefined;
  /**
   * `repl-ping-replica-period`. It is added to the maximum age that a replica's data may have for the replica to be
   * promoted.
   */
  readonly replicaPingPeriodMs: number;
}
