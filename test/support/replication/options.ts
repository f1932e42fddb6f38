import type { ReplicationOptions } from "../../../src/replication/events.ts";

export const defaultReplicationOptions: ReplicationOptions = {
  clusterEnabled: false,
  port: 6379,
  announceIp: null,
  announcePort: 0,
  primaryUser: null,
  primaryAuth: null,
  timeoutMs: 60_000,
  pingPeriodSeconds: 10,
  backlogBytes: 1024 * 1024,
  streamMemoryBytes: 32 * 1024 * 1024,
  backlogTtlMs: 3_600_000,
  disklessSync: true,
  disklessSyncDelayMs: 5_000,
  disklessSyncMaxReplicas: 0,
  minReplicasToWrite: 0,
  minReplicasMaxLagMs: 10_000,
  replicaPriority: 100,
  replicaReadOnly: true,
  replicaAnnounced: true,
  fileFamily: "redis",
};
