/**
 * Defines the directives for RDB files and the append-only file. The comment on each one is its description in the
 * manual.
 */
import {
  enumeration,
  integer,
  memory,
  natural,
  natural64,
  plainBytes,
  range,
  text,
  textWhere,
  yesOrNo,
} from "../kinds.ts";
import { int32Max, int32Min } from "../numbers.ts";
import { savePoints } from "../special.ts";

const isFileName = (name: string) => !name.includes("/") && name !== "." && name !== "..";
/** Configuration text has one character per byte, so this counts bytes. Linux file systems allow at most 255. */
const isNotTooLong = (name: string) => name.length <= 255;
const isNotEmpty = (name: string) => name !== "";

/** RDB files and the append-only file. */
export const persistenceDirectives = {
  /**
   * Writes an RDB file when, for any pair, that many seconds have passed and that many changes were made; `""` disables
   * automatic saves.
   */
  save: savePoints([
    { seconds: 3600, changes: 1 },
    { seconds: 300, changes: 100 },
    { seconds: 60, changes: 10000 },
  ]),
  /** Refuses writes while automatic saves are enabled and the last save has failed. */
  "stop-writes-on-bgsave-error": yesOrNo(true),
  /** Compresses strings in RDB files and `DUMP` payloads. */
  rdbcompression: yesOrNo(true),
  /** Writes a checksum at the end of RDB files, and verifies it when loading them. */
  rdbchecksum: yesOrNo(true, { immutable: true }),
  /** Validates the structure of every value in RDB files and `RESTORE` payloads. */
  "sanitize-dump-payload": enumeration("no", ["no", "yes", "clients"]),
  /**
   * The name of the RDB file in `dir`; an empty name makes every save fail, and by default also the full
   * synchronization of a replica.
   */
  dbfilename: text("dump.rdb", {
    protected: true,
    schema: textWhere([isFileName, "dbfilename-path"], [isNotTooLong, "dbfilename-length"]),
  }),
  /** Makes a replica without persistence delete the RDB file that it received from its primary. */
  "rdb-del-sync-files": yesOrNo(false),
  /**
   * Whether data that Atoll cannot store, such as that of other modules, stops the loading of an RDB file, or is
   * skipped and logged.
   */
  "rdb-load-unknown": enumeration("stop", ["stop", "skip"]),
  /** Whether files and `DUMP` use the formats of Redis or of Valkey, where the two differ. */
  "file-family": enumeration("redis", ["redis", "valkey"]),
  /** Slows snapshots down by this much per key, for tests. */
  "rdb-key-save-delay": integer(0, range(int32Min, int32Max), "microseconds", { hidden: true }),
  /** The maximum amount of a file that is loaded in one step, during which clients get no answer. */
  "loading-process-events-interval-bytes": integer(
    2 * 1024 * 1024,
    range(1024n, int32Max),
    "bytes",
    { hidden: true },
  ),
  /** Logs every write to the append-only file, from which the data is loaded at the next start. */
  appendonly: yesOrNo(false, { denyLoading: true }),
  /** The prefix of the names of the append-only files. */
  appendfilename: text("appendonly.aof", {
    immutable: true,
    schema: textWhere([isNotEmpty, "appendfilename-empty"], [isFileName, "appendfilename-path"]),
  }),
  /** The folder in `dir` that holds the append-only files and their manifest. */
  appenddirname: text("appendonlydir", {
    immutable: true,
    schema: textWhere([isNotEmpty, "appenddirname-empty"], [isFileName, "appenddirname-path"]),
  }),
  /**
   * When the append-only file is synced to disk: once a second, before each write is confirmed, or when the operating
   * system decides.
   */
  appendfsync: enumeration("everysec", ["everysec", "always", "no"]),
  /** Skips syncing the append-only file during a snapshot or rewrite, so a power cut can lose more writes. */
  "no-appendfsync-on-rewrite": yesOrNo(false),
  /**
   * Rewrites the append-only files when they have grown by this much more than the data has; 0 disables this trigger.
   */
  "auto-aof-rewrite-percentage": integer(100, natural, "percent"),
  /**
   * The size that the append-only files must reach before their growth triggers a rewrite, unless disk space is low.
   */
  "auto-aof-rewrite-min-size": memory(64 * 1024 * 1024, natural64),
  /** Lets the server start when the append-only file ends in an incomplete command, which is then cut off. */
  "aof-load-truncated": yesOrNo(true),
  /** The largest damaged end of the append-only file that the server may cut off in order to start. */
  "aof-load-corrupt-tail-max-size": plainBytes(0),
  /** Makes a node of a site or a durable node write its append-only file into reserved space, to spare SD cards. */
  "aof-preallocate": yesOrNo(false),
  /** Writes the base of the append-only files in the RDB format instead of as commands. */
  "aof-use-rdb-preamble": yesOrNo(true),
  /** Adds timestamps to the append-only file, so that `atoll check-aof` can truncate it to a point in time. */
  "aof-timestamp-enabled": yesOrNo(false),
  /** Keeps the append-only files that a rewrite has made obsolete, for tests. */
  "aof-disable-auto-gc": yesOrNo(false),
};
