/**
 * The interface between the engine (WebAssembly) and the host (TypeScript). It contains only integer constants, so it
 * is valid both as TypeScript and as AssemblyScript. Both sides import this file, `command-ids.ts` and `settings.ts`;
 * they share nothing else. `docs/contributing/engine.md` describes how a call into the engine proceeds.
 */

/** Results of `execute` and `resume`: what the host must do before it calls `resume`. */
export enum Yield {
  /** All input is consumed, and there is nothing to resume. Replies and journal may hold data. */
  Idle = 0,
  /** Run the host command `Frame.CommandId` with the arguments at `Frame.ArgumentsPtr`, then resume. */
  Host = 1,
  /** Write the redirect error for `Frame.RedirectSlot` / `Frame.RedirectKind`, then resume. */
  Redirect = 2,
  /** Take replies and journal, then resume. */
  Flush = 3,
  /** Take the replies, then close the connection. The rest of the input is dropped. */
  Close = 4,
  /**
   * The command must wait until a pause (CLIENT PAUSE, failover) ends, or until a snapshot has saved the value that it
   * changes: park the client, resume it later.
   */
  Paused = 5,
  /** The command is blocked until a key is ready, its time is over, or a peer responds: park the client. */
  Blocked = 6,
  /** The call has done much work: check the time, then resume, or park the client and resume it later. */
  Slice = 7,
  /** The query needs the series of other shards: park the client, call `adoptParts` with their parts, then resume. */
  Gather = 8,
}

/** Words of the frame, one u32 each, that describe the current call. */
export enum Frame {
  CommandId = 0,
  ArgumentCount = 1,
  /** Pairs of u32: address, length in bytes. Valid until `resume`. */
  ArgumentsPtr = 2,
  ReplyPtr = 3,
  ReplyLength = 4,
  JournalPtr = 5,
  JournalLength = 6,
  /** Key events: see `KeyEvent`. */
  EventsPtr = 7,
  EventsLength = 8,
  RedirectSlot = 9,
  RedirectKind = 10,
  /** Commands that were completed in the last `execute` or `resume`. */
  CommandCount = 11,
  /** Output region of snapshot calls and of other queries that return bytes. */
  OutputPtr = 12,
  OutputLength = 13,
  /** 1 while the host command runs inside EXEC. */
  InsideExec = 14,
  /**
   * After `Yield.Blocked`: index of the first argument that is a key to wait for, number of such keys, their
   * `ValueType`.
   */
  BlockedFirst = 15,
  BlockedCount = 16,
  BlockedType = 17,
  /** f64, milliseconds from now; 0: no timeout. */
  BlockedTimeout = 18,
  /** f64: the command must run again in so many milliseconds, even if no key is ready; infinity: never. */
  BlockedRetry = 20,
  /** After `Yield.Host`: the `statIndex` of the command, or of its subcommand. */
  HostRow = 22,
  /**
   * If the length is not 0, the last reply is a long value that was not copied. Its place in the replies, before their
   * last line end, is empty. The host sends it from this address, and sets the length to 0.
   */
  UncopiedPtr = 23,
  UncopiedLength = 24,
  Size = 26,
}

export enum RedirectKind {
  Moved = 1,
  Ask = 2,
  /** To our primary, outside of a cluster. */
  Primary = 3,
  /** Like `Moved`, but the connection then ends. */
  MovedForGood = 4,
}

/**
 * Words of the output region after `inspect`. The rest of the region holds the value's encoding, as OBJECT ENCODING
 * names it.
 */
export enum Inspect {
  /** `ValueType`. */
  Type = 0,
  IdleSeconds = 1,
  References = 2,
  /** 1: the key has an expiry. */
  Expires = 3,
  Address = 4,
  /** Bytes of the value in an RDB file. */
  SerializedLength = 5,
  /** Of a list: elements, nodes, node size limit (i32), bytes of all nodes. */
  ListElements = 6,
  ListNodes = 7,
  ListFill = 8,
  ListBytes = 9,
  /** Of a value with a hash table: its records, segments, and places for records. Otherwise 0. */
  TableRecords = 10,
  TableSegments = 11,
  TablePlaces = 12,
  Size = 13,
}

