/**
 * Directives of Redis and Valkey that Atoll validates, stores and shows, but otherwise ignores. A directive belongs
 * here only if it tunes a feature that Atoll lacks, or if ignoring it makes Atoll stricter. None of them may protect
 * data or access.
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
  /** Would set the number of items per bucket of a cuckoo filter. */
  "cf-bucket-size": integer(2, range(1n, 255n), "count"),
  /** Would set how much a full cuckoo filter grows. */
  "cf-expansion-factor": integer(1, natural, "count"),
  /** Would set the capacity of a new cuckoo filter. */
  "cf-initial-size": integer(1024, positive, "count"),
  /** Would limit how often a cuckoo filter grows. */
  "cf-max-expansions": integer(32, positive, "count"),
  /** Would limit the attempts to make room for an item in a cuckoo filter. */
  "cf-max-iterations": integer(20, positive, "count"),
  /** Would set the number of threads for time series queries across shards. */
  "ts-num-threads": integer(3, range(1n, 16n), "count", immutable),
  /** Would choose the protocol for time series queries across shards. */
  "ts-libmr-protocol": enumeration("INTERNAL", ["INTERNAL", "GEARS"]),
};

const network = {
  /** Would set how many connections can wait to be accepted, which is always 512 in Atoll. */
  "tcp-backlog": integer(511, natural, "count", immutable),
  /** Would mark the listening socket for routing and firewall rules. */
  "socket-mark-id": integer(0, range(0n, uint32Max), "count", immutable),
  /** Would limit the connections accepted in one turn of the event loop. */
  "max-new-connections-per-cycle": integer(10, range(1n, 1000n), "count"),
  /** Would limit the TLS connections accepted in one turn of the event loop. */
  "max-new-tls-connections-per-cycle": integer(1, range(1n, 1000n), "count"),
  /** Would accept clients over Multipath TCP. */
  mptcp: yesOrNo(false, immutable),
  /** Would set the addresses for RDMA clients. */
  "rdma-bind": addresses([]),
  /** Would open a port for RDMA clients. */
  "rdma-port": integer(0, portNumber, "port"),
  /** Would set the size of an RDMA connection's receive buffer. */
  "rdma-rx-size": integer(mebibyte, range(65536n, 16777216n), "bytes", immutable),
  /** Would choose the interrupt vector for RDMA connections. */
  "rdma-completion-vector": integer(-1, range(-1n, 1024n), "count", immutable),
};

const threads = {
  /** Would set the number of threads for network I/O; Atoll serves all clients on one thread. */
  "io-threads": integer(1, range(1n, 256n), "count", immutable),
  /** Would let I/O threads read requests as well as write replies. */
  "io-threads-do-reads": yesOrNo(false, immutable),
  /** Would keep I/O threads running under a light load. */
  "io-threads-always-active": yesOrNo(false, hidden),
  /** Would set the load at which another I/O thread is activated. */
  "events-per-io-thread": integer(2, natural, "count", hidden),
  /** Would set the number of I/O threads from which replies are sent without copying. */
  "min-io-threads-avoid-copy-reply": integer(7, natural, "count", hidden),
  /** Would set the size from which a string is sent without copying. */
  "min-string-size-avoid-copy-reply": integer(16384, natural, "bytes", hidden),
  /** Would set the size from which I/O threads send a string without copying. */
  "min-string-size-avoid-copy-reply-threaded": integer(65536, natural, "bytes", hidden),
  /** Would set how many commands have their keys prefetched into the processor's cache together. */
  "prefetch-batch-max-size": integer(16, range(0n, 128n), "count"),
  /** Would set how many pipelined commands are parsed in advance. */
  lookahead: integer(16, positive, "count"),
  // CONFIG REWRITE writes the older names, which every version reads.
  /** Would pin the main thread and the I/O threads to these processors. */
  server_cpulist: optionalText({ ...immutable, alias: "server-cpulist" }),
  /** Would pin the background threads to these processors. */
  bio_cpulist: optionalText({ ...immutable, alias: "bio-cpulist" }),
  /** Would pin the process that rewrites the append-only file to these processors. */
  aof_rewrite_cpulist: optionalText({ ...immutable, alias: "aof-rewrite-cpulist" }),
  /** Would pin the process that writes snapshots to these processors. */
  bgsave_cpulist: optionalText({ ...immutable, alias: "bgsave-cpulist" }),
};

