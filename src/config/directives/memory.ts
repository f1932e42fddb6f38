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
  maxmemory: memory(0, unsigned64),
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
  "maxmemory-samples": integer(5, positive, "count"),
  "maxmemory-eviction-tenacity": integer(10, range(0n, 100n), "percent"),
  "maxmemory-clients": memoryOrPercent(0),
  "lfu-log-factor": integer(10, natural, "count"),
  "lfu-decay-time": integer(1, natural, "minutes"),
  "active-expire-effort": integer(1, range(1n, 10n), "count"),
  "import-mode": yesOrNo(false),
  activerehashing: yesOrNo(true),
  "client-query-buffer-limit": memory(1024 * mebibyte, range(BigInt(mebibyte), int64Max)),
  "client-output-buffer-limit": bufferLimits({
    normal: bufferLimit(0n, 0n, 0n),
    slave: bufferLimit(BigInt(256 * mebibyte), BigInt(64 * mebibyte), 60n),
    pubsub: bufferLimit(BigInt(32 * mebibyte), BigInt(8 * mebibyte), 60n),
  }),
  "proto-max-bulk-len": memory(512 * mebibyte, range(BigInt(mebibyte), int64Max)),
  "tracking-table-max-keys": integer(1_000_000, natural64, "count"),
  "lazyfree-lazy-eviction": yesOrNo(false),
  "lazyfree-lazy-expire": yesOrNo(false),
  "lazyfree-lazy-server-del": yesOrNo(false),
  "lazyfree-lazy-user-del": yesOrNo(false),
  "lazyfree-lazy-user-flush": yesOrNo(false),
};