/** Counters, one f64 each, from `statsPtr()` on. */
export enum Stat {
  Commands = 0,
  KeyspaceHits = 1,
  KeyspaceMisses = 2,
  ExpiredKeys = 3,
  EvictedKeys = 4,
  /** Writes since start: what Redis calls `dirty`. */
  Dirty = 5,
  UsedMemory = 6,
  PeakMemory = 7,
  /** Pages of 64 KiB that the instance has. */
  MemoryPages = 8,
  ErrorReplies = 9,
  /** Values, and keys of flushed databases, that wait to be freed in slices. */
  LazyfreePending = 10,
  LazyfreedKeys = 11,
  /** Sum of `Client.HeldBytes` over all clients. */
  ClientMemory = 12,
  ExpiredStalePercent = 13,
  /** Bytes of keyspace structures that are not entries: directories and slot tables. */
  TableMemory = 14,
  StartupMemory = 15,
  ExpireCycles = 16,
  /** Keys with an expiry time that clients have written to a writable replica. */
  ReplicaKeys = 17,
  /** Bytes that the data may take in one engine. It applies in addition to `maxmemory`. */
  MemoryMax = 18,
  /** 1: the engine's memory is nearly full, so that keys may have to be evicted. */
  NearlyFull = 19,
  /** Keys that clients may have cached, and pairs of such a key and a client. */
  TrackedKeys = 20,
  TrackedItems = 21,
  /** 1: memory was too short for an invalidation. The host must invalidate everything, and reset this. */
  InvalidationLost = 22,
  /** The wall clock time from which keys may have to be expired or evicted. Only a hint: the cron looks anyway. */
  DueMs = 23,
  /**
   * 1: hidden samples of a time series have returned. The host copies its data to replicas that lack them, and resets
   * this.
   */
  SeriesRepaired = 24,
  /** 1: a client has changed the data of this replica. The host resets this. */
  ClientWroteToReplica = 26,
  /** 1: a command that `Setting.OlderReplicas` lack was journaled. The host logs that, and resets this. */
  LaterEffect = 27,
  /**
   * A bit for each `ValueType` of a module of which a value was changed, restored, or written to a snapshot. The host
   * names replicas without that module, and resets this.
   */
  ModuleTypesWritten = 28,
  /** Clients that watch keys, and the different keys that they watch. */
  WatchingClients = 29,
  WatchedKeys = 30,
  /** The part of `TableMemory` that is freed when the tables that are being resized are done. */
  ResizeMemory = 31,
  Size = 32,
}

/** Per command id, four f64 at `commandStatsPtr() + id * 32`. */
export enum CommandStat {
  Calls = 0,
  Microseconds = 1,
  Rejected = 2,
  Failed = 3,
  Size = 4,
}

/** Bits of `Client.Flags`. Those in `WATCHED_FLAGS` (`execution/checks.ts`) cause the slow checks. */
export enum ClientFlag {
  NeedsAuth = 1,
  Multi = 2,
  /** A command could not be queued: EXEC aborts. */
  DirtyExec = 4,
  /** A watched key has changed: EXEC replies nil. */
  DirtyCas = 8,
  /** Set by READONLY: reads of slots of our primary are served. */
  ReadOnly = 16,
  /** Set by ASKING, for the next command only. */
  Asking = 32,
  /** The link to our primary: its commands get no replies and pass no gates. */
  Primary = 64,
  /** A replica of this node. */
  Replica = 128,
  ReplyOff = 256,
  ReplySkip = 512,
  ReplySkipNext = 1024,
  /** RESP2 client in subscribed mode: few commands are allowed. */
  Subscribed = 2048,
  /** ACL rules forbid something to its user. */
  Restricted = 4096,
  NoTouch = 8192,
  NoEvict = 16384,
  Watching = 32768,
  /** Internal client of the host (loading, restoring): no gates, no journal offsets. */
  Internal = 65536,
  /** EXEC is running the queued commands. */
  Executing = 131072,
  Closing = 262144,
  /** Set by CLIENT CAPA redirect: a replica outside of a cluster sends the client to its primary. */
  Redirects = 524288,
  /** Set by CLIENT IMPORT-SOURCE: see `keyspace/import-mode.ts`. */
  ImportSource = 1048576,
  /** The client takes a node of a cluster for a single server. */
  Plain = 2097152,
  /** Its keys may be in any slots. The host sets `Dismissed` before this node ceases to serve all of them. */
  AnySlots = 4194304,
  /** Its next command is held, until the host closes the connection. */
  Dismissed = 8388608,
  /** CLIENT TRACKING is on. */
  Tracking = 16777216,
  /** The keys that the client reads are remembered. */
  TracksReads = 33554432,
  /** Set by CLIENT CACHING, for the next command or transaction: reverses `TracksReads`. */
  Caching = 67108864,
  /** In the durable mode: it has run a command whose reply must be fresh. The host resets this. */
  NeedsFresh = 134217728,
  /** In the durable mode: it has had fresh reads here, so it gets no stale ones when this node becomes a replica. */
  ExpectsFresh = 268435456,
  /** A link with the commands of plain clients, who take this shard for the whole server. */
  Forwarded = 536870912,
  /** In the durable mode: it has sent a command with that flag, so its replies wait for the writes before them. */
  UsesData = 1073741824,
  /** It has run a command without a reply. In the durable mode, each later reply then confirms all its writes. */
  SkippedReplies = -2147483648,
}

