/** Derives the cluster core's options from the directives, and checks the settings for TLS and durable mode. */
import { NodeFlag } from "../../cluster/bus/message.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { busPortIncrement } from "../../cluster/limits.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import type { Configuration } from "../../config/configuration.ts";
import { takesPlainClients } from "../../config/local-access.ts";

/** Returns the options of the cluster core from the configuration. */
export function clusterOptions(configuration: Configuration): ClusterOptions {
  const tls = configuration.get("tls-cluster");
  const plainPort = configuration.get("port");
  const port = tls ? configuration.get("tls-port") : plainPort;
  const reads = configuration.get("cluster-durable-reads");
  return {
    port,
    plainPort: tls ? plainPort : 0,
    busPort: configuration.get("cluster-port") || port + busPortIncrement,
    tls,
    hasEitherPorts: configuration.get("cluster-secret-tls") === "yes",
    announceIp: configuration.get("cluster-announce-ip"),
    announcePort: configuration.get("cluster-announce-port"),
    announceTlsPort: configuration.get("cluster-announce-tls-port"),
    announceBusPort: configuration.get("cluster-announce-bus-port"),
    announceHostname: configuration.get("cluster-announce-hostname"),
    announceClientIpv4: configuration.get("cluster-announce-client-ipv4"),
    announceClientIpv6: configuration.get("cluster-announce-client-ipv6"),
    announceClientPort: configuration.get("cluster-announce-client-port"),
    announceClientTlsPort: configuration.get("cluster-announce-client-tls-port"),
    preferredEndpointType: configuration.get("cluster-preferred-endpoint-type"),
    nodeTimeoutMs: configuration.get("cluster-node-timeout"),
    replicaValidityFactor: configuration.get("cluster-replica-validity-factor"),
    migrationBarrier: configuration.get("cluster-migration-barrier"),
    allowReplicaMigration: configuration.get("cluster-allow-replica-migration"),
    requireFullCoverage: configuration.get("cluster-require-full-coverage"),
    allowReadsWhenDown: configuration.get("cluster-allow-reads-when-down"),
    replicaNoFailover: configuration.get("cluster-replica-no-failover"),
    isWitness: configuration.get("cluster-witness"),
    asksForVotes: asksForVotes(configuration),
    isDurable: configuration.get("cluster-durable"),
    hasLeaseReads: reads === "auto" ? undefined : reads === "lease",
    replicaPingPeriodMs: configuration.get("repl-ping-replica-period") * 1000,
  };
}

/**
 * Returns true if this node wants the replicas of its shard to vote. That is not the default, because it can stop a
 * primary that would otherwise keep serving. With `cluster-replicas-vote auto`, having a plain port turns it on.
 */
function asksForVotes(configuration: Configuration): boolean {
  const setting = configuration.get("cluster-replicas-vote");
  if (setting !== "auto") return setting === "yes";
  return takesPlainClients(configuration);
}

/** Returns a warning if the TLS settings are inconsistent, so that other nodes cannot work with this one. */
export function tlsProblem(configuration: Configuration): string | undefined {
  const { tls, port } = clusterOptions(configuration);
  if (port === 0 && configuration.clientPort !== 0) {
    return `This node announces port 0 to the cluster. Set ${tls ? "tls-port" : "tls-cluster yes"}.`;
  }
  if (tls === configuration.get("tls-replication")) return undefined;
  return "tls-cluster and tls-replication differ, so this node cannot replicate another. Set both to the same value.";
}

/**
 * Returns the reason why durable mode cannot be enabled with this configuration and nodes.conf, or undefined if it can.
 */
export function durableObstacle(
  configuration: Configuration,
  config: ClusterConfig | null,
): string | undefined {
  if (!configuration.get("appendonly")) return "the durable mode needs 'appendonly yes'";
  // A node that is already durable must be able to start whichever nodes have joined since, so its peers are not
  // checked.
  const nodes = config === null || config.hardState !== undefined ? [] : config.nodes;
  // Only the boxes of a site can name voters that hold no copy of a shard.
  if (configuration.get("cluster-bus-site") !== "") return undefined;
  const hasWitness =
    configuration.get("cluster-witness") || nodes.some(({ flags }) => flags & NodeFlag.witness);
  if (hasWitness) return "the durable mode needs three copies, and no witness";
  const shards = nodes.filter(({ slots }) => slots.some(Boolean)).length;
  return shards > 1 ? `the durable mode needs a cluster of one shard, not ${shards}` : undefined;
}

/** Directives that the options depend on. */
export const clusterDirectives = [
  "cluster-announce-ip",
  "cluster-announce-port",
  "cluster-announce-tls-port",
  "cluster-announce-bus-port",
  "cluster-announce-hostname",
  "cluster-announce-client-ipv4",
  "cluster-announce-client-ipv6",
  "cluster-announce-client-port",
  "cluster-announce-client-tls-port",
  "cluster-preferred-endpoint-type",
  "cluster-node-timeout",
  "cluster-replica-validity-factor",
  "cluster-migration-barrier",
  "cluster-allow-replica-migration",
  "cluster-require-full-coverage",
  "cluster-allow-reads-when-down",
  "cluster-replica-no-failover",
  "cluster-replicas-vote",
  "cluster-durable-reads",
  "cluster-plain-port",
  "cluster-plain-tls-port",
  "repl-ping-replica-period",
  "port",
  "tls-port",
  "tls-cluster",
  "cluster-secret-tls",
] as const;
