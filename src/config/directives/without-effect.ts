/**
 * Directives that are checked, stored and shown, but change nothing. Only those belong here that tune what Atoll does
 * not have, or without which Atoll is the stricter one. None of them may protect data or access.
 */
import {
  enumeration,
  integer,
  memory,
  memoryOrUnlimited,
  natural,
  natural64,
  optionalText,
  plainBytes,
  portNumber,
  positive,
  positive64,
  range,
  text,
  unsigned64,
  yesOrNo,
} from "../kinds.ts";
import { uint32Max } from "../numbers.ts";
import { addresses } from "../special.ts";

const mebibyte = 1024 * 1024;
const hidden = { hidden: true } as const;
const immutable = { immutable: true } as const;

/** Of the modules that Redis 8 comes with. Atoll has no cuckoo filters. */
const modules = {
  "cf-bucket-size": integer(2, range(1n, 255n), "count"),
  "cf-expansion-factor": integer(1, natural, "count"),
  "cf-initial-size": integer(1024, positive, "count"),
  "cf-max-expansions": integer(32, positive, "count"),
  "cf-max-iterations": integer(20, positive, "count"),
  "ts-num-threads": integer(3, range(1n, 16n), "count", immutable),
  "ts-libmr-protocol": enumeration("INTERNAL", ["INTERNAL", "GEARS"]),
};

const network = {
  "tcp-backlog": integer(511, natural, "count", immutable),
  "socket-mark-id": integer(0, range(0n, uint32Max), "count", immutable),
  "max-new-connections-per-cycle": integer(10, range(1n, 1000n), "count"),
  "max-new-tls-connections-per-cycle": integer(1, range(1n, 1000n), "count"),
  mptcp: yesOrNo(false, immutable),
  "rdma-bind": addresses([]),
  "rdma-port": integer(0, portNumber, "port"),
  "rdma-rx-size": integer(mebibyte, range(65536n, 16777216n), "bytes", immutable),
  "rdma-completion-vector": integer(-1, range(-1n, 1024n), "count", immutable),
};

const threads = {
  "io-threads": integer(1, range(1n, 256n), "count", immutable),
  "io-threads-do-reads": yesOrNo(false, immutable),
  "io-threads-always-active": yesOrNo(false, hidden),
  "events-per-io-thread": integer(2, natural, "count", hidden),
  "min-io-threads-avoid-copy-reply": integer(7, natural, "count", hidden),
  "min-string-size-avoid-copy-reply": integer(16384, natural, "bytes", hidden),
  "min-string-size-avoid-copy-reply-threaded": integer(65536, natural, "bytes", hidden),
  "prefetch-batch-max-size": integer(16, range(0n, 128n), "count"),
  lookahead: integer(16, positive, "count"),
  // CONFIG REWRITE writes the older names, which every version reads.
  server_cpulist: optionalText({ ...immutable, alias: "server-cpulist" }),
  bio_cpulist: optionalText({ ...immutable, alias: "bio-cpulist" }),
  aof_rewrite_cpulist: optionalText({ ...immutable, alias: "aof-rewrite-cpulist" }),
  bgsave_cpulist: optionalText({ ...immutable, alias: "bgsave-cpulist" }),
};

const allocator = {
  "disable-thp": yesOrNo(true, immutable),
  "jemalloc-bg-thread": yesOrNo(true),
  activedefrag: yesOrNo(false),
  "active-defrag-ignore-bytes": memory(100 * mebibyte, positive64),
  "active-defrag-threshold-lower": integer(10, range(0n, 1000n), "percent"),
  "active-defrag-threshold-upper": integer(100, range(0n, 1000n), "percent"),
  "active-defrag-cycle-min": integer(1, range(1n, 99n), "percent"),
  "active-defrag-cycle-max": integer(25, range(1n, 99n), "percent"),
  "active-defrag-cycle-us": integer(500, range(0n, 100_000n), "microseconds"),
  "active-defrag-max-scan-fields": integer(1000, positive64, "count"),
};

const data = {
  "list-compress-depth": integer(0, natural, "count"),
  "set-max-listpack-entries": integer(128, natural64, "count"),
  "set-max-listpack-value": plainBytes(64),
  "array-slice-size": integer(4096, range(256n, 65536n), "count"),
  "array-sparse-kmax": integer(10, range(0n, 256n), "count"),
  "array-sparse-kmin": integer(5, range(0n, 256n), "count"),
  "vset-force-single-threaded-execution": yesOrNo(false),
  "hash-seed": optionalText(immutable),
  "lazyexpire-nested-arbitrary-keys": yesOrNo(true, hidden),
};

const files = {
  "aof-rewrite-incremental-fsync": yesOrNo(true),
  "rdb-save-incremental-fsync": yesOrNo(true),
  "rdb-version-check": enumeration("strict", ["strict", "relaxed"]),
  // Early builds of Redis 8.4 have these in place of `aof-load-corrupt-tail-max-size`.
  "aof-load-broken": yesOrNo(false, hidden),
  "aof-load-broken-max-size": plainBytes(4096, hidden),
};

const replication = {
  "repl-disable-tcp-nodelay": yesOrNo(false),
  "repl-mptcp": yesOrNo(false, immutable),
  "repl-rdb-channel": yesOrNo(true, hidden),
  "dual-channel-replication-enabled": yesOrNo(false),
  "replica-full-sync-buffer-limit": memory(0, natural64),
};

const cluster = {
  "cluster-announce-human-nodename": optionalText(),
  "cluster-blacklist-ttl": integer(60, unsigned64, "seconds"),
  "cluster-compatibility-sample-ratio": integer(0, range(0n, 100n), "percent"),
  "cluster-config-save-behavior": enumeration("sync", ["sync", "best-effort"]),
  "cluster-manual-failover-timeout": integer(5000, positive, "milliseconds"),
  "cluster-message-gossip-perc": integer(10, range(1n, 100n), "percent", hidden),
  "cluster-ping-interval": integer(0, natural64, "milliseconds", hidden),
  "cluster-slot-migration-handoff-max-lag-bytes": memory(mebibyte, natural64),
  "cluster-slot-migration-log-max-len": integer(1000, natural64, "count"),
  "cluster-slot-migration-max-archived-tasks": integer(32, positive, "count", hidden),
  "cluster-slot-migration-sync-buffer-drain-timeout": integer(
    60000,
    natural64,
    "milliseconds",
    hidden,
  ),
  "cluster-slot-migration-write-pause-timeout": integer(10000, natural64, "milliseconds"),
  "slot-migration-max-failover-repl-bytes": memoryOrUnlimited(0),
};

const diagnosis = {
  "crash-memcheck-enabled": yesOrNo(true),
  "ignore-warnings": text(""),
  "watchdog-period": integer(0, natural, "milliseconds", hidden),
  "key-memory-histograms": yesOrNo(false),
  "debug-context": text("", hidden),
  "enable-debug-assert": yesOrNo(false, { ...immutable, ...hidden }),
};

/** What these would allow does not exist. */
const permissions = {
  "enable-module-command": enumeration("no", ["no", "yes", "local"], immutable),
  "lua-enable-deprecated-api": yesOrNo(false, {
    ...immutable,
    ...hidden,
    alias: "lua-enable-insecure-api",
  }),
};

export const directivesWithoutEffect = {
  ...network,
  ...modules,
  ...threads,
  ...allocator,
  ...data,
  ...files,
  ...replication,
  ...cluster,
  ...diagnosis,
  ...permissions,
};
