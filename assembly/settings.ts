/** Settings that the host changes in the engine. See `abi.ts`. */

/** Settings that the host may change at any time with `setSetting(setting, value)`. */
export enum Setting {
  /** Sum of `Gate` bits. */
  Gates = 0,
  ClusterEnabled = 1,
  /** 1: this node follows a primary. Expired keys are hidden but not deleted. */
  Replica = 2,
  /** 1: writes that change data are appended to the journal. */
  Journal = 3,
  /** Bytes; 0: no limit. */
  MaxMemory = 4,
  /** `MaxMemoryPolicy`. */
  MaxMemoryPolicy = 5,
  ProtoMaxBulkLength = 6,
  QueryBufferLimit = 7,
  /** 1: expired keys are replicated as UNLINK and freed in slices (lazyfree-lazy-expire). */
  LazyExpire = 8,
  LazyUserFlush = 9,
  /** 1: RDB strings longer than 20 bytes are compressed (rdbcompression). */
  RdbCompression = 10,
  RdbChecksum = 11,
  LfuLogFactor = 12,
  LfuDecayTime = 13,
  ClusterAllowReadsWhenDown = 14,
  MaxMemorySamples = 15,
  HashMaxListpackEntries = 16,
  HashMaxListpackValue = 17,
  /** As the directive: number of elements when positive; -1 to -5: 4 to 64 KiB. */
  ListMaxListpackSize = 18,
  SetMaxIntsetEntries = 19,
  ZsetMaxListpackEntries = 20,
  ZsetMaxListpackValue = 21,
  StreamNodeMaxBytes = 22,
  StreamNodeMaxEntries = 23,
  StreamIdmpDuration = 56,
  StreamIdmpMaxSize = 57,
  HllSparseMaxBytes = 24,
  /** Sum of `Notify` bits; 0: no notifications. */
  NotifyEvents = 25,
  /** DEBUG QUICKLIST-PACKED-THRESHOLD: list elements of more bytes than this get a node of their own. */
  QuicklistPackedThreshold = 26,
  /** maxmemory-eviction-tenacity, 0 to 100. */
  EvictionTenacity = 27,
  /** lazyfree-lazy-eviction: evicted keys are replicated as UNLINK. */
  LazyEviction = 28,
  ReplicaIgnoreMaxMemory = 29,
  /** cluster-allow-pubsubshard-when-down. */
  ClusterAllowPubSubWhenDown = 30,
  /** Bytes that the host holds for clients. They count towards `MaxMemory`. */
  HostMemory = 31,
  /** cluster-databases: how many databases clients of a cluster node can select. */
  ClusterDatabases = 32,
  /** 1: the reason for `Gate.AofError` is not a lack of space. */
  AofIoError = 33,
  /** 1: the pause also holds the commands of our primary. CLIENT PAUSE does so; a failover or a shutdown must not. */
  PausesPrimary = 34,
  /** tracking-table-max-keys; 0: no limit. */
  TrackedKeysMax = 35,
  /** 1: a client tracks in BCAST mode, so all changes are reported. */
  Broadcasts = 36,
  /** Percentage of the uses of keys that are reported for HOTKEYS. */
  SampledPercent = 37,
  /** From how many bytes on requests and replies are reported for COMMANDLOG; -1: never. */
  LargeRequestBytes = 38,
  LargeReplyBytes = 39,
  /** 1: data of an RDB file that Atoll cannot store is left out (rdb-load-unknown skip). */
  RdbLoadUnknown = 40,
  /** 1: checksums of files and of RESTORE are not compared (DEBUG SET-SKIP-CHECKSUM-VALIDATION). */
  SkipChecksums = 41,
  /** 1: scripts may call all commands (DEBUG SET-DISABLE-DENY-SCRIPTS). */
  ScriptsCallAll = 42,
  /** 1: each command with keys is reported for CLUSTER SLOT-STATS (cluster-slot-stats-enabled). */
  SlotStats = 43,
  /** reported-redis-version, with one byte for each of its numbers. */
  ReportedVersion = 44,
  /** 1: double-format shortest. */
  ShortestDoubles = 45,
  /** import-mode. */
  ImportMode = 51,
  /** The `Family` of DUMP payloads (file-family). */
  FileFamily = 62,
  /** 1: a replica has connected that may lack the stream commands of Redis 8.8. */
  OlderReplicas = 61,
  /** The defaults of a new time series. The policy has its number in files. */
  SeriesRetention = 63,
  SeriesChunkSize = 67,
  SeriesPolicy = 68,
  SeriesUncompressed = 69,
  SeriesIgnoredTime = 70,
  SeriesIgnoredValue = 71,
  /** How many `DefaultRule`s there are. */
  SeriesDefaultRules = 72,
  /** ts-retention-follows-clock. */
  SeriesFollowClock = 73,
  /** The options of a new Bloom filter: bf-error-rate, bf-initial-size and bf-expansion-factor. */
  BloomErrorRate = 64,
  BloomInitialSize = 65,
  BloomExpansion = 66,
  /** How many of the last databases clients cannot select yet, because other nodes of the site lack them. */
  WithheldDatabases = 79,
  /** The budget is also that of the smallest replica, as on a primary of a site. */
  SharesBudget = 80,
  Size = 81,
}