/** What a script declares in its first line, and how it was called. */
export enum ScriptFlag {
  /** The script has a shebang line, so the other flags apply before it runs. */
  Declared = 1,
  NoWrites = 2,
  AllowOom = 4,
  AllowStale = 8,
  NoCluster = 16,
  AllowCrossSlot = 32,
  /** Called by EVAL_RO, EVALSHA_RO or FCALL_RO. */
  ReadOnlyCommand = 64,
}

/** What an attempt to evict keys has achieved. */
export enum EvictionResult {
  /** The limit is not exceeded, or this node must not evict now. */
  Enough = 0,
  /** The limit is still exceeded; more calls must follow. */
  Running = 1,
  /** The limit is exceeded, and no key can be evicted. */
  Nothing = 2,
}

/** What ACL rules refuse of a command. */
export enum Denial {
  None = 0,
  Command = 1,
  Key = 2,
  Channel = 3,
  Database = 4,
}

export enum DenialContext {
  TopLevel = 0,
  Multi = 1,
  Exec = 2,
  Script = 3,
}

/** What a compiled ACL rule allows; see `execution/permissions.ts`. */
export enum Permit {
  /** Enough for commands that use neither the value nor change it, such as EXISTS. */
  Key = 1,
  Read = 2,
  Write = 4,
  Channel = 8,
  FirstArgument = 16,
  /** The only special character of the pattern is a star at its end. */
  Prefix = 32,
  /** The text is the index of a database, in decimal digits. */
  Database = 64,
}

/** The databases to which a user needs access for a command. */
export enum DatabaseUse {
  None = 0,
  /** The client's database; for MOVE and COPY also the destination. */
  Selected = 1,
  /** Each argument is the index of one. */
  Arguments = 2,
  All = 3,
}

export enum SelectorFlag {
  AllKeys = 1,
  ReadsAllKeys = 2,
  AllChannels = 4,
  /** Only the databases that its rules name are allowed. */
  SomeDatabases = 8,
}

/** Offsets in a compiled selector, in bytes. */
export enum SelectorLayout {
  /** One bit for each of `CommandLimit.Rows`. */
  Commands = 8,
  Rules = 88,
}

/** Who receives a script's writes: the bits of `redis.set_repl`. */
export enum JournalTarget {
  File = 1,
  Replicas = 2,
  All = 3,
}

/** Words of a client's state in the engine, one u32 each, at the address that `clientNew` returns. */
export enum Client {
  Flags = 0,
  Database = 1,
  /** 2 or 3. */
  Protocol = 2,
  Id = 3,
  QueryPtr = 4,
  /** Bytes in the client's own query buffer; 0 when it has none. */
  QueryLength = 5,
  QueryCapacity = 6,
  /** Number of commands queued since MULTI. */
  QueuedCount = 7,
  /** For a subcommand, the index of its counters (`statIndex` in `src/commands/table.ts`). */
  LastCommandId = 8,
  WatchCount = 9,
  QueuedBytes = 10,
  /** Bytes of the argument that is being received in place. */
  PendingBulkLength = 11,
  /** Bytes held for commands that have not run yet: query buffer, large arguments, MULTI queue. */
  HeldBytes = 12,
}

/** State of a slot, one byte each from `slotStatesPtr()` on. 0: not served here, the reply is MOVED. */
export enum SlotState {
  Owned = 1,
  Migrating = 2,
  Importing = 4,
  /** Owned by our primary: served to READONLY clients when we are a replica. */
  OfPrimary = 8,
  /** The slot has no owner: the reply is CLUSTERDOWN Hash slot not served. */
  Unbound = 16,
}

/** Bits of `SlotTable.interest`: what must be notified before a key of the slot changes. It has room for four. */
export enum Interest {
  Watch = 1,
  Snapshot = 2,
  /** MIGRATE is sending keys of the slot. */
  Moving = 4,
  /** Clients cache keys. Set for all slots or none. */
  Tracking = 8,
}

