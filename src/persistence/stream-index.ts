/**
 * An in-memory index of which part of the replication stream the append-only files contain, and at which file
 * positions. It is built when the files are loaded and updated as they are written.
 */
import { crc32 } from "../base/hashes/crc32.ts";
import { commonOffset, type Lineage } from "../base/redis/lineage.ts";
import { markerDistanceBytes, type ReadableFile } from "./aof-markers.ts";
import { type CheckMarker, itemsOf } from "./check-markers.ts";
import { ReserveFormat } from "./reserve-format.ts";
import type { UnverifiedEnd } from "./unverified-end.ts";

/** The location of a check marker, where reading of a file can start. */
export interface Place {
  readonly name: string;
  readonly position: number;
  /** A replication offset. All writes after this offset are located after the marker. */
  readonly from: number;
}

/**
 * A replication history, plus the offset at which its last write ended (`quietFrom`). The stream after that offset
 * changes no data.
 */
export interface QuietLineage extends Lineage {
  readonly quietFrom: number;
}

/** The state at the end of the replication stream that the files contain. */
interface Tail extends QuietLineage {
  offset: number;
  quietFrom: number;
  /** The CRC-32 and length of the commands written since the last check marker. */
  crc: number;
  spanBytes: number;
}

/**
 * The maximum length of the single SELECT that may precede a file's first marker. That SELECT is not part of the
 * replication stream.
 */
const selectBytesMax = 32;

/**
 * The longest run of filler newlines that a replica may be sent. The files omit the pings between writes, so a replica
 * that is served from them gets newlines instead, and buffers those until the next command. Runs can be long, because
 * in durable mode every fresh read may add a ping. A replica that would need a longer run gets a full synchronization.
 */
const blanksMax = 16 * 1024 * 1024;

export class StreamIndex {
  /** The indexed check markers: the first one in each file, then about one every `markerDistanceBytes`. */
  private places: Place[] = [];
  /**
   * The lowest offset from which a replica can be served without receiving more than `blanksMax` filler newlines in a
   * row.
   */
  private shortGapsFrom = 0;
  /** The end of the stream that the files contain. Undefined while the files do not mirror the replication stream. */
  tail: Tail | undefined;
  /**
   * The last replication ID that `read` found in the files, if their data has diverged from that history (see `#APART`
   * in `check-markers.ts`).
   */
  apartFrom: string | undefined;
  /** True if the divergence recorded in `apartFrom` was caused by a client writing directly to a replica. */
  isApartByClient = false;

  /**
   * Returns `tail` if the indexed part of the files contains the writes of this replication history, and none from a
   * branch that diverged from it.
   */
  tailOf(lineage: Lineage | undefined): QuietLineage | undefined {
    const { tail } = this;
    return tail && lineage && commonOffset(tail, lineage) >= tail.quietFrom ? tail : undefined;
  }

  /**
   * Returns the check markers, one per file, at which to start reading to get all writes after this offset. Returns an
   * empty array if the files do not reach back that far.
   */
  placesFrom(offset: number): Place[] {
    const { places } = this;
    const first = places.findLastIndex(({ from }) => from <= offset);
    if (first < 0) return [];
    return places.slice(first).filter(({ name }, at, rest) => name !== rest[at - 1]?.name);
  }

  /** Returns true if a replica at this offset can be served from the files. The stream ends at `end`. */
  canServe(offset: number, end: number): boolean {
    const lastGap = end - Math.max(offset, this.tail?.quietFrom ?? end);
    return (
      offset >= this.shortGapsFrom && lastGap <= blanksMax && this.placesFrom(offset).length > 0
    );
  }

  firstIn(name: string): Place | undefined {
    return this.places.find((place) => place.name === name);
  }

  /** Removes all files except this one from the index. Called when a rewrite has deleted the earlier files. */
  keepOnly(name: string): void {
    this.places = this.places.filter((place) => place.name === name);
  }

  end(): void {
    this.places = [];
    this.shortGapsFrom = 0;
    this.tail = undefined;
  }

