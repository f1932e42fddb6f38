/**
 * Defines the directives for memory limits, eviction and expiry. The comment on each one is its description in the
 * manual.
 */
import {
  enumeration,
  integer,
  memory,
  memoryOrPercent,
  natural,
  natural64,
  positive,
  range,
  unsigned64,
  yesOrNo,
} from "../kinds.ts";
import { int64Max } from "../numbers.ts";
import { bufferLimit, bufferLimits } from "../special.ts";

const mebibyte = 1024 * 1024;

/** Memory limits, eviction, expiry, client buffers and lazy freeing. */
export const memoryDirectives = {
  /**
   * The memory use at which `maxmemory-policy` takes effect; with 0, the node derives a ceiling from the available
   * memory.
   */
  maxmemory: memory(0, unsigned64),
  /**
   * Which keys are evicted when memory is full: any keys (`allkeys-...`), only keys with an expiry time
   * (`volatile-...`), or none, so that writes are refused.
   */
  "maxmemory-policy": enumeration("noeviction", [
    "volatile-lru",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
    "volatile-lrm",
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
    "allkeys-lrm",
    "noeviction",
  ]),
  /** The number of keys that are sampled to choose one for eviction; more samples are slower but more accurate. */
  "maxmemory-samples": integer(5, positive, "count"),
  /** Controls how many keys a single command may evict before the rest is left to the background. */
  "maxmemory-eviction-tenacity": integer(10, range(0n, 100n), "percent"),
  /**
   * The memory that all clients' buffers may use together before the largest clients are disconnected; 0 leaves only
   * the built-in limits.
   */
  "maxmemory-clients": memoryOrPercent(0),
  /** How slowly a key's access counter grows under an LFU policy; a higher factor needs more accesses per step. */
  "lfu-log-factor": integer(10, natural, "count"),
  /** The idle time after which a key's LFU counter drops by one; 0 disables the decay. */
  "lfu-decay-time": integer(1, natural, "minutes"),
  /** How much processor time the server spends on finding expired keys that nobody accesses. */
  "active-expire-effort": integer(1, range(1n, 10n), "count"),
  /** How long at most keys stay hidden that have expired in a gap of the clock; 0 deletes them at once. */
  "hide-expired-keys-max": integer(86_400, natural, "seconds"),
  /** Suspends eviction and background expiry while a tool copies the data of another server into this one. */
  "import-mode": yesOrNo(false),
  /** Finishes resizing the hash tables of keys in the background, instead of only when they are accessed. */
  activerehashing: yesOrNo(true),
  /** The amount of unprocessed input at which a client is disconnected. */
  "client-query-buffer-limit": memory(1024 * mebibyte, range(BigInt(mebibyte), int64Max)),
  /**
   * Disconnects a client whose unsent replies exceed the hard limit, or exceed the soft limit for the given seconds; a
   * replica's excess goes to temporary files instead, and if they cannot be written, the replica may be disconnected
   * below the limit.
   */
  "client-output-buffer-limit": bufferLimits({
    normal: bufferLimit(0n, 0n, 0n),
    slave: bufferLimit(BigInt(256 * mebibyte), BigInt(64 * mebibyte), 60n),
    pubsub: bufferLimit(BigInt(32 * mebibyte), BigInt(8 * mebibyte), 60n),
  }),
  /** The maximum size of one argument of a command. */
  "proto-max-bulk-len": memory(512 * mebibyte, range(BigInt(mebibyte), int64Max)),
  /** The number of keys tracked for client-side caching, beyond which some are invalidated early; 0 means no limit. */
  "tracking-table-max-keys": integer(1_000_000, natural64, "count"),
  /** Sends evictions to replicas as `UNLINK` instead of `DEL`; Atoll itself always frees large values gradually. */
  "lazyfree-lazy-eviction": yesOrNo(false),
  /** Sends expirations to replicas as `UNLINK` instead of `DEL`; Atoll itself always frees large values gradually. */
  "lazyfree-lazy-expire": yesOrNo(false),
  /** Frees a large value gradually when a command replaces it. */
  "lazyfree-lazy-server-del": yesOrNo(false),
  /** Makes `DEL` free large values gradually, as `UNLINK` does. */
  "lazyfree-lazy-user-del": yesOrNo(false),
  /** Makes `ASYNC` the default for `FLUSHALL` and `FLUSHDB`. */
  "lazyfree-lazy-user-flush": yesOrNo(false),
};