/** Results of `moveNext`. */
export enum MoveStatus {
  /** More of the payload follows. */
  More = 0,
  /** The payload is complete. */
  Done = 1,
  /** The key does not exist any more. */
  Gone = 2,
  /** The value has changed: the next call begins again. */
  Changed = 3,
  OutOfMemory = 4,
}

/** Value types: numbers as in Redis's `robj.type`. */
export enum ValueType {
  String = 0,
  List = 1,
  Set = 2,
  SortedSet = 3,
  Hash = 4,
  Json = 5,
  Stream = 6,
  Series = 7,
  Bloom = 8,
}

/** Memory layouts of values. */
export enum Encoding {
  /** 64-bit integer in the entry. */
  Int = 0,
  /** Bytes in the entry. OBJECT ENCODING replies embstr up to 44 bytes, else raw. */
  Inline = 1,
  /** As Inline, but changed in place at least once. OBJECT ENCODING replies raw. */
  InlineRaw = 2,
  /** Pointer to the string in an allocation of its own. */
  Raw = 3,
  Listpack = 4,
  Quicklist = 5,
  IntSet = 6,
  HashTable = 7,
  SkipList = 8,
  Stream = 9,
  /**
   * A hash as a listpack of field, value and expiry time, from the first time that a field gets one (Redis 7.4's
   * listpackex).
   */
  ListpackEx = 10,
  /** A large hash in which a field has had an expiry time. OBJECT ENCODING replies hashtable. */
  HashTableEx = 11,
  /** OBJECT ENCODING replies raw, as for all values of modules. */
  Json = 12,
  Series = 13,
  Bloom = 14,
}

/**
 * Kinds of records in the key event region. A record is: u32 kind, u32 database, u32 key length, key. In a `Notify`
 * record follow: u32 class (a `Notify` bit), u32 length, name of the event.
 */
export enum KeyEvent {
  /** Has no meaning any more. */
  None = 0,
  /** A keyspace notification. */
  Notify = 1,
  /** A key for which clients are blocked may be able to serve one of them now. */
  Ready = 2,
  /** A command has emptied databases. The second word is 1 for FLUSHALL, and 0 for FLUSHDB. */
  Flushed = 3,
  /** RESTORE has refused the value for this key. The second word is the value's RDB type, not a database. */
  Refused = 4,
  /**
   * A command for clients in MONITOR mode. In place of the key, length (u32) and bytes of each argument.
   * `ScriptCommand`: a script has called it. `ExecBegin`: it is EXEC, which is shown when it ends (`ExecEnd`, without
   * arguments).
   */
  Command = 5,
  ScriptCommand = 6,
  ExecBegin = 7,
  ExecEnd = 8,
  /**
   * Clients must remove the key from their caches. Their number and their IDs follow, u32 each. The second word is the
   * ID of the tracking client that has changed the key, or 0.
   */
  Invalidated = 9,
  /** A key has changed while `Setting.Broadcasts` is on. The second word is as for `Invalidated`. */
  Changed = 10,
  /** The database (-1: all) was emptied or exchanged. Only while keys are tracked or sampled. */
  Replaced = 11,
  /** A command has used the key: one sample for HOTKEYS. */
  Sampled = 12,
  /**
   * A command for COMMANDLOG. The second word is the size in bytes. In place of the key: the number of arguments (u32),
   * then the whole length (u32) and the first bytes of the first arguments: see `Logged`.
   */
  LargeRequest = 13,
  LargeReply = 14,
  /**
   * ACL rules have refused a command. The second word has the `Denial` in its first byte, the `DenialContext` in the
   * second, then the index of the command's counters. The key may be a channel, or a database; empty: the command does
   * not name the refused database.
   */
  Denied = 15,
  /** A command has used the slot in the second word. In place of the key: the bytes of request and reply, u32 each. */
  SlotUsed = 16,
  /** The key is the destination of a rule whose source is here, but it belongs to another shard. */
  SplitRule = 17,
  /** As `Command`, but after CLIENT REPLY SKIP: a client that monitors itself does not see it. */
  SkippedCommand = 18,
}

/** Why samples of a time series are hidden. The numbers are those in files. */
export enum HoldCause {
  Jump = 1,
  Retention = 2,
  /** With `ts-retention-follows-clock`, the whole series is too old. */
  Clock = 3,
  /** Only in a `HoldRow`: the clock hides samples of a series that is not about to be deleted. */
  ClockNotice = 4,
}

