/**
 * Defines the directives for primaries and their replicas. The comment on each one is its description in the manual.
 */
import type { Directive } from "../directive.ts";
import {
  enumeration,
  integer,
  memory,
  natural,
  natural64,
  optionalText,
  portNumber,
  positive,
  positive64,
  yesOrNo,
} from "../kinds.ts";
import { primaryAddress } from "../special.ts";

/** A smaller backlog given to CONFIG SET is enlarged to this, as in Redis. */
const backlogBytesMin = 16n * 1024n;

type DisklessLoad = "disabled" | "on-empty-db" | "swapdb";

/**
 * `flushdb` (Redis) and `flush-before-load` (Valkey) ask for a load without the disk. A replica must not delete its
 * data before it has the new, so both work as `swapdb`. They are stored as given, for CONFIG REWRITE.
 */
const disklessLoad: Directive<DisklessLoad | "flushdb" | "flush-before-load", DisklessLoad> = {
  ...enumeration(
    "disabled",
    ["disabled", "on-empty-db", "swapdb", "flushdb", "flush-before-load"],
    { denyLoading: true },
  ),
  read: (value) => (value === "flushdb" || value === "flush-before-load" ? "swapdb" : value),
};

export const replicationDirectives = {
  /** Starts the server as a replica of this primary. */
  replicaof: primaryAddress({ alias: "slaveof", immutable: true }),
  /** The password with which a replica logs in to its primary. */
  masterauth: optionalText({ sensitive: true, binary: true, alias: "primaryauth" }),
  /** The ACL user as which a replica logs in to its primary. */
  masteruser: optionalText({ sensitive: true, alias: "primaryuser" }),
  /** Lets a replica answer reads while it is disconnected from its primary or still synchronizing. */
  "replica-serve-stale-data": yesOrNo(true, { alias: "slave-serve-stale-data" }),
  /** Makes a replica refuse writes from its own clients. */
  "replica-read-only": yesOrNo(true, { alias: "slave-read-only" }),
  /** Makes a replica free its old data gradually during a full synchronization, if memory allows. */
  "replica-lazy-flush": yesOrNo(false, { alias: "slave-lazy-flush" }),
  /** Makes a replica leave eviction to its primary, instead of enforcing its own `maxmemory`. */
  "replica-ignore-maxmemory": yesOrNo(true, { alias: "slave-ignore-maxmemory" }),
  /** Lets a replica keep applying its primary's writes when it cannot store them on disk, instead of aborting. */
  "replica-ignore-disk-write-errors": yesOrNo(false),
  /** The rank by which sentinels choose a replica to promote; lower numbers come first, and 0 means never. */
  "replica-priority": integer(100, natural, "count", { alias: "slave-priority" }),
  /**
   * Lets `WAIT` and `FAILOVER` rely on replicas of Redis and Valkey that may lack the modules or expiring hash fields
   * in use.
   */
  "replica-assume-compatible": yesOrNo(false),
  /** Whether sentinels list this replica to clients. */
  "replica-announced": yesOrNo(true),
  /** The address under which the primary lists this replica, for use behind NAT. */
  "replica-announce-ip": optionalText({ alias: "slave-announce-ip" }),
  /** The port under which the primary lists this replica, or 0 for the port on which it listens. */
  "replica-announce-port": integer(0, portNumber, "port", { alias: "slave-announce-port" }),
  /**
   * Streams the snapshot for a full synchronization directly to replicas, instead of writing a temporary file first.
   */
  "repl-diskless-sync": yesOrNo(true),
  /** How long a diskless synchronization waits for more replicas that could share its snapshot. */
  "repl-diskless-sync-delay": integer(5, natural, "seconds"),
  /** Ends the wait of `repl-diskless-sync-delay` as soon as this many replicas are waiting; 0 never ends it early. */
  "repl-diskless-sync-max-replicas": integer(0, natural, "count"),
  /**
   * Whether a replica loads its primary's snapshot directly from the network: never (`disabled`), only when it has no
   * keys (`on-empty-db`), or beside its old data (all other values).
   */
  "repl-diskless-load": disklessLoad,
  /** How often a primary pings its replicas. */
  "repl-ping-replica-period": integer(10, positive, "seconds", {
    alias: "repl-ping-slave-period",
  }),
  /** How long a replication link may be silent before it is closed. */
  "repl-timeout": integer(60, positive, "seconds"),
  /**
   * How much of the replication stream stays in memory, so that a replica can resume without a full synchronization.
   */
  "repl-backlog-size": memory(1024 * 1024, positive64, {
    settle: (bytes) => (bytes < backlogBytesMin ? backlogBytesMin : bytes),
  }),
  /**
   * How long a primary keeps its replication backlog after the last replica has disconnected; it is kept forever with
   * 0, and where replicas can catch up from the append-only files, as in a site.
   */
  "repl-backlog-ttl": integer(3600, natural64, "seconds"),
  /** Makes a primary refuse writes unless this many replicas are connected and within `min-replicas-max-lag`. */
  "min-replicas-to-write": integer(0, natural, "count", { alias: "min-slaves-to-write" }),
  /** How old a replica's last acknowledgement may be for it to count towards `min-replicas-to-write`. */
  "min-replicas-max-lag": integer(10, natural, "seconds", { alias: "min-slaves-max-lag" }),
};
