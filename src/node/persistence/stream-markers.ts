import { concat } from "../../base/bytes/bytes.ts";
import type { StreamPoint } from "../../base/redis/lineage.ts";
import { AofMarkers } from "../../persistence/aof-markers.ts";
import { apartLine, checkLine, unverifiedLine } from "../../persistence/check-markers.ts";
import type { LogFacts } from "../../persistence/log-facts.ts";
import type { AofManifest } from "../../persistence/manifest.ts";
import { RunningSum } from "../../persistence/position-sums.ts";
import { type FilePoint, isRestore, type Worth } from "../../persistence/recovery.ts";
import { type QuietLineage, StreamIndex } from "../../persistence/stream-index.ts";
import { type Match, StreamMatcher } from "../../persistence/stream-matcher.ts";
import type { RangeSum } from "../../replication/stream-log.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { BareNode } from "../bare-node.ts";
import { hasCheckedLog } from "./aof-directory.ts";
import type { AofWriter } from "./aof-writer.ts";

const noBytes = new Uint8Array();

/**
 * Appends the journal to the append-only file, interleaved with the annotations ("markers") that record replication
 * offsets and checksums (`aof-markers.ts`, `check-markers.ts`). Offsets are written only in cluster mode.
 * Files that do not mirror the stream get the plain checksums of `position-sums.ts`.
 */
export class StreamMarkers {
  /** The replication ID and offset at which the loaded files end. */
  loadedPoint: FilePoint | undefined;
  /** True once `loadedPoint` no longer describes the data in memory. */
  hasNewHistory = false;
  /**
   * The replication offset after which the loaded commands were not covered by a checksum (see `unverified-end.ts`).
   */
  unverifiedFrom: number | undefined;
  /** The offset, length and CRC of the last uninterrupted run of commands in the loaded files. */
  lastLoadedRun: RangeSum | undefined;
  /** True if the loaded files already contain an `#UNVERIFIED` line for `unverifiedFrom`. */
  private isUnverifiedRecorded = false;
  /**
   * True after a rollback has truncated the file. The rollback verified the remaining commands, even though it may have
   * removed the marker with their checksum.
   */
  isCutVerified = false;
  /** The loaded files contain writes that a client has sent to this node while it was a replica. */
  hasLoadedClientWrites = false;
  readonly index = new StreamIndex();
  /** The name of the current incremental file, and the database that is selected at its end. */
  name = "";
  database = 0;
  private markers: AofMarkers | undefined;
  /** Where the last plain checksum of the current file ends. */
  private summedBytes = 0;
  private readonly matcher = new StreamMatcher();

  constructor(private readonly node: BareNode) {}

  /** True if the files must mirror the replication stream, so that it can be read back from them. */
  get keepsStream(): boolean {
    return hasCheckedLog(this.node.configuration);
  }

  onLoaded({ point, kind }: Worth, database: number, facts: LogFacts): void {
    const { unverified } = facts;
    // Files restored from a backup must not get an `#UNVERIFIED` line yet. That would change their digest, by which the
    // next startup recognizes them after a crash.
    const isEndAccepted = this.isCutVerified || isRestore(kind);
    this.unverifiedFrom = isEndAccepted ? unverified?.recordedFrom : unverified?.from;
    this.lastLoadedRun = unverified?.lastRun;
    this.isUnverifiedRecorded = unverified?.recordedFrom !== undefined;
    this.isCutVerified = false;
    this.hasLoadedClientWrites = facts.isApart === true && this.index.isApartByClient;
    this.loadedPoint = point;
    this.hasNewHistory = false;
    this.database = database;
    this.matcher.clear();
    if (point === undefined || !("ancestors" in point)) this.index.end();
  }

  /**
   * Called when the writer starts on a file. A new file may need a SELECT, because the replay of each file starts in
   * database 0.
   */
  onFile(writer: AofWriter | undefined, name: string, isEmpty: boolean): void {
    this.name = name;
    if (writer === undefined) return;
    if (!this.keepsStream) {
      writer.sum = new RunningSum(writer.endBytes);
      this.summedBytes = writer.endBytes;
      return;
    }
    if (isEmpty && this.database !== 0) this.select(writer, this.database);
    // Each new file repeats these lines, because a rewrite deletes the earlier files.
    if (this.unverifiedFrom !== undefined && (isEmpty || !this.isUnverifiedRecorded))
      writer.append(unverifiedLine(this.unverifiedFrom));
    if (isEmpty && this.node.journal.stream.hasClientWrites) this.markClientWrites(writer);
  }