/** Byte offsets in a row that `holdsNext` writes: four u32, then four i64. */
export enum HoldRow {
  Database = 0,
  Cause = 4,
  Key = 8,
  KeyLength = 12,
  Samples = 16,
  LeftMs = 24,
  /** The previous retention, or the first time to delete after a jump. It is -1 if no deletion can be offered. */
  Undo = 32,
  JumpMs = 40,
  JumpFrom = 48,
  /** The last time to delete, if the server's clock shows that these samples are wrong; otherwise -1. */
  WrongTo = 56,
  Deletes = 64,
  Bytes = 72,
}

/** How much of a command SLOWLOG and COMMANDLOG keep, as in Redis. */
export enum Logged {
  Arguments = 32,
  ArgumentBytes = 128,
}

/** Classes of keyspace notifications, with the letters of `notify-keyspace-events`. */
export enum Notify {
  /** K: published to `__keyspace@db__:key`. */
  Keyspace = 1,
  /** E: published to `__keyevent@db__:event`. */
  Keyevent = 2,
  /** g */
  Generic = 4,
  /** $ */
  String = 8,
  /** l */
  List = 16,
  /** s */
  Set = 32,
  /** h */
  Hash = 64,
  /** z */
  SortedSet = 128,
  /** x */
  Expired = 256,
  /** e */
  Evicted = 512,
  /** t */
  Stream = 1024,
  /** m */
  KeyMiss = 2048,
  /** d */
  Module = 8192,
  /** n */
  New = 16384,
}

/** Results of loading an RDB file. */
export enum LoadStatus {
  /** The chunk is consumed, and the file continues. */
  More = 0,
  /** The end mark and the checksum were read. */
  Done = 1,
  BadSignature = 2,
  BadVersion = 3,
  Corrupt = 4,
  UnknownType = 5,
  OutOfMemory = 6,
  BadChecksum = 7,
  DuplicateKey = 8,
  /** A value of a module. */
  ModuleData = 9,
  /** Data that a module has stored outside of keys. */
  ModuleAux = 10,
  /** The file selects a database whose number is too high. */
  NoDatabase = 11,
  /** A value of a type that Atoll does not have, but can leave out. */
  Unsupported = 12,
  /** A JSON document that is invalid, beyond the limits, or in an unknown form. */
  BadDocument = 13,
  /** A Bloom filter in an unknown form. */
  BadFilter = 15,
}

/** How an RDB file is loaded; any number of these together. */
export enum LoadMode {
  /** Keys of the file replace existing ones. Otherwise an existing key is an error. */
  Merge = 1,
  /** Keys that have expired are loaded, too. */
  KeepExpired = 2,
  /** The old data stay in use until `loadAdopt`. */
  Aside = 4,
  /** Each value is decoded, measured and freed. The databases stay as they are. */
  Check = 8,
}

/** What a snapshot writes. */
export enum SnapshotForm {
  /** An RDB file. */
  Rdb = 0,
  /** Commands that create the data set, in RESP. */
  Commands = 1,
  /** Hashes by which nodes compare their data (`assembly/digest/digest.ts`). */
  Digest = 2,
}

export const DIGEST_BUCKETS = 4096;
/** A digest lists only this many bytes of a key's name. */
export const DIGEST_KEY_BYTES_MAX = 128;

/** Whose formats are written where Redis and Valkey differ. */
export enum Family {
  /** The oldest format of Redis that holds the whole value. */
  Redis = 0,
  /** What Valkey 9 reads. */
  Valkey = 1,
}

/** A rule of `ts-compaction-policy`: one f64 for each of these, from `defaultRulesPtr()` on. */
export enum DefaultRule {
  Aggregator = 0,
  Length = 1,
  Retention = 2,
  Alignment = 3,
  Size = 4,
}

export const defaultRulesMax = 32;

/** Takes the place of a reply that has exceeded a limit of the host. */
export const replyTooLarge =
  "OOM the reply is too large for the output limit or the free memory. The command may have run.";

/**
 * As the first argument of a query by labels, this word asks for one node's part: see `types/series/coverage.ts`. The
 * reply begins with the version of its format.
 */
export const partMarker = "ATOLL-PART";
export const partVersion = 1;

/** Sizes of fixed regions, and limits related to them. */
export enum Region {
  /** Bytes that one call may pass at most (Bun's receive buffer has 512 KiB). */
  Input = 524288,
  /** When replies or journal are longer than this, the engine yields `Flush` after the current command. */
  FlushAt = 262144,
  /** Arguments of at least this length are received directly into an allocation of their own. */
  BigArgument = 32768,
  /** Number of arguments after which a call yields `Slice`: hundreds of small commands, or a few with many members. */
  SliceArguments = 1024,
  /** Bytes of a key, channel or user name that ACL LOG keeps. */
  DeniedName = 4096,
}
