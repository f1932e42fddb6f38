/**
 * What the files of a cluster node are worth. `judgeFiles` is the only place that decides it: the first case that applies.
 * docs/contributing/recovery.md says what follows from each result.
 *
 * It is asked twice. Before the load, the result tells which files to load. After it, it also has the facts of the log.
 */
import type { StreamPoint } from "../base/redis/lineage.ts";
import type { FileRecord, FolderStamps, Stop } from "./file-record.ts";
import type { LogFacts } from "./log-facts.ts";
import type { PositionMark } from "./position-marks.ts";
import type { QuietLineage } from "./stream-index.ts";

export interface DataPrint {
  /** Hexadecimal digits that tell one content from another. nodes.conf has them, so their rule must not change. */
  readonly digest: string;
  /** When the last file was modified, in milliseconds since 1970. */
  readonly modifiedMs: number;
}

export interface FileFacts {
  readonly record: FileRecord;
  /** Nobody looks after such a node, so a restore needs a sign of an operator. */
  readonly isInSite?: boolean;
  /** The files before the load. Without a record that has their digests, they need not be given. */
  readonly rdb?: DataPrint | undefined;
  readonly aof?: DataPrint | undefined;
  readonly folder?: FolderStamps | undefined;
  /** "missing": the node should have an append-only file. Undefined: it needs none, or it is not loaded yet. */
  readonly log?: LogFacts | "missing" | undefined;
  /** For a primary of a site: the offset at which it last began to serve. */
  readonly servedFrom?: number | undefined;
  /** In the durable mode: what nodes.conf says. `owner` is that of `position-marks.ts`. */
  readonly copy?:
    | { readonly owner: string; readonly term: number; readonly heldTerm: number }
    | undefined;
}

export type WorthKind =
  /** As an orderly stop has left them. */
  | "whole"
  /** As a crash has left them: they may lack the last moments. */
  | "recent"
  /** An earlier state of the node's data. */
  | "behind"
  /** No state that its data ever had, or none that is known. */
  | "changed"
  /** An operator has put the RDB file or the append-only file there. The data begins a new history. */
  | "restoredRdb"
  | "restoredLog"
  /** The same at an earlier start, and nothing was written since. */
  | "stillRestored"
  /** nodes.conf has lost votes. The node must not start under its ID. */
  | "forgetful";

/** A point from which a node may continue has its lineage. */
export type FilePoint = StreamPoint | QuietLineage;

export interface Worth {
  /** The case that applied: one of `caseNames`. */
  readonly caseName: string;
  readonly kind: WorthKind;
  /** A sentence for the log, or "". */
  readonly reason: string;
  /** How far the append-only file goes. Undefined: none is loaded, and none is missed. */
  readonly point: FilePoint | undefined;
  /** What a durable copy may claim. Undefined: nothing. */
  readonly position: PositionMark | undefined;
  /** The files end before `servedFrom`, so a replica that has got further is ahead, whatever its history is. */
  readonly endsEarly: boolean;
}

/** The facts, and what several cases derive from them. */
interface Findings extends Omit<FileFacts, "log"> {
  readonly stop: Stop | undefined;
  readonly log: LogFacts | undefined;
  readonly isLogMissing: boolean;
  readonly isOtherLog: boolean;
  /** What a log that differs from that of the stop has lost, if nobody has touched it. */
  readonly loss: "end" | "earlier part" | undefined;
  /** The last mark, if this node has written it. */
  readonly mark: PositionMark | undefined;
}

interface Case {
  readonly name: string;
  readonly kind: WorthKind;
  readonly applies: (found: Findings) => boolean;
  readonly reason?: (found: Findings) => string;
}

const noPoint: StreamPoint = { replid: "", offset: 0 };

const lossText = (part: string): string =>
  `The append-only file has lost its ${part} since the last shutdown. This is no restore: a node with more data wins`;
/** A start that finds a loss drops the record of the stop, so it is too late to touch the folder now. */
const shortenedText = (part: string): string =>
  `${lossText(part)}. To restore by shortening it, touch its folder between the change and the start`;

const isWrittenAgain = (print: DataPrint | undefined, stop: Stop | undefined): boolean =>
  print !== undefined && stop !== undefined && print.modifiedMs > stop.timeMs;

