/**
 * Decides at startup whether a cluster node's data files are complete, behind, damaged or restored from a backup. Only
 * `judgeFiles` makes this decision, by picking the first case that applies. docs/contributing/recovery.md describes the
 * consequences of each result.
 *
 * `judgeFiles` is called twice: before the load, to choose which files to load, and after it, when the markers and
 * checksums in the append-only files are known too.
 */
import type { StreamPoint } from "../base/redis/lineage.ts";
import type { FileRecord, FolderStamps, Stop } from "./file-record.ts";
import type { LogFacts } from "./log-facts.ts";
import type { PositionMarker } from "./position-markers.ts";
import type { QuietLineage } from "./stream-index.ts";

export interface DataPrint {
  /**
   * A hexadecimal fingerprint of the contents. It is stored in nodes.conf, so the way it is computed must not change.
   */
  readonly digest: string;
  /** When the last file was modified, in milliseconds since 1970. */
  readonly modifiedMs: number;
}

export interface FileFacts {
  readonly record: FileRecord;
  /**
   * True if the node belongs to a site. Such nodes run unattended, so changed files count as a restore only if there is
   * evidence that an operator changed them.
   */
  readonly isInSite?: boolean;
  /** Fingerprints of the files before the load. They can be omitted if `record` has no digests to compare them with. */
  readonly rdb?: DataPrint | undefined;
  readonly aof?: DataPrint | undefined;
  readonly folder?: FolderStamps | undefined;
  /**
   * What was read from the append-only files. "missing" if they should exist but do not. Undefined if the node needs
   * none, or has not loaded them yet.
   */
  readonly log?: LogFacts | "missing" | undefined;
  /** For a primary of a site: the offset at which it last began to serve. */
  readonly servedFrom?: number | undefined;
  /**
   * In durable mode, the terms recorded in nodes.conf. `owner` is this node's ID prefix, as used in
   * `position-markers.ts`.
   */
  readonly copy?:
    | { readonly owner: string; readonly term: number; readonly heldTerm: number }
    | undefined;
}

export type WorthKind =
  /** The files are exactly as a clean shutdown left them. */
  | "whole"
  /** The files are as a crash left them, so the most recent writes may be missing. */
  | "recent"
  /** The files hold an earlier state of the node's data. */
  | "behind"
  /** The files are damaged or missing: they do not match any known state of the node's data. */
  | "changed"
  /** An operator has restored the RDB file or the append-only file. The data starts a new replication history. */
  | "restoredRdb"
  | "restoredLog"
  /** The files were restored before an earlier startup, and nothing has been written since. */
  | "stillRestored"
  /** nodes.conf has lost the record of votes that the node cast. The node must not start under its current ID. */
  | "forgetful";

/**
 * The replication ID and offset at which the files end. It includes the lineage (the earlier replication IDs) only if
 * replication may resume from this point.
 */
export type FilePoint = StreamPoint | QuietLineage;

export interface Worth {
  /** The case that applied: one of `caseNames`. */
  readonly caseName: string;
  readonly kind: WorthKind;
  /** A sentence for the log, or "". */
  readonly reason: string;
  /**
   * The replication point at which the append-only file ends. Undefined if no such file was loaded and none was
   * expected.
   */
  readonly point: FilePoint | undefined;
  /** The term and offset that this node may claim to have in durable mode. Undefined if it may not claim any. */
  readonly position: PositionMarker | undefined;
  /**
   * True if the files end before the offset at which this primary last began to serve (`servedFrom`). Any replica with
   * a higher offset then counts as ahead, regardless of its replication ID.
   */
  readonly endsEarly: boolean;
}

/** The `FileFacts`, plus derived values that several cases need. */
interface Findings extends Omit<FileFacts, "log"> {
  readonly stop: Stop | undefined;
  readonly log: LogFacts | undefined;
  readonly isLogMissing: boolean;
  readonly isOtherLog: boolean;
  /**
   * Which part of the append-only files has been lost since the shutdown. Undefined if they are unchanged, or if an
   * operator seems to have changed them.
   */
  readonly loss: "end" | "earlier part" | undefined;
  /** The last position marker in the files, unless a different node wrote it. */
  readonly marker: PositionMarker | undefined;
}

interface Case {
  readonly name: string;
  readonly kind: WorthKind;
  readonly applies: (found: Findings) => boolean;
  readonly reason?: (found: Findings) => string;
}

const noPoint: StreamPoint = { replid: "", offset: 0 };

const lossText = (part: string): string =>
  `The append-only file has lost its ${part} since the last shutdown. ` +
  "Treating this as data loss, not as a restore. If another node has more data, its copy will be used";
/**
 * The warning for an append-only file that was truncated after the shutdown. Its advice helps only with a future
 * truncation, because this startup discards the shutdown record with which the folder's time is compared.
 */
const shortenedText = (part: string): string =>
  `${lossText(part)}. For a deliberate truncation to count as a restore, ` +
  "run 'touch' on the file's folder after truncating it and before starting the node";

