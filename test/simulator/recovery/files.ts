/** Describes the data files on a simulated disk, as `src/io/files/data-files.ts` does on a real one. */
import type { DataFiles, DataKind } from "../../../src/node/persistence/data-files.ts";
import type { FolderStamps } from "../../../src/persistence/file-record.ts";
import { manifestName, parseManifest } from "../../../src/persistence/manifest.ts";
import type { DataPrint } from "../../../src/persistence/recovery.ts";
import type { Disk } from "../disk.ts";

const folder = "appendonlydir";
export const manifestPath = `${folder}/${manifestName("appendonly.aof")}`;
export const rdbPath = "dump.rdb";

/** As on a real disk, a digest covers only the length and both ends of each file. */
const endBytes = 4096;

export interface FileCopy {
  readonly path: string;
  readonly text: string;
  readonly modifiedMs: number;
}

function printOf(files: readonly FileCopy[]): DataPrint {
  const ends = files.map(({ text }) => [
    text.length,
    text.slice(0, endBytes),
    text.slice(-endBytes),
  ]);
  return {
    digest: Bun.hash(ends.join()).toString(16),
    modifiedMs: Math.max(...files.map(({ modifiedMs }) => modifiedMs)),
  };
}

export class SimDataFiles implements DataFiles {
  constructor(readonly disk: Disk) {}

  /** Returns the files that a start would read. For the log, these are the manifest, the base and the increments. */
  read(kind: DataKind): FileCopy[] {
    return (kind === "rdb" ? [rdbPath] : this.logPaths()).flatMap((path) => {
      const file = this.disk.open(path);
      return file === undefined ? [] : { path, text: file.text, modifiedMs: file.modifiedMs };
    });
  }

  describe(kind: DataKind): DataPrint | undefined {
    const files = this.read(kind);
    return files.length === 0 ? undefined : printOf(files);
  }

  modifiedMs(kind: DataKind): number | undefined {
    return this.describe(kind)?.modifiedMs;
  }

  describeFolder(): FolderStamps | undefined {
    const files = this.read("aof").map(({ text, modifiedMs }) => ({
      bytes: text.length,
      modifiedMs,
    }));
    const modifiedMs = this.disk.folderModifiedMs;
    return files.length === 0 ? undefined : { modifiedMs, changedMs: modifiedMs, files };
  }

  keep(): void {
    // The kept files are for an operator. No node reads them.
  }

  retireAppendOnly(): undefined {
    for (const path of this.logPaths()) this.disk.remove(path);
  }

  private logPaths(): string[] {
    const manifest = parseManifest(this.disk.open(manifestPath)?.text ?? "");
    const entries = "reason" in manifest ? [] : [manifest.base ?? [], manifest.increments].flat();
    return [manifestPath, ...entries.map(({ name }) => `${folder}/${name}`)];
  }
}