const allocator = {
  /** Would choose whether the process turns transparent huge pages off. */
  "disable-thp": yesOrNo(true, immutable),
  /** Would let the jemalloc allocator release memory on a background thread. */
  "jemalloc-bg-thread": yesOrNo(true),
  /** Would turn on defragmentation, which is always on. */
  activedefrag: yesOrNo(false),
  /** Would set the amount of wasted memory below which defragmentation does not start. */
  "active-defrag-ignore-bytes": memory(100 * mebibyte, positive64),
  /** Would set the fragmentation at which defragmentation starts. */
  "active-defrag-threshold-lower": integer(10, range(0n, 1000n), "percent"),
  /** Would set the fragmentation at which defragmentation works hardest. */
  "active-defrag-threshold-upper": integer(100, range(0n, 1000n), "percent"),
  /** Would set the smallest share of processor time for defragmentation. */
  "active-defrag-cycle-min": integer(1, range(1n, 99n), "percent"),
  /** Would set the largest share of processor time for defragmentation. */
  "active-defrag-cycle-max": integer(25, range(1n, 99n), "percent"),
  /** Would set the duration of one step of defragmentation. */
  "active-defrag-cycle-us": integer(500, range(0n, 100_000n), "microseconds"),
  /** Would set the number of elements above which a value is defragmented in several steps. */
  "active-defrag-max-scan-fields": integer(1000, positive64, "count"),
};

const data = {
  /** Would compress the middle of long lists in memory. */
  "list-compress-depth": integer(0, natural, "count"),
  /** Would limit the members of a set in the listpack encoding. */
  "set-max-listpack-entries": integer(128, natural64, "count"),
  /** Would limit the length of a member of a set in the listpack encoding. */
  "set-max-listpack-value": plainBytes(64),
  /** Would set the size of the slices in which Redis stores its array type. */
  "array-slice-size": integer(4096, range(256n, 65536n), "count"),
  /** Would set when a slice of an array changes to the dense encoding. */
  "array-sparse-kmax": integer(10, range(0n, 256n), "count"),
  /** Would set when a slice of an array returns to the sparse encoding. */
  "array-sparse-kmin": integer(5, range(0n, 256n), "count"),
  /** Would run commands on vector sets on the main thread. */
  "vset-force-single-threaded-execution": yesOrNo(false),
  /**
   * Would make `SCAN` cursors valid across nodes; in Atoll a cursor is valid on one node only, and `CLUSTERSCAN` needs
   * no seed.
   */
  "hash-seed": optionalText(immutable),
  /** Would choose whether commands such as `SCAN` delete expired keys inside a transaction or script. */
  "lazyexpire-nested-arbitrary-keys": yesOrNo(true, hidden),
};

const files = {
  /** Would choose whether a rewritten append-only file is synced in portions. */
  "aof-rewrite-incremental-fsync": yesOrNo(true),
  /** Would choose whether an RDB file is synced in portions. */
  "rdb-save-incremental-fsync": yesOrNo(true),
  /**
   * Would allow RDB files of unknown versions; Atoll loads the known versions of both Redis and Valkey, and no others.
   */
  "rdb-version-check": enumeration("strict", ["strict", "relaxed"]),
  // Early builds of Redis 8.4 have these in place of `aof-load-corrupt-tail-max-size`.
  /** Would allow cutting off a damaged end of the append-only file; use `aof-load-corrupt-tail-max-size` instead. */
  "aof-load-broken": yesOrNo(false, hidden),
  /** Would limit how much `aof-load-broken` cuts off. */
  "aof-load-broken-max-size": plainBytes(4096, hidden),
};