const isWrittenAgain = (print: DataPrint | undefined, stop: Stop | undefined): boolean =>
  print !== undefined && stop !== undefined && print.modifiedMs > stop.timeMs;

export const replacedRdbCase = "RDB file replaced";

const cases: readonly Case[] = [
  {
    // A node saves a term in nodes.conf before it stores any data of that term. If the append-only file fails its
    // checksum, its term cannot be trusted, and only proves that some term existed.
    name: "nodes.conf lacks a term",
    kind: "forgetful",
    applies: ({ marker, copy, log }) =>
      marker !== undefined &&
      marker.term > (copy?.term ?? 0) &&
      (!log?.hasChangedMarkers || !copy?.term),
    reason: ({ marker, copy }) =>
      `nodes.conf has term ${copy?.term}, but the append-only file has term ${marker?.term}: ` +
      "one of the two files is damaged or outdated. Remove nodes.conf, and add the node to its cluster again",
  },
  {
    // This case comes before the checksum case, because an operator may deliberately edit a file to remove a command.
    name: "log replaced",
    kind: "restoredLog",
    applies: ({ isOtherLog, loss }) => isOtherLog && loss === undefined,
    reason: ({ log }) =>
      log?.change
        ? `${log.change}. Unless you edited the file yourself, the restored backup is damaged: restore a different one`
        : "",
  },
  {
    // A changed RDB file indicates a restore only if the append-only file is unchanged. A fault that truncated the
    // append-only file may have truncated the RDB file too.
    name: replacedRdbCase,
    kind: "restoredRdb",
    applies: ({ stop, rdb, isOtherLog }) =>
      stop !== undefined && !isOtherLog && rdb !== undefined && rdb.digest !== stop.rdb,
  },
  // After SHUTDOWN NOSAVE, a restored backup may be identical to the file that it replaces, so only its modification
  // time reveals the restore.
  {
    name: "same log written again",
    kind: "restoredLog",
    applies: ({ stop, aof, isOtherLog, log }) =>
      !isOtherLog && isWrittenAgain(aof, stop) && log?.change === undefined,
  },
  {
    name: "same RDB file written again",
    kind: "restoredRdb",
    applies: ({ stop, rdb, aof }) => aof === undefined && isWrittenAgain(rdb, stop),
  },
  {
    // Whatever was loaded instead of the missing append-only file is out of date. The exception is a node that had no
    // such file at shutdown either: then `appendonly` was simply turned on since.
    name: "log missing",
    kind: "changed",
    applies: ({ isLogMissing, stop }) => isLogMissing && stop?.aof !== "",
    reason: ({ stop }) => (stop === undefined ? "" : lossText("manifest")),
  },
  {
    name: "unchanged since a restore",
    kind: "stillRestored",
    applies: ({ record: { restoredFrom }, rdb, aof }) =>
      restoredFrom !== undefined && restoredFrom === (aof ?? rdb)?.digest,
  },
  {
    name: "earlier part lost",
    kind: "changed",
    applies: ({ loss }) => loss === "earlier part",
    reason: () => shortenedText("earlier part"),
  },
  {
    name: "log fails its checks",
    kind: "changed",
    applies: ({ log }) => log?.change !== undefined,
    reason: ({ log }) =>
      `${log?.change}. Unless this is a restore, ` +
      "the data of a node with intact files will be used instead, if there is one",
  },
  {
    name: "damage found earlier",
    kind: "changed",
    applies: ({ record }) => record.wasDamaged === true,
    reason: () => "An earlier start has found the append-only file damaged or missing",
  },
  {
    name: "commands failed",
    kind: "behind",
    applies: ({ log }) => log?.lacksWrites === true,
    reason: () =>
      "Some commands in the append only file failed during loading. " +
      "If another node has all of these writes, its copy will be used",
  },
  {
    name: "end lost",
    kind: "behind",
    applies: ({ loss }) => loss === "end",
    reason: () => shortenedText("end"),
  },
  {
    // The node may have acknowledged writes that are no longer in its files.
    name: "log lacks a term",
    kind: "behind",
    applies: ({ log, marker, copy }) =>
      log !== undefined && (marker?.term ?? 0) < (copy?.heldTerm ?? 0),
    reason: ({ copy }) =>
      `The append-only file is missing the writes of election term ${copy?.heldTerm}. ` +
      "This node will count towards the durable majority again once it has synchronized with another node",
  },
  {
    name: "log ends too early",
    kind: "behind",
    applies: ({ log, servedFrom }) => log !== undefined && endsBefore(pointOf(log), servedFrom),
    reason: () =>
      "The append-only file ends before the replication offset recorded in nodes.conf, so it may be missing writes",
  },
  // Files flagged as possibly incomplete stay flagged across further shutdowns and crashes.
  {
    name: "loss found earlier",
    kind: "behind",
    applies: ({ record }) => record.isInDoubt === true,
  },
  { name: "orderly stop", kind: "whole", applies: ({ stop }) => stop !== undefined },
];

