/**
 * Which formats a replica can read, from what it has sent by REPLCONF:
 *
 *   Valkey 8 and later                     version 9.1.0
 *   Redis 8                                capa rdb-channel-repl, unless `repl-rdb-channel` is off
 *   Atoll                                  capa atoll, capa hidden-samples,
 *                                          and a capa for each built-in module
 *   Redis 7, Valkey 7.2                    nothing
 *   `--rdb` of each family's cli           rdb-only 1
 */
import type { BuiltInModule } from "../base/redis/built-in-modules.ts";
import type { ReplicationOptions, SnapshotFamily } from "./events.ts";
import { linkName, type ReplicaLink } from "./replica-link.ts";

/** The first version of Valkey whose hash fields can expire. */
const valkeyWithExpiringFields = 9;

function isValkey({ traits }: ReplicaLink): boolean {
  // A version alone does not identify Valkey, because Atoll may announce one too (see `handshake.ts`).
  return traits.version !== "" && !traits.isLaterRedis;
}

/**
 * Chooses the snapshot format for a replica. A server that announces nothing cannot be Valkey 9, so it gets Redis's
 * format. A tool that fetches an RDB file gets the format set by `file-family`.
 */
export function familyOf(link: ReplicaLink, options: ReplicationOptions): SnapshotFamily {
  if (isValkey(link)) return "valkey";
  const isTool = link.traits.rdbOnly || link.beforePsync;
  return isTool && !link.traits.isLaterRedis ? options.fileFamily : "redis";
}

export function isUnknownReader({ traits }: ReplicaLink): boolean {
  return traits.version === "" && !traits.isLaterRedis;
}

/** Returns true for a replica that may not know XIDMPRECORD, XCFGSET and XNACK. */
export function mayLackLaterCommands({ traits }: ReplicaLink): boolean {
  return !traits.isLaterRedis && !traits.rdbOnly;
}

/**
 * Returns true if a replica has not announced the module. It may still have it, because Redis and Valkey never announce
 * modules.
 */
export function mayLackModule(
  { traits, beforePsync }: ReplicaLink,
  module: BuiltInModule,
): boolean {
  return !traits.modules.has(module) && !traits.rdbOnly && !beforePsync;
}

/**
 * Returns true for a replica that frees the time series samples that we only hide, as Redis does.
 * Clients without a listening port are excluded, because they are tools such as backups.
 */
export function lacksHiddenSamples({ traits }: ReplicaLink): boolean {
  return !traits.keepsHiddenSamples && traits.listeningPort !== 0 && !traits.rdbOnly;
}

export function lacksExpiringFields(link: ReplicaLink): boolean {
  return isValkey(link) && Number.parseInt(link.traits.version, 10) < valkeyWithExpiringFields;
}

/** Says why a replica that `lacksExpiringFields` cannot hold the data. */
export function expiringFieldsText(link: ReplicaLink): string {
  return (
    `Replica ${linkName(link)} is Valkey ${link.traits.version}, which cannot hold hashes with expiring fields. ` +
    `Upgrade it to Valkey ${valkeyWithExpiringFields}, or remove these expiry times with HPERSIST`
  );
}

/** What a primary's writes have needed of its replicas, beyond the commands of Redis 7.0. */
export interface Demands {
  readonly modules: readonly BuiltInModule[];
  readonly hasExpiringFields: boolean;
}

/**
 * Returns true unless the replica is known to meet the demands. Redis and Valkey skip a command that they do not know,
 * with its whole transaction, and acknowledge it all the same.
 */
export function mayDropWrites(link: ReplicaLink, demands: Demands): boolean {
  if (demands.modules.some((module) => mayLackModule(link, module))) return true;
  return (lacksExpiringFields(link) || isUnknownReader(link)) && demands.hasExpiringFields;
}