  markClientWrites(writer: AofWriter | undefined): void {
    const line = apartLine(this.node.journal.stream.replicationId, true);
    const { loadedPoint: point } = this;
    // Drop the ancestors from `loadedPoint`, so that no later check marker claims that the data still matches the
    // loaded replication history.
    this.loadedPoint = point && { replid: point.replid, offset: point.offset };
    this.skip(line.length);
    writer?.append(line);
  }

  /** Called when the data that was loaded from the files has been replaced. */
  onReplaced(): void {
    this.hasNewHistory = true;
    this.unverifiedFrom = undefined;
  }

  /**
   * Records in the file that the commands loaded without a checksum are now accepted. See `StreamLog.acceptUnverified`.
   */
  acceptUnverified(writer: AofWriter | undefined): void {
    if (this.unverifiedFrom === undefined) return;
    this.unverifiedFrom = undefined;
    const line = unverifiedLine(undefined);
    this.closeSpan(writer);
    this.skip(line.length);
    writer?.append(line);
  }

  /**
   * Resets the offset markers for each new incremental or base file. `bytes` is the total size of the files before the
   * current one.
   */
  reset({ base, increments }: AofManifest, baseSequence: number, bytes: number): void {
    if (!this.node.configuration.get("cluster-enabled")) return;
    // Only earlier files of commands need their size recorded. A truncated RDB file can be detected without it.
    const hasCommands = increments.length > 1 || base?.name.endsWith(".rdb") === false;
    this.markers = new AofMarkers(hasCommands ? { baseSequence, bytes } : undefined);
  }

  /** Called when this replica has executed these bytes of its primary's replication stream. */
  onExecuted(bytes: Uint8Array): void {
    if (this.index.tail !== undefined)
      this.matcher.add(bytes, this.node.journal.stream.streamOffset);
  }

  /**
   * Appends journal bytes to the file, with any markers that they need. `isStream` is false if this primary sent
   * different bytes to its replicas.
   */
  append(writer: AofWriter, bytes: Uint8Array, isStream: boolean): void {
    const { engine, journal } = this.node;
    const { stream } = journal;
    const start = stream.streamOffset - bytes.length;
    // Fast path for nearly all writes on a primary: the bytes directly continue the stream, so no marker is needed.
    if (
      isStream &&
      !stream.isReplica &&
      this.index.continuesAt(this.name, stream.replicationId, start)
    ) {
      this.index.addCommands(bytes);
      writer.append(bytes);
      const { database } = engine.journal;
      if (database >= 0) this.database = database;
    } else this.appendWithMarkers(writer, bytes, isStream);
  }

  private appendWithMarkers(writer: AofWriter, bytes: Uint8Array, isStream: boolean): void {
    const { engine, journal } = this.node;
    const { keepsStream } = this;
    const lineage = isStream && keepsStream ? journal.stream.lineage : undefined;
    const match = lineage && this.match(bytes, lineage);
    if (lineage !== undefined && match !== undefined) {
      for (const { offset, bytes: part } of match.pieces) {
        this.check(writer, { ...lineage, offset, quietFrom: Math.min(lineage.quietFrom, offset) });
        this.index.addCommands(part);
        writer.append(part);
      }
    } else {
      if (!isStream && keepsStream && !journal.stream.isReplica)
        writer.append(apartLine(journal.stream.replicationId));
      this.markRoughly(writer, bytes.length);
      writer.append(bytes);
    }
    if (!keepsStream) return;
    const journaled = engine.journal.database;
    this.database = match?.database ?? (journaled < 0 ? this.database : journaled);
    if (journaled >= 0 && journaled !== this.database) engine.journal.forgetDatabase();
    // Only a primary resumes mirroring the stream right away. A replica may be in the middle of a command that its
    // offset does not include yet, so it resumes later, in `settle`.
    if (match === undefined && !journal.stream.isReplica) this.write(writer);
  }

  private match(bytes: Uint8Array, { offset }: StreamPoint): Match | undefined {
    if (this.node.journal.stream.isReplica)
      return this.index.tail && this.matcher.match(bytes, this.database);
    return { pieces: [{ offset: offset - bytes.length, bytes }], database: undefined };
  }

