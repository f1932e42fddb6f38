/**
 * Formats and parses what a cluster node records about its data files in nodes.conf. At the next startup, `recovery.ts`
 * compares this record with the files.
 */

export interface FileStamp {
  readonly bytes: number;
  readonly modifiedMs: number;
}

/** The timestamps of the append-only directory, and the size and modification time (`FileStamp`) of each file in it. */
export interface FolderStamps {
  readonly modifiedMs: number;
  /**
   * The change time (ctime) of the directory or of the base file, whichever is later. Tools cannot set it to a chosen
   * value, but even `chown` updates it.
   */
  readonly changedMs: number;
  /** The size and modification time of the manifest, followed by those of the files that it lists, in order. */
  readonly files: readonly FileStamp[];
}

export interface Stop {
  /**
   * The digests of the RDB file and the append-only file ("" for a missing file), and a time by which both had been
   * completely written.
   */
  readonly rdb: string;
  readonly aof: string;
  readonly timeMs: number;
  /**
   * The timestamps and sizes in the append-only directory at shutdown. Recorded only in a site. Records from before
   * release 0.3.0 do not have them.
   */
  readonly folder?: FolderStamps | undefined;
}

export interface FileRecord {
  /** The state of the files at the last clean shutdown. Kept until the next startup modifies them. */
  readonly stop?: Stop | undefined;
  /**
   * The digest of files that were restored from a backup. Kept for as long as a restart would load those same files.
   */
  readonly restoredFrom?: string | undefined;
  /**
   * Flags the files as possibly incomplete: a replica may have writes that they lack. Either this was already so at the
   * last startup and the node has not served since, or the append-only file was no longer being written when the node
   * stopped.
   */
  readonly isInDoubt?: boolean | undefined;
  /** With `isInDoubt`: the files were damaged or missing. The load may have left no other trace of that. */
  readonly wasDamaged?: boolean | undefined;
}

export function recordVariables({
  stop,
  restoredFrom,
  isInDoubt,
  wasDamaged,
}: FileRecord): Record<string, string> {
  const variables: Record<string, string> = {};
  if (stop !== undefined) variables.stoppedWith = [stop.rdb, stop.aof, stop.timeMs].join();
  if (stop?.folder !== undefined) {
    const files = stop.folder.files.map(({ bytes, modifiedMs }) => `${bytes}:${modifiedMs}`);
    variables.stoppedFiles = [stop.folder.modifiedMs, stop.folder.changedMs, ...files].join();
  }
  if (isInDoubt) variables.stoppedInDoubt = wasDamaged ? "damaged" : "1";
  if (restoredFrom !== undefined) variables.restoredFrom = restoredFrom;
  return variables;
}

/** Parses the nodes.conf variables written by any release. A malformed variable is treated as absent. */
export function parseRecord(variables: Readonly<Record<string, string>> = {}): FileRecord {
  const { stoppedWith = "", stoppedFiles = "", restoredFrom = "" } = variables;
  const [, rdb = "", aof = "", time] =
    /^([0-9a-f]*),([0-9a-f]*),(\d{1,15})$/.exec(stoppedWith) ?? [];
  const stop = { rdb, aof, timeMs: Number(time), folder: parseFolder(stoppedFiles) };
  return {
    stop: time === undefined ? undefined : stop,
    restoredFrom: /^[0-9a-f]+$/.test(restoredFrom) ? restoredFrom : undefined,
    isInDoubt: variables.stoppedInDoubt !== undefined,
    ...(variables.stoppedInDoubt === "damaged" && { wasDamaged: true }),
  };
}

function parseFolder(text: string): FolderStamps | undefined {
  if (!/^-?\d{1,15},-?\d{1,15}(?:,\d{1,15}:-?\d{1,15})+$/.test(text)) return undefined;
  const [time, changed, ...rest] = text.split(",");
  const files = rest.map((each) => {
    const [bytes = 0, modifiedMs = 0] = each.split(":").map(Number);
    return { bytes, modifiedMs };
  });
  return { modifiedMs: Number(time), changedMs: Number(changed), files };
}
