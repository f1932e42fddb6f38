import type { ClusterOptions } from "../../../src/cluster/options.ts";

/** The defaults of Redis 7.0, for a node on port 6379. */
export const defaultClusterOptions: ClusterOptions = {
  port: 6379,
  plainPort: 0,
  busPort: 16379,
  tls: false,
  announceIp: "",
  announcePort: 0,
  announceTlsPort: 0,
  announceBusPort: 0,
  announceHostname: "",
  announceClientIpv4: "",
  announceClientIpv6: "",
  announceClientPort: 0,
  announceClientTlsPort: 0,
  preferredEndpointType: "ip",
  nodeTimeoutMs: 15000,
  replicaValidityFactor: 10,
  migrationBarrier: 1,
  allowReplicaMigration: true,
  requireFullCoverage: true,
  allowReadsWhenDown: false,
  replicaNoFailover: false,
  isWitness: false,
  asksForVotes: false,
  replicaPingPeriodMs: 10000,
};