const cases: readonly Case[] = [
  {
    // A node saves a term before it stores data of that term. In a changed file, only that there was one is certain.
    name: "nodes.conf lacks a term",
    kind: "forgetful",
    applies: ({ mark, copy, log }) =>
      mark !== undefined && mark.term > (copy?.term ?? 0) && (!log?.hasChangedMarks || !copy?.term),
    reason: ({ mark, copy }) =>
      `nodes.conf has term ${copy?.term}, but the append-only file has term ${mark?.term}: one is damaged or old. Remove nodes.conf, and add the node to its cluster again`,
  },
  {
    // Before the checksums, because an operator may edit a file to take back a command.
    name: "log replaced",
    kind: "restoredLog",
    applies: ({ isOtherLog, loss }) => isOtherLog && loss === undefined,
    reason: ({ log }) =>
      log?.change ? `${log.change}. Unless you have edited it, restore another` : "",
  },
  {
    // The fault that has cut the log may have cut the RDB file, too. So that is a sign only beside a log that is whole.
    name: "RDB file replaced",
    kind: "restoredRdb",
    applies: ({ stop, rdb, isOtherLog }) =>
      stop !== undefined && !isOtherLog && rdb !== undefined && rdb.digest !== stop.rdb,
  },
  // After SHUTDOWN NOSAVE, a backup may be equal to the file that it replaces.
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
    // Whatever was loaded in its place is old. A stop without such a file means that it was switched on since.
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
    reason: ({ log }) => `${log?.change}. Unless this is a restore, a node with whole files wins`,
  },
  {
    name: "commands failed",
    kind: "behind",
    applies: ({ log }) => log?.lacksWrites === true,
    reason: () =>
      "Commands of the append only file have failed. A node that has all its writes wins",
  },
  {
    name: "end lost",
    kind: "behind",
    applies: ({ loss }) => loss === "end",
    reason: () => shortenedText("end"),
  },
  {
    // It may have acknowledged more than it has.
    name: "log lacks a term",
    kind: "behind",
    applies: ({ log, mark, copy }) =>
      log !== undefined && (mark?.term ?? 0) < (copy?.heldTerm ?? 0),
    reason: ({ copy }) =>
      `The append-only file lacks term ${copy?.heldTerm}. This copy counts again when it has the data of another`,
  },
  {
    name: "log ends too early",
    kind: "behind",
    applies: ({ log, servedFrom }) => log !== undefined && endsBefore(pointOf(log), servedFrom),
    reason: () => "The append-only file ends before a point that nodes.conf knows",
  },
  // A further stop or crash does not end a doubt.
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
  const { log, mark, copy, isOtherLog } = found;
  const match = cases.find(({ applies }) => applies(found));
  const kind = match?.kind ?? "recent";
  const isFaithful = log?.change === undefined && !log?.lacksWrites;
  const position = isOtherLog || !isFaithful ? undefined : mark;
  // A copy that has lost what it has acknowledged would count again before it has that back.
  const isCopyWhole = (position?.term ?? 0) >= (copy?.heldTerm ?? 0);
  // Files that are apart keep their offset and position: they have every write that was meant for them.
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
    mark: copy !== undefined && log?.position?.owner === copy.owner ? log.position : undefined,
  };
}

/** Without its lineage. */
function pointOf({ point = noPoint, exactPoint, position, lacksWrites }: LogFacts): StreamPoint {
  if (exactPoint !== undefined) {
    const { replid, offset, quietFrom } = exactPoint;
    // Then a replica with the last write is ahead, and no other.
    return { replid, offset: lacksWrites ? Math.max(0, quietFrom - 1) : offset };
  }
  return position?.term ? { ...point, offset: position.offset } : point;
}

function endsBefore({ replid, offset }: StreamPoint, servedFrom: number | undefined): boolean {
  return servedFrom !== undefined && (replid === "" || offset < servedFrom);
}

/**
 * A disk can lose the end of any file, and an older backup can be the same bytes. But whoever puts a backup there also
 * modifies the folder or a file that does not shrink, or gives a file an earlier time. `chown` and `chmod` do none of these.
 */
function lossOf({ folder: before, timeMs }: Stop, now: FolderStamps): Findings["loss"] {
  // Earlier releases have recorded no times of files.
  if (before === undefined) return now.changedMs > timeMs ? undefined : "end";
  const isHandled = now.changedMs !== before.changedMs;
  if (now.modifiedMs !== before.modifiedMs) return undefined;
  let loss: Findings["loss"] = "end";
  for (const [at, { bytes, modifiedMs }] of now.files.entries()) {
    const old = before.files[at];
    const isLast = at === before.files.length - 1;
    // A file system that falls back to an old state also has an earlier time, but then nobody has handled the folder.
    if (old === undefined || bytes > old.bytes || (isHandled && modifiedMs < old.modifiedMs))
      return undefined;
    if (isLast) continue;
    if (bytes < old.bytes) loss = "earlier part";
    else if (modifiedMs !== old.modifiedMs) return undefined;
  }
  return loss;
}
