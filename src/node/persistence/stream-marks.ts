import { concat } from "../../base/bytes/bytes.ts";
import type { StreamPoint } from "../../base/redis/lineage.ts";
import { AofMarks } from "../../persistence/aof-marks.ts";
import { apartLine, checkLine, unverifiedLine } from "../../persistence/check-marks.ts";
import type { LogFacts } from "../../persistence/log-facts.ts";
import type { AofManifest } from "../../persistence/manifest.ts";
import { type FilePoint, isRestore, type Worth } from "../../persistence/recovery.ts";
import { type QuietLineage, StreamIndex } from "../../persistence/stream-index.ts";
import { type Match, StreamMatcher } from "../../persistence/stream-matcher.ts";
import type { RangeSum } from "../../replication/stream-log.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { BareNode } from "../bare-node.ts";
import { hasCheckedLog } from "./aof-directory.ts";
import type { AofWriter } from "./aof-writer.ts";

const noBytes = new Uint8Array();

/** Writes the journal with the marks of `aof-marks.ts` and `check-marks.ts`. Only a cluster has a use for them. */
export class StreamMarks {
  /** The point of the replication stream that the loaded files reach. */
  loadedPoint: FilePoint | undefined;
  /** The data is no longer that of this point. */
  hasNewHistory = false;
  /** The stream offset from which on the loaded commands had no checksum (`unverified-end.ts`). */
  unverifiedFrom: number | undefined;
  /** The last commands of the loaded files. */
  lastLoadedRun: RangeSum | undefined;
  /** True if the loaded files already state that offset. */
  private isUnverifiedRecorded = false;
  /** Set by a rewind, which has verified the commands before its cut, although it may have cut off their checksum. */
  isCutVerified = false;
  /** The loaded files contain writes that a client has sent to this node while it was a replica. */
  hasLoadedClientWrites = false;
  readonly index = new StreamIndex();
  /** The current file, and the database that it has selected. */
  name = "";
  database = 0;
  private marks: AofMarks | undefined;
  private readonly matcher = new StreamMatcher();

  constructor(private readonly node: BareNode) {}

  /** True if the files are to be a record of the stream. */
  get keepsStream(): boolean {
    return hasCheckedLog(this.node.configuration);
  }

