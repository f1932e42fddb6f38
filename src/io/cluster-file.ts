import {
  closeSync,
  existsSync,
  fstatSync,
  fsync,
  fsyncSync,
  linkSync,
  openSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { dirname } from "node:path";
import { latin1Text } from "../base/bytes.ts";
import { type ClusterConfig, serializeClusterConfig } from "../cluster/nodes-conf.ts";
import { parseClusterConfig } from "../cluster/nodes-conf-read.ts";
import {
  closeLater,
  overwriteText,
  syncDirectory,
  syncDirectoryLater,
  systemErrorText,
} from "./disk.ts";
import { type FileLock, loadFileLock } from "./file-lock.ts";
import { pathBytes } from "./path.ts";

/** File systems write a block of this many bytes as a whole. */
const blockBytes = 4096;
const space = 0x20;
const lineFeed = 0x0a;

/**
 * The result of opening the file: the saved cluster configuration (null if there is none yet), or the reason why the
 * node cannot start.
 */
export type OpenedClusterFile =
  | { readonly config: ClusterConfig | null }
  | { readonly failure: string };

/**
 * `nodes.conf` on disk. It is locked (flock) while the node runs, so that two nodes never share one. At any time there
 * is a complete, locked file under its name.
 *
 * A save writes a temporary file and renames it over the old one, or overwrites the old text where that is equally safe.
 * A durable save then waits until file and directory are on disk. Other saves are durable
 * within the next ticks; until then, `nodes.conf.synced` is the last version that is on disk. If the disk has no space
 * for a second file, the old one is always overwritten.
 */
export class ClusterFile {
  private descriptor = -1;
  private readonly lock: FileLock | undefined = loadFileLock();
  private lastContent: Uint8Array = new Uint8Array();
  /** True if the last save is on disk. */
  private synced = true;
  /** Descriptor of the file that is being synced; -1 if there is none. */
  private syncingDescriptor = -1;
  /** True while there is a `nodes.conf.synced`. */
  private hasSyncedVersion = false;
  /** True if the directory on disk is known to name the current file. */
  private isNameSynced = false;

  /** `onWritten` is called with the number of bytes of each save. */
  constructor(
    private readonly path: string,
    private readonly onWritten: (bytes: number) => void = () => {},
  ) {}

  /** Locks and reads the file. Creates an empty one if it is missing. */
  open(): OpenedClusterFile {
    const failure = this.openLocked();
    if (failure !== undefined) return { failure };
    const fault = this.restoreSyncedVersion();
    if (fault !== undefined) return { failure: `Can't restore ${this.path}: ${fault}` };
    const bytes = new Uint8Array(readFileSync(pathBytes(this.path)));
    if (bytes.length === 0) return { config: null };
    const parsed = parseClusterConfig(bytes);
    if ("config" in parsed) return { config: parsed.config };
    return {
      failure:
        "Unrecoverable error: corrupted cluster config file. " +
        `(${this.path}, line ${parsed.line}: ${parsed.reason})`,
    };
  }

  private get syncedPath(): string {
    return `${this.path}.synced`;
  }

  /**
   * Uses `nodes.conf.synced` if the machine stopped before the newer file was on disk. Returns the reason if that fails.
   */
  private restoreSyncedVersion(): string | undefined {
    if (!existsSync(pathBytes(this.syncedPath))) return undefined;
    this.hasSyncedVersion = true;
    try {
      if (isComplete(readFileSync(pathBytes(this.path)))) {
        fsyncSync(this.descriptor);
        syncDirectory(dirname(this.path));
        this.deleteSyncedVersion();
        return undefined;
      }
      return this.replace(readFileSync(pathBytes(this.syncedPath)), true);
    } catch (reason) {
      return systemErrorText(reason);
    }
  }

  /** Called before the file is replaced by one that is not on disk yet. Returns false if the old one cannot be kept. */
  private keepSyncedVersion(): boolean {
    if (this.hasSyncedVersion) return true;
    try {
      linkSync(pathBytes(this.path), pathBytes(this.syncedPath));
      this.hasSyncedVersion = true;
    } catch {
      // Not every file system has links.
    }
    return this.hasSyncedVersion;
  }

  /** Called when the file itself is on disk. */
  private deleteSyncedVersion(): void {
    if (!this.hasSyncedVersion) return;
    unlinkSync(pathBytes(this.syncedPath));
    this.hasSyncedVersion = false;
  }

  private openLocked(): string | undefined {
    // The file may be replaced between opening and locking it. Then the lock is on a file without a name.
    for (let attempt = 0; attempt < 100; attempt++) {
      try {
        this.descriptor = openSync(pathBytes(this.path), "a+", 0o644);
      } catch (reason) {
        return `Can't open ${this.path} in order to acquire a lock: ${systemErrorText(reason)}`;
      }
      if (this.lock !== undefined && !this.lock(this.descriptor)) {
        this.close();
        return (
          `Sorry, the cluster configuration file ${this.path} is already used by a different Redis ` +
          "Cluster node. Please make sure that different nodes use different cluster configuration " +
          "files."
        );
      }
      if (this.isFileAtPath()) return undefined;
      this.close();
    }
    return `Can't lock ${this.path}: another process keeps replacing it`;
  }

  private isFileAtPath(): boolean {
    try {
      return statSync(pathBytes(this.path)).ino === fstatSync(this.descriptor).ino;
    } catch {
      return false;
    }
  }

  /**
   * Saves the cluster's state. Returns the reason if that fails. After success the data survives a crash of the
   * process, and with `durable` also a crash of the machine.
   */
  save(config: ClusterConfig, durable: boolean): string | undefined {
    const content = serializeClusterConfig(config);
    const same = Buffer.compare(content, this.lastContent) === 0;
    if (same && (this.synced || !durable)) return undefined;
    if ((durable && !this.isNameSynced) || !this.overwriteBlock(content, durable)) {
      const failure = this.replace(content, durable);
      if (failure !== undefined) {
        try {
          overwriteText(this.path, content, durable);
        } catch {
          return failure;
        }
      }
    }
    this.onWritten(content.length);
    this.lastContent = content;
    this.synced = durable;
    return undefined;
  }

  /**
   * Overwrites the file if both the old and the new text fit into one block. Then no crash can leave a partial text,
   * and it takes a tenth of the time. Spaces replace the rest of a longer old text, because the file must not get
   * shorter on disk before its content changes there. Returns false if the file must be replaced instead.
   */
  private overwriteBlock(content: Uint8Array, durable: boolean): boolean {
    let file = -1;
    try {
      file = openSync(pathBytes(this.path), "r+");
      const { size } = fstatSync(file);
      const filled = new Uint8Array(Math.max(size, content.length)).fill(space);
      if (size === 0 || filled.length > blockBytes) return false;
      filled.set(content.subarray(0, -1));
      filled[filled.length - 1] = lineFeed;
      if (writeSync(file, filled, 0, filled.length, 0) < filled.length) return false;
      if (durable) fsyncSync(file);
      return true;
    } catch {
      return false;
    } finally {
      if (file >= 0) closeSync(file);
    }
  }

  private replace(content: Uint8Array, durable: boolean): string | undefined {
    // The name can always be the same: the lock keeps other nodes out, and the file of a killed process is overwritten.
    const temporary = `${this.path}.tmp`;
    let descriptor = -1;
    try {
      descriptor = openSync(pathBytes(temporary), "w", 0o644);
      this.lock?.(descriptor);
      for (let at = 0; at < content.length; ) at += writeSync(descriptor, content, at);
      // If the machine stops, the name may already belong to the new file while its data is not on disk.
      if (durable || !this.keepSyncedVersion()) fsyncSync(descriptor);
      renameSync(pathBytes(temporary), pathBytes(this.path));
      this.isNameSynced = false;
      if (durable) {
        syncDirectory(dirname(this.path));
        this.isNameSynced = true;
        this.deleteSyncedVersion();
      }
    } catch (reason) {
      this.discard(descriptor, temporary);
      return systemErrorText(reason);
    }
    // The old file has no name any more. Closing it frees its blocks, which takes longer than all of the above.
    if (this.descriptor >= 0 && this.descriptor !== this.syncingDescriptor)
      closeLater(this.descriptor);
    this.descriptor = descriptor;
    return undefined;
  }

  /** Syncs the last save to disk in the background if needed. Must be called regularly. */
  syncLater(): void {
    const { descriptor, lastContent } = this;
    if (this.synced || this.syncingDescriptor >= 0) return;
    this.syncingDescriptor = descriptor;
    fsync(descriptor, (fault) => {
      syncDirectoryLater(dirname(this.path), (failure) => {
        this.syncingDescriptor = -1;
        // Another file may have replaced this one meanwhile. The next call syncs that one.
        if (this.descriptor !== descriptor) closeLater(descriptor);
        else if (!fault && failure === undefined) {
          this.synced = lastContent === this.lastContent;
          this.deleteSyncedVersion();
        }
      });
    });
  }

  private discard(descriptor: number, temporary: string): void {
    try {
      if (descriptor >= 0) closeSync(descriptor);
      unlinkSync(pathBytes(temporary));
    } catch {
      // The file was never created.
    }
  }

  /** Releases the lock. */
  close(): void {
    // A file that is being synced is closed when that has finished.
    if (this.descriptor >= 0 && this.descriptor !== this.syncingDescriptor)
      closeSync(this.descriptor);
    this.descriptor = -1;
  }
}

/** Returns true if the text ends with the line of variables, which is the last that is written. */
function isComplete(bytes: Uint8Array): boolean {
  return /(?:^|\n)vars [^\n]*\n$/.test(latin1Text(bytes)) && "config" in parseClusterConfig(bytes);
}
