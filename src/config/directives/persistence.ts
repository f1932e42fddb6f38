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
  save: savePoints([
    { seconds: 3600, changes: 1 },
    { seconds: 300, changes: 100 },
    { seconds: 60, changes: 10000 },
  ]),
  "stop-writes-on-bgsave-error": yesOrNo(true),
  rdbcompression: yesOrNo(true),
  rdbchecksum: yesOrNo(true, { immutable: true }),
  "sanitize-dump-payload": enumeration("no", ["no", "yes", "clients"]),
  dbfilename: text("dump.rdb", {
    protected: true,
    schema: textWhere([isFileName, "dbfilename-path"], [isNotTooLong, "dbfilename-length"]),
  }),
  "rdb-del-sync-files": yesOrNo(false),
  /** Only in Atoll: what to do with data in an RDB file that Atoll cannot store. */
  "rdb-load-unknown": enumeration("stop", ["stop", "skip"]),
  /** Only in Atoll: whose formats files and DUMP have, where Redis and Valkey differ. */
  "file-family": enumeration("redis", ["redis", "valkey"]),
  "rdb-key-save-delay": integer(0, range(int32Min, int32Max), "microseconds", { hidden: true }),
  "loading-process-events-interval-bytes": integer(
    2 * 1024 * 1024,
    range(1024n, int32Max),
    "bytes",
    { hidden: true },
  ),
  appendonly: yesOrNo(false, { denyLoading: true }),
  appendfilename: text("appendonly.aof", {
    immutable: true,
    schema: textWhere([isNotEmpty, "appendfilename-empty"], [isFileName, "appendfilename-path"]),
  }),
  appenddirname: text("appendonlydir", {
    immutable: true,
    schema: textWhere([isNotEmpty, "appenddirname-empty"], [isFileName, "appenddirname-path"]),
  }),
  appendfsync: enumeration("everysec", ["everysec", "always", "no"]),
  "no-appendfsync-on-rewrite": yesOrNo(false),
  "auto-aof-rewrite-percentage": integer(100, natural, "percent"),
  "auto-aof-rewrite-min-size": memory(64 * 1024 * 1024, natural64),
  "aof-load-truncated": yesOrNo(true),
  "aof-load-corrupt-tail-max-size": plainBytes(0),
  "aof-use-rdb-preamble": yesOrNo(true),
  "aof-timestamp-enabled": yesOrNo(false),
  "aof-disable-auto-gc": yesOrNo(false),
};
