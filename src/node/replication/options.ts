import { streamMemoryBytesMax } from "../../base/limits.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { ReplicationOptions } from "../../replication/events.ts";
import { type PeerParts, peerLogin } from "../access/secret-users.ts";

/** Directives that the core uses. CONFIG SET of one of them sends it a `configure` event. */
export const replicationDirectives = [
  "port",
  "tls-port",
  "tls-replication",
  "replica-announce-ip",
  "replica-announce-port",
  "masteruser",
  "masterauth",
  "repl-timeout",
  "repl-ping-replica-period",
  "repl-backlog-size",
  "repl-backlog-ttl",
  "client-output-buffer-limit",
  "repl-diskless-sync",
  "repl-diskless-sync-delay",
  "repl-diskless-sync-max-replicas",
  "min-replicas-to-write",
  "min-replicas-max-lag",
  "replica-priority",
  "replica-read-only",
  "replica-announced",
  "file-family",
] as const;

/** Directives that only open or close a gate. */
export const replicaGateDirectives = ["replica-serve-stale-data"] as const;

/**
 * Returns how much of the stream is kept in memory for slow replicas: less if `client-output-buffer-limit replica` allows
 * less. What exceeds it goes to files, so the limit closes a replica only if that fails.
 */
function streamMemoryBytes(configuration: Configuration): number {
  const { hardBytes, softBytes } = configuration.get("client-output-buffer-limit").slave;
  const limits = [hardBytes, softBytes].filter((bytes) => bytes > 0);
  return Math.min(streamMemoryBytesMax, ...limits.map((bytes) => bytes / 2));
}

/** Returns the options of the core from the configuration. */
export function replicationOptions(node: PeerParts): ReplicationOptions {
  const { configuration } = node;
  const { user, password } = peerLogin(node);
  return {
    clusterEnabled: configuration.get("cluster-enabled"),
    port:
      (configuration.get("tls-replication") && configuration.get("tls-port")) ||
      configuration.get("port"),
    announceIp: configuration.get("replica-announce-ip") || null,
    announcePort: configuration.get("replica-announce-port"),
    primaryUser: user || null,
    primaryAuth: password || null,
    timeoutMs: configuration.get("repl-timeout") * 1000,
    pingPeriodSeconds: configuration.get("repl-ping-replica-period"),
    backlogBytes: configuration.get("repl-backlog-size"),
    streamMemoryBytes: streamMemoryBytes(configuration),
    backlogTtlMs: configuration.get("repl-backlog-ttl") * 1000,
    disklessSync: configuration.get("repl-diskless-sync"),
    disklessSyncDelayMs: configuration.get("repl-diskless-sync-delay") * 1000,
    disklessSyncMaxReplicas: configuration.get("repl-diskless-sync-max-replicas"),
    minReplicasToWrite: configuration.get("min-replicas-to-write"),
    minReplicasMaxLagMs: configuration.get("min-replicas-max-lag") * 1000,
    replicaPriority: configuration.get("replica-priority"),
    replicaReadOnly: configuration.get("replica-read-only"),
    replicaAnnounced: configuration.get("replica-announced"),
    fileFamily: configuration.get("file-family"),
  };
}
