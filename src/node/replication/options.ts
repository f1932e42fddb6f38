/** Translates the node's configuration into the options of the replication core. Used by `NodeReplication`. */
import { streamMemoryBytesMax } from "../../base/limits.ts";
import type { Configuration } from "../../config/configuration.ts";
import type { ReplicationOptions } from "../../replication/events.ts";
import { type PeerParts, peerLogin } from "../access/secret-users.ts";

/** The directives that the replication core uses. Changing one with CONFIG SET sends the core a `configure` event. */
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

/**
 * Directives that the core does not use. They only affect a gate, which is a condition under which the engine rejects
 * commands.
 */
export const replicaGateDirectives = ["replica-serve-stale-data"] as const;

/**
 * Returns how many bytes of the stream may be kept in memory for slow replicas, at most half of
 * `client-output-buffer-limit replica`. The excess is spilled to files, so that limit disconnects a replica only if
 * spilling fails.
 */
function streamMemoryBytes(configuration: Configuration): number {
  const { hardBytes, softBytes } = configuration.get("client-output-buffer-limit").slave;
  const limits = [hardBytes, softBytes].filter((bytes) => bytes > 0);
  return Math.min(streamMemoryBytesMax, ...limits.map((bytes) => bytes / 2));
}

/** Returns the options of the core from the configuration, and from the result of `bufferShareBytes`. */
export function replicationOptions(node: PeerParts, shareBytes: number): ReplicationOptions {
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
    streamMemoryBytes: Math.min(streamMemoryBytes(configuration), shareBytes),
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
