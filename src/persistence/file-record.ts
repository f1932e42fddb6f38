/** What a cluster node notes in nodes.conf about its data files, for its next start (`recovery.ts`). */

export interface FileStamp {
  readonly bytes: number;
  readonly modifiedMs: number;
}

/** The folder of the append-only file. */
export interface FolderStamps {
  readonly modifiedMs: number;
  /** The later change time (ctime) of the folder and the base file. No tool can set it, but `chown` moves it, too. */
  readonly changedMs: number;
  /** The manifest, and then its files in their order. */
  readonly files: readonly FileStamp[];
}

export interface Stop {
  /** The digests of the RDB file and of the append-only file ("": none), and a time at which both were complete. */
  readonly rdb: string;
  readonly aof: string;
  readonly timeMs: number;
  /** Only in a site, since release 0.3.0. */
  readonly folder?: FolderStamps | undefined;
}

export interface FileRecord {
  /** The files at an orderly stop, until the next start changes them. */
  readonly stop?: Stop | undefined;
  /** The digest of restored files, for as long as the node would start from them. */
  readonly restoredFrom?: string | undefined;
  /**
   * The files may lack writes of a replica. Either they did so at the last start and the node has not served since, or the
   * append-only file was no longer written when the node stopped.
   */
  readonly isInDoubt?: boolean | undefined;
}

export function recordVariables({
  stop,
  restoredFrom,
  isInDoubt,
}: FileRecord): Record<string, string> {
  const variables: Record<string, string> = {};
  if (stop !== undefined) variables.stoppedWith = [stop.rdb, stop.aof, stop.timeMs].join();
  if (stop?.folder !== undefined) {
    const files = stop.folder.files.map(({ bytes, modifiedMs }) => `${bytes}:${modifiedMs}`);
    variables.stoppedFiles = [stop.folder.modifiedMs, stop.folder.changedMs, ...files].join();
  }
  if (isInDoubt) variables.stoppedInDoubt = "1";
  if (restoredFrom !== undefined) variables.restoredFrom = restoredFrom;
  return variables;
}

/** Reads the variables of all releases. One that is malformed counts as none. */
export function parseRecord(variables: Readonly<Record<string, string>> = {}): FileRecord {
  const { stoppedWith = "", stoppedFiles = "", restoredFrom = "" } = variables;
  const [, rdb = "", aof = "", time] =
    /^([0-9a-f]*),([0-9a-f]*),(\d{1,15})$/.exec(stoppedWith) ?? [];
  const stop = { rdb, aof, timeMs: Number(time), folder: parseFolder(stoppedFiles) };
  return {
    stop: time === undefined ? undefined : stop,
    restoredFrom: /^[0-9a-f]+$/.test(restoredFrom) ? restoredFrom : undefined,
    isInDoubt: variables.stoppedInDoubt !== undefined,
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