/** The versions of Redis that changed old commands, in the form of `Setting.ReportedVersion`. */
export enum Redis {
  V7_2 = 0x070200,
  V7_4 = 0x070400,
}

export enum MaxMemoryPolicy {
  NoEviction = 0,
  AllKeysLru = 1,
  AllKeysLfu = 2,
  AllKeysRandom = 3,
  VolatileLru = 4,
  VolatileLfu = 5,
  VolatileRandom = 6,
  VolatileTtl = 7,
  /** Least recently modified: the clock of a key is that of its last change. */
  AllKeysLrm = 8,
  VolatileLrm = 9,
}

/** Rare conditions of the whole node. While any bit is set, every command passes the slow checks. */
export enum Gate {
  /** The data set is being loaded: only commands with the flag `Loading` run. */
  Loading = 1,
  /** The link to the primary is down, and replica-serve-stale-data is no. */
  MasterDown = 2,
  /** There are fewer good replicas than min-replicas-to-write. */
  NoReplicas = 4,
  /** The last snapshot has failed, and stop-writes-on-bgsave-error refuses writes. */
  DiskError = 8,
  /** CLIENT PAUSE WRITE or a manual failover. */
  PauseWrites = 16,
  PauseAll = 32,
  /** The cluster state is fail. */
  ClusterDown = 64,
  /** Read-only replica: only the link to the primary may write. */
  ReadOnlyReplica = 128,
  MaxMemory = 256,
  /** Writing the AOF has failed: as `DiskError`, with another error text. */
  AofError = 512,
  /** Set by the engine itself while a snapshot runs: writes to large values may have to wait until these are saved. */
  Saving = 1024,
  /** A data set is being loaded while the old one is in use: commands with the flag `NoAsyncLoading` are refused. */
  AsyncLoading = 2048,
  /** Set by the engine itself while MIGRATE is sending keys: commands that would change them wait. */
  Moving = 4096,
  /** A script has run for longer than `busy-reply-threshold`: other clients get -BUSY. */
  BusyScript = 8192,
  /** The same for a function. */
  BusyFunction = 16384,
  /** A client is in MONITOR mode: commands are recorded as key events. */
  Monitored = 32768,
  /** The durable mode: clients get the flag `UsesData`. The others need it. */
  Durable = 65536,
  /** No write and no fresh read could be confirmed, so none runs. */
  NoMajority = 131072,
  /** The data has writes that may be lost, so no command may show it. */
  Unconfirmed = 262144,
  /** Reads must be fresh, unless their client has sent READONLY. */
  FreshReads = 524288,
  /** With `PauseWrites`: this node may soon not lead any more, so fresh reads wait, too. */
  PauseFreshReads = 1048576,
  /** The keys of slots that are about to arrive are already here, so no client may flush a database. */
  AwaitsSlots = 2097152,
}