const defaultCaseName = "crash or first start";

/** The simulator counts how often each case applies, and fails if one never does. */
export const caseNames: readonly string[] = [...cases.map(({ name }) => name), defaultCaseName];

export function judgeFiles(facts: FileFacts): Worth {
  const found = findingsOf(facts);
  const { log, marker, copy, isOtherLog } = found;
  const match = cases.find(({ applies }) => applies(found));
  const kind = match?.kind ?? "recent";
  const isFaithful = log?.change === undefined && !log?.lacksWrites;
  const position = isOtherLog || !isFaithful ? undefined : marker;
  // A durable node that has lost acknowledged writes must not resume from its files. It would count towards the quorum
  // again before it had recovered those writes.
  const isCopyWhole = (position?.term ?? 0) >= (copy?.heldTerm ?? 0);
  // Files that deliberately differ from the replication stream (`isApart`) allow no partial resync. They still keep
  // their offset and position, because they contain every write that was meant for them.
  const mayContinue =
    ["whole", "recent", "behind"].includes(kind) && isCopyWhole && isFaithful && !log?.isApart;
  const point =
    kind === "changed" ? noPoint : (mayContinue && log?.exactPoint) || (log && pointOf(log));
  return {
    caseName: match?.name ?? defaultCaseName,
    kind,
    reason: match?.reason?.(found) ?? "",
    point,
    position,
    endsEarly: point !== undefined && !isRestore(kind) && endsBefore(point, facts.servedFrom),
  };
}

export function isRestore(kind: WorthKind): boolean {
  return kind === "restoredRdb" || kind === "restoredLog" || kind === "stillRestored";
}

/** Returns what is wrong with files that match no state of the node's data, in one sentence. */
export function damageOf({ kind, reason }: Worth): string | undefined {
  if (kind !== "changed") return undefined;
  const [finding = ""] = reason.split(". ");
  return finding || "The append-only file is missing";
}

export function isLoss(kind: WorthKind): boolean {
  return kind === "behind" || kind === "changed";
}

function findingsOf(facts: FileFacts): Findings {
  const { record, aof, folder, copy, isInSite } = facts;
  const { stop } = record;
  const log = facts.log === "missing" ? undefined : facts.log;
  const isOtherLog = stop !== undefined && aof !== undefined && aof.digest !== stop.aof;
  return {
    ...facts,
    stop,
    log,
    isLogMissing: isInSite === true && facts.log === "missing",
    isOtherLog,
    loss: isOtherLog && isInSite && folder !== undefined ? lossOf(stop, folder) : undefined,
    marker: copy !== undefined && log?.position?.owner === copy.owner ? log.position : undefined,
  };
}

/**
 * Returns the replication ID and offset at which the files end, without the lineage that a partial resync would need.
 */
function pointOf({ point = noPoint, exactPoint, position, lacksWrites }: LogFacts): StreamPoint {
  if (exactPoint !== undefined) {
    const { replid, offset, quietFrom } = exactPoint;
    // If commands failed, report an offset just before the end of the last write. Exactly those replicas that have that
    // write then count as ahead.
    return { replid, offset: lacksWrites ? Math.max(0, quietFrom - 1) : offset };
  }
  return position?.term ? { ...point, offset: position.offset } : point;
}

function endsBefore({ replid, offset }: StreamPoint, servedFrom: number | undefined): boolean {
  return servedFrom !== undefined && (replid === "" || offset < servedFrom);
}

/**
 * Tells accidental truncation from a restore. Returns the part that was lost, or undefined for a restore. The contents
 * cannot decide this, because a file that lost its tail can be identical to an older backup. However, restoring a
 * backup also modifies the directory, or enlarges a file, or modifies any but the last file without shrinking it, or
 * gives a file an earlier modification time. `chown` and `chmod` do none of these things.
 */
function lossOf({ folder: before, timeMs }: Stop, now: FolderStamps): Findings["loss"] {
  // A record from before release 0.3.0 has no file timestamps, so compare with the time of the shutdown instead.
  if (before === undefined) return now.changedMs > timeMs ? undefined : "end";
  const isHandled = now.changedMs !== before.changedMs;
  if (now.modifiedMs !== before.modifiedMs) return undefined;
  let loss: Findings["loss"] = "end";
  for (const [at, { bytes, modifiedMs }] of now.files.entries()) {
    const old = before.files[at];
    const isLast = at === before.files.length - 1;
    // An earlier modification time indicates a restore only if the ctime has changed too. A file system that reverts to
    // an old state also shows an earlier time, but leaves the directory untouched.
    if (old === undefined || bytes > old.bytes || (isHandled && modifiedMs < old.modifiedMs))
      return undefined;
    if (isLast) continue;
    if (bytes < old.bytes) loss = "earlier part";
    else if (modifiedMs !== old.modifiedMs) return undefined;
  }
  return loss;
}