const replication = {
  /** Would let TCP delay the replication stream to send fewer packets. */
  "repl-disable-tcp-nodelay": yesOrNo(false),
  /** Would make a replica connect over Multipath TCP. */
  "repl-mptcp": yesOrNo(false, immutable),
  /** Would send the snapshot of a full synchronization over a second connection, as Redis does. */
  "repl-rdb-channel": yesOrNo(true, hidden),
  /** Would send the snapshot of a full synchronization over a second connection, as Valkey does. */
  "dual-channel-replication-enabled": yesOrNo(false),
  /** Would limit the writes that a replica buffers while a snapshot arrives over a second connection. */
  "replica-full-sync-buffer-limit": memory(0, natural64),
};

const cluster = {
  /** Would give the node a readable name in the logs of other nodes. */
  "cluster-announce-human-nodename": optionalText(),
  /** Would set how long a node is kept from rejoining after `CLUSTER FORGET`. */
  "cluster-blacklist-ttl": integer(60, unsigned64, "seconds"),
  /** Would sample the commands of a single server for uses that a cluster refuses. */
  "cluster-compatibility-sample-ratio": integer(0, range(0n, 100n), "percent"),
  /** Would choose whether a node exits when it cannot write `nodes.conf`. */
  "cluster-config-save-behavior": enumeration("sync", ["sync", "best-effort"]),
  /** Would set the time limit of `CLUSTER FAILOVER`, which is always five seconds in Atoll. */
  "cluster-manual-failover-timeout": integer(5000, positive, "milliseconds"),
  /** Would set the share of known nodes that each bus message reports on. */
  "cluster-message-gossip-perc": integer(10, range(1n, 100n), "percent", hidden),
  /** Would set how often nodes ping each other. */
  "cluster-ping-interval": integer(0, natural64, "milliseconds", hidden),
  /** Would set how far the target of a Redis slot migration may lag when writes are paused for the handover. */
  "cluster-slot-migration-handoff-max-lag-bytes": memory(mebibyte, natural64),
  /** Would set how many finished migrations `CLUSTER GETSLOTMIGRATIONS` lists. */
  "cluster-slot-migration-log-max-len": integer(1000, natural64, "count"),
  /** Would set how many finished migrations `CLUSTER MIGRATION STATUS` lists. */
  "cluster-slot-migration-max-archived-tasks": integer(32, positive, "count", hidden),
  /** Would limit how long the target of a slot migration may take to catch up. */
  "cluster-slot-migration-sync-buffer-drain-timeout": integer(
    60000,
    natural64,
    "milliseconds",
    hidden,
  ),
  /** Would limit how long writes are paused while slots are handed over. */
  "cluster-slot-migration-write-pause-timeout": integer(10000, natural64, "milliseconds"),
  /** Would set how far the target of a Valkey slot migration may lag when writes are paused for the handover. */
  "slot-migration-max-failover-repl-bytes": memoryOrUnlimited(0),
};

const diagnosis = {
  /** Would test the machine's memory after a crash. */
  "crash-memcheck-enabled": yesOrNo(true),
  /** Would suppress the named warnings of Redis about the operating system. */
  "ignore-warnings": text(""),
  /** Would log a stack trace when the server stalls for this long. */
  "watchdog-period": integer(0, natural, "milliseconds", hidden),
  /** Would collect histograms of the memory that keys use. */
  "key-memory-histograms": yesOrNo(false),
  /** Would add this text to crash reports. */
  "debug-context": text("", hidden),
  /** Would turn on additional internal checks. */
  "enable-debug-assert": yesOrNo(false, { ...immutable, ...hidden }),
};

/** What these would allow does not exist. */
const permissions = {
  /** Would allow `MODULE LOAD`, but Atoll cannot load modules. */
  "enable-module-command": enumeration("no", ["no", "yes", "local"], immutable),
  /** Would give scripts `getfenv`, `setfenv` and `newproxy`, which do not exist in Atoll. */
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