  /**
   * Appends a marker if one is due. With `closesSpan`, also appends one if any written commands are not yet covered by
   * a checksum.
   */
  write(writer: AofWriter | undefined, closesSpan = false): void {
    if (writer === undefined) return;
    const { stream } = this.node.journal;
    const lineage = this.keepsStream ? (this.keptLineage ?? stream.lineage) : undefined;
    if (lineage === undefined) {
      this.markRoughly(writer, 0);
      return;
    }
    const { index, matcher } = this;
    const goesOn = index.tailOf(lineage) !== undefined;
    if (!goesOn) matcher.clear();
    // At every check marker, the file must have the same database selected as the replication stream.
    if (stream.isReplica && !goesOn) {
      this.markRoughly(writer, 0);
      this.select(writer, stream.streamDatabase);
    }
    const offset = stream.isReplica ? matcher.reached(lineage.offset) : lineage.offset;
    this.check(writer, { ...lineage, offset }, closesSpan && index.tail?.spanBytes !== 0);
  }

  /**
   * Called periodically between commands. On a replica, processes stream bytes that arrived without causing a write,
   * such as pings, or starts mirroring the stream in the file if it is not doing so yet.
   */
  settle(writer: AofWriter | undefined): void {
    const { journal } = this.node;
    const { stream } = journal;
    if (writer === undefined || !stream.isReplica || !this.keepsStream) return;
    journal.take();
    const isWaiting = this.matcher.reached(stream.streamOffset) < stream.streamOffset;
    if ((this.index.tail !== undefined && !isWaiting) || stream.lineage === undefined) return;
    if (this.index.tail === undefined) this.write(writer);
    else this.append(writer, noBytes, true);
  }

  /** Appends a check marker with the checksum of the writes since the previous marker, if there are any. */
  closeSpan(writer: AofWriter | undefined): void {
    if (this.index.tail?.spanBytes) this.write(writer, true);
    else this.writePlainSum(writer);
  }

  /** In a file without check markers, appends the checksum of the writes so far, unless they have one. */
  writePlainSum(writer: AofWriter | undefined): void {
    if (writer?.sum === undefined || this.keepsStream) return;
    if (writer.endBytes === this.summedBytes) return;
    const line = writer.sum.line();
    this.skip(line.length);
    writer.append(line);
    this.summedBytes = writer.endBytes;
  }

  /**
   * Prevents everything written so far from being read back as replication stream, and starts mirroring the stream
   * afresh.
   */
  endRecord(writer: AofWriter | undefined): void {
    this.index.end();
    this.write(writer);
  }

  skip(bytes: number): void {
    this.markers?.skip(bytes);
  }

  private select(writer: AofWriter, database: number): void {
    writer.append(encodeCommand(["SELECT", String(database)]));
    this.database = database;
    this.node.engine.journal.forgetDatabase();
  }

  private check(writer: AofWriter, point: QuietLineage, isForced = false): void {
    const { index, markers, name } = this;
    const marker = index.markerFor(name, point, isForced);
    if (marker === undefined || markers === undefined) return;
    const line = checkLine(marker);
    index.addMarker(name, writer.endBytes, marker);
    const rough = markers.next(writer.endBytes + line.length, point.replid, point.offset);
    writer.append(concat([line, rough]));
  }

  /**
   * Writes a plain `#REPL` offset marker, without a checksum, if one is due. `nextBytes` is the length of the write
   * that will follow the marker, which a primary's stream offset already includes.
   */
  private markRoughly(writer: AofWriter, nextBytes: number): void {
    const { markers, index } = this;
    if (markers === undefined) return;
    const { replicationId, streamOffset, isReplica } = this.node.journal.stream;
    const kept = nextBytes === 0 ? this.keptPoint : undefined;
    const replid = kept?.replid ?? replicationId;
    const offset = kept?.offset ?? Math.max(0, streamOffset - nextBytes);
    const position = writer.endBytes;
    // If the file has been mirroring the stream, the marker is mandatory, because it tells readers that the mirroring
    // ends here.
    const isDue =
      index.tail !== undefined || !markers.implies(position, replid, offset, !isReplica);
    index.end();
    if (isDue) writer.append(markers.next(position, replid, offset));
  }

  /**
   * Returns `loadedPoint` as long as the stream has not advanced since the load. It describes the data better than the
   * live values do, because a restarted process has a new replication ID and a replica's offset starts at 0.
   */
  private get keptPoint(): FilePoint | undefined {
    const { loadedPoint: point } = this;
    const { streamOffset, isReplica } = this.node.journal.stream;
    if (this.hasNewHistory || point === undefined || point.replid === "") return undefined;
    return streamOffset === point.offset || (isReplica && streamOffset === 0) ? point : undefined;
  }

  private get keptLineage(): QuietLineage | undefined {
    const point = this.keptPoint;
    return point !== undefined && "ancestors" in point ? point : undefined;
  }
}