  onLoaded({ point, kind }: Worth, database: number, facts: LogFacts): void {
    const { unverified } = facts;
    // Restored files must not get a new line yet: after a crash, the next start recognizes them by their digest.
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

  /** Called when the writer begins with a file. Each is loaded from database 0 on. */
  onFile(writer: AofWriter | undefined, name: string, isEmpty: boolean): void {
    this.name = name;
    if (writer === undefined || !this.keepsStream) return;
    if (isEmpty && this.database !== 0) this.select(writer, this.database);
    // Each new file repeats these lines, because a rewrite deletes the earlier files.
    if (this.unverifiedFrom !== undefined && (isEmpty || !this.isUnverifiedRecorded))
      writer.append(unverifiedLine(this.unverifiedFrom));
    if (isEmpty && this.node.journal.stream.hasClientWrites) this.markClientWrites(writer);
  }

  markClientWrites(writer: AofWriter | undefined): void {
    const line = apartLine(this.node.journal.stream.replicationId, true);
    const { loadedPoint: point } = this;
    // No check mark may claim the lineage of the loaded files any more.
    this.loadedPoint = point && { replid: point.replid, offset: point.offset };
    this.skip(line.length);
    writer?.append(line);
  }

  /** Called when the data is no longer that of the loaded files. */
  onReplaced(): void {
    this.hasNewHistory = true;
    this.unverifiedFrom = undefined;
  }

  /** See `StreamLog`. */
  acceptUnverified(writer: AofWriter | undefined): void {
    if (this.unverifiedFrom === undefined) return;
    this.unverifiedFrom = undefined;
    const line = unverifiedLine(undefined);
    this.closeSpan(writer);
    this.skip(line.length);
    writer?.append(line);
  }

  /** Called for each new file, and each new base. `bytes` is the size of the files before the current one. */
  reset({ base, increments }: AofManifest, baseSequence: number, bytes: number): void {
    if (!this.node.configuration.get("cluster-enabled")) return;
    // An RDB file shows by itself whether it is whole.
    const hasCommands = increments.length > 1 || base?.name.endsWith(".rdb") === false;
    this.marks = new AofMarks(hasCommands ? { baseSequence, bytes } : undefined);
  }

  /** Called when this replica has executed these bytes of its primary. */
  onExecuted(bytes: Uint8Array): void {
    if (this.index.tail !== undefined)
      this.matcher.add(bytes, this.node.journal.stream.streamOffset);
  }

  /** `isStream` is false if a primary's stream has got other bytes than these. */
  append(writer: AofWriter, bytes: Uint8Array, isStream: boolean): void {
    const { engine, journal } = this.node;
    const { stream } = journal;
    const start = stream.streamOffset - bytes.length;
    // Nearly every write of a primary takes this way.
    if (
      isStream &&
      !stream.isReplica &&
      this.index.continuesAt(this.name, stream.replicationId, start)
    ) {
      this.index.addCommands(bytes);
      writer.append(bytes);
      const { database } = engine.journal;
      if (database >= 0) this.database = database;
    } else this.appendWithMarks(writer, bytes, isStream);
  }

  private appendWithMarks(writer: AofWriter, bytes: Uint8Array, isStream: boolean): void {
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
    // A replica may be in the middle of a command, which its offset does not count yet. `settle` begins its next record.
    if (match === undefined && !journal.stream.isReplica) this.write(writer);
  }

  private match(bytes: Uint8Array, { offset }: StreamPoint): Match | undefined {
    if (this.node.journal.stream.isReplica)
      return this.index.tail && this.matcher.match(bytes, this.database);
    return { pieces: [{ offset: offset - bytes.length, bytes }], database: undefined };
  }

  /** Appends a mark if one is due. With `closesSpan`, it has the checksum of all that was written. */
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
    // At each check mark, the file has selected the database of the stream.
    if (stream.isReplica && !goesOn) {
      this.markRoughly(writer, 0);
      this.select(writer, stream.streamDatabase);
    }
    const offset = stream.isReplica ? matcher.reached(lineage.offset) : lineage.offset;
    this.check(writer, { ...lineage, offset }, closesSpan && index.tail?.spanBytes !== 0);
  }

  /** Called regularly, between two commands. A replica passes on what has come without a write, or begins a record. */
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

  /** Gives the last writes their checksum. */
  closeSpan(writer: AofWriter | undefined): void {
    if (this.index.tail?.spanBytes) this.write(writer, true);
  }

  /** The files must not be read back any more, from before this point. */
  endRecord(writer: AofWriter | undefined): void {
    this.index.end();
    this.write(writer);
  }

  skip(bytes: number): void {
    this.marks?.skip(bytes);
  }

  private select(writer: AofWriter, database: number): void {
    writer.append(encodeCommand(["SELECT", String(database)]));
    this.database = database;
    this.node.engine.journal.forgetDatabase();
  }

  private check(writer: AofWriter, point: QuietLineage, isForced = false): void {
    const { index, marks, name } = this;
    const mark = index.markFor(name, point, isForced);
    if (mark === undefined || marks === undefined) return;
    const line = checkLine(mark);
    index.addMark(name, writer.endBytes, mark);
    const rough = marks.next(writer.endBytes + line.length, point.replid, point.offset);
    writer.append(concat([line, rough]));
  }

  /** A primary's stream already has the `nextBytes` that will follow the mark. */
  private markRoughly(writer: AofWriter, nextBytes: number): void {
    const { marks, index } = this;
    if (marks === undefined) return;
    const { replicationId, streamOffset, isReplica } = this.node.journal.stream;
    const kept = nextBytes === 0 ? this.keptPoint : undefined;
    const replid = kept?.replid ?? replicationId;
    const offset = kept?.offset ?? Math.max(0, streamOffset - nextBytes);
    const position = writer.endBytes;
    // It ends a record, so it must be written then.
    const isDue = index.tail !== undefined || !marks.implies(position, replid, offset, !isReplica);
    index.end();
    if (isDue) writer.append(marks.next(position, replid, offset));
  }

  /** A new process has a new ID, and a replica counts from 0. Until the stream moves, the data is still where the files were. */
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
