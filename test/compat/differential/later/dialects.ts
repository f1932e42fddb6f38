/**
 * Selects which commands newer than Redis 7.0 a run may use: those that a server accepts, or those whose effects it can
 * replicate.
 */
import type { Oracle } from "../oracles.ts";
import type { Weighted } from "../source.ts";
import { nameOf } from "../step.ts";
import { owned } from "../types.ts";
import { isUnknownTo } from "./forms.ts";
import { expiringFields, laterHashes } from "./hash.ts";
import { laterHost, valkeyCluster, valkeyHost } from "./host.ts";
import { laterSortedSets, redisSortedSets, valkeySortedSets } from "./sorted-set.ts";
import { laterStreams, redisStreamStates, redisStreams } from "./streams.ts";
import { laterStrings, redisStrings, valkeyStrings } from "./strings.ts";

export interface Dialect {
  /** Commands on data, with those of `streams`. */
  readonly data: readonly Weighted[];
  readonly streams: readonly Weighted[];
  readonly host: readonly Weighted[];
  readonly cluster: readonly Weighted[];
  readonly hasExpiringFields: boolean;
  /** Returns true for a command that must not be sent. */
  readonly omits: (args: readonly string[]) => boolean;
}

interface Parts {
  readonly redis: boolean;
  readonly valkey: boolean;
  readonly expiringFields: boolean;
  readonly streamStates: boolean;
}

function dialect(has: Parts, omits: Dialect["omits"]): Dialect {
  const when = (wanted: boolean, rows: readonly Weighted[]) => (wanted ? rows : []);
  const streams = owned("stream", [
    ...laterStreams,
    ...when(has.redis, redisStreams),
    ...when(has.streamStates, redisStreamStates),
  ]);
  const data = [
    ...laterStrings,
    ...when(has.redis, redisStrings),
    ...when(has.valkey, valkeyStrings),
    ...owned("hash", [...laterHashes, ...when(has.expiringFields, expiringFields)]),
    ...owned("zset", [
      ...laterSortedSets,
      ...when(has.redis, redisSortedSets),
      ...when(has.valkey, valkeySortedSets),
    ]),
    ...streams,
  ];
  const host = [...laterHost, ...when(has.valkey, valkeyHost)];
  const cluster = when(has.valkey, valkeyCluster);
  return { data, streams, host, cluster, hasExpiringFields: has.expiringFields, omits };
}

/** PFSELFTEST takes a second, and the runs with Redis 7.0 have it. */
const isSlow = (args: readonly string[]): boolean =>
  nameOf(args) === "pfselftest" && args.length === 1;

/** Returns the later commands that the server has. */
export function spokenBy(oracle: Oracle): Dialect | undefined {
  if (oracle === "redis7") return undefined;
  const redis = oracle === "redis8";
  const has = { redis, valkey: !redis, expiringFields: true, streamStates: redis };
  return dialect(has, (args) => isUnknownTo(oracle, args) || isSlow(args));
}

/** Returns the later commands of Atoll whose effects the server can hold as its replica. */
export function followedBy(replica: Oracle | "atoll"): Dialect {
  const streamStates = replica === "redis8" || replica === "atoll";
  const has = { redis: true, valkey: true, expiringFields: replica !== "redis7", streamStates };
  return dialect(has, isSlow);
}
