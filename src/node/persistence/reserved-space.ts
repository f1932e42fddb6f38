/**
 * Decides for `AppendOnly` when the current incremental file gets reserved space (`aof-preallocate`), and writes the
 * sync markers that such a file needs. docs/contributing/recovery.md explains the rules.
 */
import { aofReserveBytesMax, rewriteSpareBytes } from "../../base/limits.ts";
import { keyDigits, ReserveFormat } from "../../persistence/reserve-format.ts";
import type { BareNode } from "../bare-node.ts";
import { type AofDirectory, hasCheckedLog } from "./aof-directory.ts";
import type { AofWriter } from "./aof-writer.ts";
import { pageBytes } from "./append-files.ts";

/** The space is renewed while this much is left, so that writes land in filler that is already on disk. */
const renewBelowBytes = aofReserveBytesMax / 4;
/** Reserved space is written twice. For syncs above this size, that costs more than the file system's journal. */
const smallSyncBytesMax = 16 * 1024;
/** The average size of a sync covers about this many syncs. */
const averagedSyncs = 8;

/** The reasons for which the directive has no effect. */
const obstacles = {
  "no-checksums": "it needs the checksums that only nodes of a site and durable nodes write",
  "no-truncation": "with 'aof-load-truncated no', a power cut could keep the node from starting",
  "no-syncs": "with 'appendfsync no', there are no regular syncs that it could make cheaper",
  "file-system": "it is known to reduce the writes only on ext4 and XFS",
} as const;

/** The value of `aof_preallocation` in INFO. */
export type ReserveState = "on" | "off" | "after-rewrite" | keyof typeof obstacles;

interface Log {
  readonly writer: AofWriter | undefined;
  annotate(line: Uint8Array): void;
}

export class ReservedSpace {
  /** True if commands have been appended since the last sync marker. */
  hasNewCommands = false;
  /** True if this process has appended commands that no sync marker covers yet. */
  private hasUncovered = false;
  /** Undefined if the current file has no header. */
  private format: ReserveFormat | undefined;
  private suitsDisk = true;
  private averageSyncBytes = 0;
  /** After a failure, no space is reserved until the log has this length. */
  private retryAtBytes = 0;
  private loggedObstacle: string | undefined;

  constructor(
    private readonly node: BareNode,
    private readonly directory: Pick<AofDirectory, "open" | "room" | "overwritesInPlace">,
    private readonly log: Log,
  ) {
    node.configuration.onChange(["aof-preallocate", "aof-load-truncated", "appendfsync"], () => {
      if (this.state !== "on") log.writer?.trim();
      this.logObstacle();
      return undefined;
    });
  }

  get state(): ReserveState {
    if (!this.node.configuration.get("aof-preallocate")) return "off";
    return this.obstacle ?? (this.format === undefined ? "after-rewrite" : "on");
  }

  private get obstacle(): keyof typeof obstacles | undefined {
    const { configuration } = this.node;
    if (!hasCheckedLog(configuration)) return "no-checksums";
    if (!configuration.get("aof-load-truncated")) return "no-truncation";
    if (configuration.get("appendfsync") === "no" && !configuration.get("cluster-durable"))
      return "no-syncs";
    return this.suitsDisk ? undefined : "file-system";
  }

  private logObstacle(): void {
    const obstacle = this.state === "off" ? undefined : this.obstacle;
    if (obstacle !== undefined && obstacle !== this.loggedObstacle)
      this.node.log.notice(
        `'aof-preallocate' has no effect here: ${obstacles[obstacle]}. Writes are appended as usual.`,
      );
    this.loggedObstacle = obstacle;
  }

  /** Returns the format for a new file, or undefined if that file will get no reserved space. */
  newFormat(): ReserveFormat | undefined {
    this.suitsDisk = this.directory.overwritesInPlace();
    if (this.state === "off" || this.obstacle !== undefined) return undefined;
    return new ReserveFormat(this.node.system.randomHex(keyDigits));
  }

  /** Must be called when the writer starts on a file, before anything is appended. */
  onFile(writer: AofWriter, name: string): void {
    this.hasNewCommands = false;
    this.hasUncovered = false;
    this.retryAtBytes = 0;
    this.format = this.newFormat();
    if (writer.endBytes === 0) writer.header = this.format?.header;
    else {
      const source = this.directory.open(name);
      this.format = source && ReserveFormat.of(source);
      source?.close();
    }
    this.logObstacle();
  }

  /** Must be called before the checksum that ends each sync. A sync without new commands adds nothing to the file. */
  beforeSync(): void {
    const { format } = this;
    const { writer } = this.log;
    if (!this.hasNewCommands || format === undefined || writer === undefined) return;
    this.hasNewCommands = false;
    this.hasUncovered = true;
    this.writeMarker(writer, format);
    const syncBytes = Math.min(writer.endBytes - writer.syncedBytes, 2 * aofReserveBytesMax);
    this.averageSyncBytes += (syncBytes - this.averageSyncBytes) / averagedSyncs;
    if (writer.reservedBytes < renewBelowBytes && this.mayRenew(writer)) this.renew(writer, format);
  }

  /** Appends a sync marker that covers all commands. Called at an orderly stop, once they are on disk. */
  coverAll(): void {
    const { format } = this;
    const { writer } = this.log;
    if (this.hasUncovered && format !== undefined && writer !== undefined)
      this.writeMarker(writer, format);
    this.hasUncovered = false;
  }

  private writeMarker({ endBytes, syncedBytes }: AofWriter, format: ReserveFormat): void {
    this.log.annotate(format.syncMarker({ position: endBytes, syncedBytes }));
  }

  private mayRenew(writer: AofWriter): boolean {
    // Without the header on disk, the loader would not recognize the filler.
    if (writer.syncedBytes === 0 || !writer.isFree) return false;
    if (writer.fileBytes < this.retryAtBytes || this.averageSyncBytes > smallSyncBytesMax)
      return false;
    return this.state === "on";
  }

  private renew(writer: AofWriter, format: ReserveFormat): void {
    const { fileBytes, reservedBytes } = writer;
    const start = fileBytes + reservedBytes;
    const end = fileBytes - (fileBytes % pageBytes) + aofReserveBytesMax;
    const hasRoom = this.directory.room() >= rewriteSpareBytes + aofReserveBytesMax;
    if (hasRoom && writer.reserve(format.filler(start, end, fileBytes)))
      this.node.diagnostics.diskWrites.add("aof", end - start);
    else this.retryAtBytes = end;
  }
}
