/** Locks, reads and saves `nodes.conf`, the file in which a cluster node stores its configuration. */
import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  linkSync,
  openSync,
  readFileSync,
  renameSync,
  statSync,
} from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { slipWarnings } from "../../base/text/typing-slips.ts";
import { type ClusterConfig, serializeClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { checkClusterConfig, withClusterChecksum } from "../../cluster/file/nodes-conf-check.ts";
import { parseClusterConfig } from "../../cluster/file/nodes-conf-read.ts";
import { FileSum, type StoredFile } from "../../persistence/file-sum.ts";
import { codeOf, systemErrorText } from "../system-error.ts";
import { failureOf, inBackground } from "./disk.ts";
import {
  closeLater,
  type DiskSteps,
  removeFile,
  runNow,
  syncName,
  writeAll,
} from "./disk-steps.ts";
import { lockFile } from "./file-lock.ts";
import { lastingPath, pathBytes } from "./path.ts";
import { createSuccessor, followLinks } from "./replace-file.ts";
import { TextInPlace } from "./text-in-place.ts";

/**
 * The result of opening the file: the saved cluster configuration (null if there is none yet), or the reason why the
 * node cannot start.
 */
export type OpenedClusterFile =
  | { readonly config: ClusterConfig | null }
  | { readonly failure: string; readonly isDamaged?: true };

/**
 * `nodes.conf` on disk. It is locked (flock) while the node runs, so that two nodes never share one. At any time there
 * is a complete, locked file under its name. A save takes the first of three ways that works:
 *
 *   1. It overwrites the old text, if that has one block and need not grow. This takes a tenth of the time.
 *   2. It writes a temporary file and renames it over the old one.
 *   3. It overwrites the file step by step: the disk is full, or the file is a mount point.
 *
 * A durable save waits until file and directory are on disk. Other saves are durable within the next ticks; until then,
 * `nodes.conf.synced` is the last version that is on disk.
 */
export class ClusterFile {
  /** The file itself, if the configured path is a link. For messages. */
  private readonly name: string;
  private readonly findPath: () => string;
  private readonly inPlace: TextInPlace;
  private descriptor = -1;
  private lastContent: Uint8Array = new Uint8Array();
  /** Includes the padding of the file. Undefined after a save that has failed. */
  private sum: FileSum | undefined;
  /** True if the last save is on disk. */
  private synced = true;
  private isSyncing = false;
  /** Number of times that the file was replaced. */
  private generation = 0;
  /** True while there is a `nodes.conf.synced`. */
  private hasSyncedVersion = false;
  /** True if the directory on disk is known to name the current file. */
  private isNameSynced = false;
  /** True if a sync of the file or its name has failed. Another one would prove nothing, so a new file is needed. */
  private isLost = false;

  /**
   * `onWritten` is called with the number of bytes of each save; `warn` for typing slips and failed background syncs.
   * The file of a site's node has a checksum, as has any in the durable mode.
   */
  constructor(
    path: string,
    private readonly onWritten: (bytes: number) => void = () => {},
    private readonly warn: (line: string) => void = () => {},
    private readonly isInSite = false,
  ) {
    this.name = followLinks(path);
    this.findPath = lastingPath(path, this.name);
    this.inPlace = new TextInPlace(this.findPath);
  }

  private get path(): string {
    return this.findPath();
  }

  /** Locks and reads the file. Creates an empty one if it is missing. */
  open(wantsDurable = false): OpenedClusterFile {
    const failure = this.openLocked();
    if (failure !== undefined) return { failure };
    const fault = failureOf(() => this.recover());
    if (fault !== undefined) return { failure: `Can't restore ${this.name}: ${fault}` };
    const bytes = new Uint8Array(readFileSync(pathBytes(this.path)));
    if (bytes.length === 0) return { config: null };
    this.sum = new FileSum(bytes);
    const text = latin1Text(bytes);
    for (const line of slipWarnings("the cluster config file", text)) this.warn(line);
    const parsed = parseClusterConfig(bytes);
    const damaged = (cause: string): OpenedClusterFile => ({
      failure: `Unrecoverable error: corrupted cluster config file. (${this.name}${cause})`,
      isDamaged: true,
    });
    if ("reason" in parsed) return damaged(`, line ${parsed.line}: ${parsed.reason}`);
    const finding = checkClusterConfig(text, parsed.config, {
      wantsDurable,
      isInSite: this.isInSite,
    });
    if (finding.kind === "damaged") return damaged(`: ${finding.reason}`);
    if (finding.kind === "edited")
      this.warn(
        `${this.name} does not match its checksum. Unless you have edited it, check the disk.`,
      );
    return parsed;
  }

  private get syncedPath(): string {
    return `${this.path}.synced`;
  }

  /** Completes or undoes a save that was interrupted, and makes sure that the result is on disk. */
  private recover(): void {
    this.inPlace.finish();
    this.hasSyncedVersion = existsSync(pathBytes(this.syncedPath));
    const text = readFileSync(pathBytes(this.path));
    if (!this.hasSyncedVersion) {
      this.isLost = text.length > 0 && failureOf(() => fsyncSync(this.descriptor)) !== undefined;
      this.inPlace.reserve(text.length);
    } else if (isComplete(text)) {
      // Its sync may have failed in the last process, and would succeed now.
      this.isLost = failureOf(() => this.writeAnew(text, true)) !== undefined;
    } else this.writeAnew(readFileSync(pathBytes(this.syncedPath)), true);
  }

  private *sync(): DiskSteps {
    yield this.descriptor;
    yield* syncName(this.path);
  }

  /** Has its own descriptor: of two syncs on the same one, only the first would be told of an error. */
  private *backgroundSync(): DiskSteps {
    const descriptor = openSync(pathBytes(this.path), "r");
    try {
      yield descriptor;
    } finally {
      closeLater(descriptor);
    }
    yield* syncName(this.path);
  }

  /** Called before the file is replaced by one that is not on disk yet. Returns false if the old one cannot be kept. */
  private keepSyncedVersion(): boolean {
    if (this.hasSyncedVersion) return true;
    // Not every file system has links.
    const link = (): void => linkSync(pathBytes(this.path), pathBytes(this.syncedPath));
    this.hasSyncedVersion = failureOf(link) === undefined;
    return this.hasSyncedVersion;
  }

  /** Called when the current file and its name are on disk. */
  private noteOnDisk(): void {
    this.isNameSynced = true;
    if (this.hasSyncedVersion) removeFile(this.syncedPath);
    this.hasSyncedVersion = false;
  }

  private openLocked(): string | undefined {
    // The file may be replaced between opening and locking it. Then the lock is on a file without a name.
    for (let count = 0; count < 100; count++) {
      try {
        this.descriptor = openSync(pathBytes(this.path), "a+", 0o644);
      } catch (reason) {
        return `Can't open ${this.name} in order to acquire a lock: ${systemErrorText(reason)}`;
      }
      if (lockFile(this.descriptor) === false) {
        this.close();
        return (
          `Sorry, the cluster configuration file ${this.name} is already used by a different Redis ` +
          "Cluster node. Please make sure that different nodes use different cluster configuration " +
          "files."
        );
      }
      if (this.isFileAtPath()) return undefined;
      this.close();
    }
    return `Can't lock ${this.name}: another process keeps replacing it`;
  }

  private isFileAtPath(): boolean {
    const isSame = () => statSync(pathBytes(this.path)).ino === fstatSync(this.descriptor).ino;
    return attempt(isSame) === true;
  }

  /**
   * Saves the cluster's state. Returns the reason if that fails. After success the data survives a crash of the
   * process, and with `durable` also a crash of the machine.
   */
  save(config: ClusterConfig, durable: boolean): string | undefined {
    const plain = serializeClusterConfig(config);
    const hasChecksum = this.isInSite || config.hardState !== undefined;
    const content = hasChecksum ? latin1(withClusterChecksum(latin1Text(plain))) : plain;
    const same = Buffer.compare(content, this.lastContent) === 0;
    if (same && (this.synced || !durable)) return undefined;
    const failure = failureOf(() => this.write(content, durable));
    if (failure === undefined) this.onWritten(content.length);
    // The file may have any text now, so no later save must be skipped.
    else this.lastContent = new Uint8Array();
    return failure;
  }

  get storedFile(): StoredFile | undefined {
    return this.sum && { kind: "config", path: this.path, sum: this.sum };
  }

  /** Writes the last save again, if possible to a new file, because the blocks of the old one may be bad. */
  renew(): void {
    const { lastContent } = this;
    if (lastContent.length === 0) return;
    const failure = failureOf(() => this.writeAnew(lastContent, false));
    if (failure === undefined) this.onWritten(lastContent.length);
    else this.warn(`Could not rewrite ${this.name}: ${failure}`);
  }

  private write(content: Uint8Array, durable: boolean): void {
    this.sum = undefined;
    this.synced = false;
    if (this.overwriteBlock(content, durable)) this.synced = durable;
    else this.writeAnew(content, durable);
    this.lastContent = content;
  }

  private writeAnew(content: Uint8Array, durable: boolean): void {
    try {
      this.replace(content, durable);
      this.synced = durable;
    } catch (reason) {
      // Overwriting gives the system all blocks again, which is the best that can be done for a mount point.
      if (this.isLost && codeOf(reason) !== "EBUSY") throw reason;
      this.overwriteInSteps(content);
      this.synced = true;
    }
    this.sum = new FileSum(content);
  }

  /** Returns false if the file must be replaced instead. */
  private overwriteBlock(content: Uint8Array, durable: boolean): boolean {
    if (this.isLost || (durable && !(this.isNameSynced && this.isFileAtPath()))) return false;
    const written = this.inPlace.writeBlock(content);
    if (written === undefined) return false;
    if (durable) this.isLost = failureOf(() => fsyncSync(this.descriptor)) !== undefined;
    if (!this.isLost) this.sum = new FileSum(written);
    return !this.isLost;
  }

  private replace(content: Uint8Array, durable: boolean): void {
    // The name can always be the same: the lock keeps other nodes out.
    const temporary = `${this.path}.tmp`;
    const descriptor = createSuccessor(temporary, this.path, "public");
    try {
      lockFile(descriptor);
      writeAll(descriptor, content, 0);
      // If the machine stops, the name may already belong to the new file while its data is not on disk.
      if (durable || !this.keepSyncedVersion()) fsyncSync(descriptor);
      renameSync(pathBytes(temporary), pathBytes(this.path));
    } catch (reason) {
      closeSync(descriptor);
      removeFile(temporary);
      throw reason;
    }
    // The old file has no name any more. Closing it frees its blocks, which takes longer than all of the above.
    if (this.descriptor >= 0) closeLater(this.descriptor);
    this.generation++;
    this.descriptor = descriptor;
    this.isNameSynced = false;
    this.isLost = false;
    if (durable) this.syncNow(syncName(this.path));
    this.inPlace.reserve(content.length);
  }

  private overwriteInSteps(content: Uint8Array): void {
    // The steps rely on the length and the name that the file has now.
    if (!this.isLost) this.syncNow(this.sync());
    this.syncNow(this.inPlace.write(content));
    this.isLost = false;
  }

  /** Runs steps after which the file and its name are on disk. */
  private syncNow(steps: DiskSteps): void {
    runNow(steps, () => {
      this.isLost = true;
    });
    this.noteOnDisk();
  }

  /** Syncs the last save to disk in the background if needed. Must be called regularly. */
  syncLater(): void {
    // After a save that has failed, the node saves again.
    if (this.synced || this.isSyncing || this.lastContent.length === 0) return;
    if (this.isLost) {
      failureOf(() => this.write(this.lastContent, true));
      return;
    }
    const { generation, lastContent } = this;
    this.isSyncing = true;
    inBackground(this.backgroundSync(), (failure) => {
      this.isSyncing = false;
      // Another file may have replaced this one meanwhile. The next call syncs that one.
      if (this.generation !== generation || this.descriptor < 0) return;
      if (failure !== undefined) this.onSyncFailed(failure);
      else if (!this.isLost) {
        this.synced ||= lastContent === this.lastContent;
        this.noteOnDisk();
      }
    });
  }

  private onSyncFailed(failure: string): void {
    this.isLost = true;
    this.synced = false;
    this.warn(`Could not sync ${this.name}, will write it again: ${failure}`);
  }

  /** Releases the lock. */
  close(): void {
    if (this.descriptor >= 0) closeSync(this.descriptor);
    this.descriptor = -1;
  }
}

/** Returns true if the text ends with the line of variables, which is the last that is written. */
function isComplete(bytes: Uint8Array): boolean {
  // Blocks that were not written contain zeros. Those after the text are left by a file that was being extended.
  const text = latin1Text(bytes);
  const parsed = /^[^\0]*\nvars [^\n\0]*\n[\n\0]*$/.test(text) && parseClusterConfig(bytes);
  if (parsed === false || "reason" in parsed) return false;
  return (
    checkClusterConfig(text, parsed.config, { wantsDurable: false, isInSite: true }).kind !==
    "damaged"
  );
}