  /** Returns true if commands at this point simply continue the last ones in this file, and so need no marker. */
  continuesAt(name: string, replid: string, offset: number): boolean {
    const { tail, places } = this;
    if (tail?.offset !== offset || tail.replid !== replid || tail.quietFrom > offset) return false;
    return tail.spanBytes < markerDistanceBytes && places[places.length - 1]?.name === name;
  }

  /**
   * Returns the check marker to write to this file before the commands at `point`, or undefined if the previous marker
   * already implies it.
   */
  markerFor(name: string, point: QuietLineage, isForced: boolean): CheckMarker | undefined {
    const { tail } = this;
    const { replid, offset, ancestors } = point;
    if (!isForced && this.continuesAt(name, replid, offset)) return undefined;
    if (tail?.replid === replid && tail.quietFrom <= offset && this.places.at(-1)?.name === name)
      return { offset, spanCrc: tail.crc, history: undefined };
    const goesOn = this.tailOf(point) !== undefined;
    const { quietFrom } = goesOn && tail ? tail : point;
    const history = { replid, ancestors, offset: quietFrom };
    return { offset, spanCrc: goesOn ? tail?.crc : undefined, history };
  }

  /**
   * Adds a check marker to the index. Returns false if the commands since the previous marker do not match its
   * checksum.
   */
  addMarker(name: string, position: number, { offset, spanCrc, history }: CheckMarker): boolean {
    const isIntact = spanCrc === undefined || spanCrc === (this.tail?.crc ?? spanCrc);
    if (spanCrc === undefined || !isIntact) this.end();
    const known = history ? { ...history, quietFrom: history.offset } : this.tail;
    if (known === undefined) return isIntact;
    // The offset can move backwards, if a rollback has discarded trailing pings.
    this.shortGapsFrom = Math.min(this.shortGapsFrom, offset);
    if (offset - known.quietFrom > blanksMax) this.shortGapsFrom = offset - blanksMax;
    this.tail = { ...known, offset, crc: 0, spanBytes: 0 };
    const last = this.places.at(-1);
    if (last?.name !== name || position - last.position >= markerDistanceBytes)
      this.places.push({ name, position, from: known.quietFrom });
    return isIntact;
  }

  addCommands(bytes: Uint8Array): void {
    const { tail } = this;
    if (tail === undefined) return;
    tail.crc = crc32(bytes, tail.crc);
    tail.spanBytes += bytes.length;
    tail.offset += bytes.length;
    tail.quietFrom = tail.offset;
  }

  /**
   * Updates `apartFrom` at a marker that names a replication history. A history that descends from the diverged one
   * inherits the divergence. An unrelated history does not, because it started from the data in these files.
   */
  private followApart({ history }: CheckMarker): void {
    if (history === undefined) return;
    const inherits = [history, ...history.ancestors].some(
      ({ replid }) => replid === this.apartFrom,
    );
    this.apartFrom = inherits ? history.replid : undefined;
  }

  /**
   * Adds the next incremental file to the index, yielding between steps. Returns false if the file fails its checksums.
   */
  *read(name: string, file: ReadableFile, unverified?: UnverifiedEnd): Generator<void, boolean> {
    let isIntact = true;
    let hasMarker = false;
    const selectEnd = (ReserveFormat.of(file)?.header.length ?? 0) + selectBytesMax;
    for (const item of itemsOf(file, 0)) {
      unverified?.add(item, hasMarker ? this.tail?.offset : undefined);
      if (item.kind === "sum" || item.kind === "unverified") continue;
      if (item.kind === "check") {
        hasMarker = true;
        isIntact = this.addMarker(name, item.position, item.marker) && isIntact;
        this.followApart(item.marker);
      } else if (item.kind === "apart") {
        this.apartFrom = item.replid;
        this.isApartByClient = item.isByClient;
      } else if (item.kind !== "commands") {
        isIntact &&= item.kind === "end";
        this.end();
      } else if (hasMarker) this.addCommands(item.bytes);
      else if (item.position + item.bytes.length > selectEnd) this.end();
      yield;
    }
    // A file without a check marker cannot continue the stream, because only a marker guarantees that the right
    // database is selected.
    if (!hasMarker) this.end();
    return isIntact;
  }
}
