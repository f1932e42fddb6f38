/** Which part of the replication stream the append-only files have, and where. Their reader and their writer both keep it. */
import { crc32 } from "../base/hashes/crc32.ts";
import { commonOffset, type Lineage } from "../base/redis/lineage.ts";
import { markDistanceBytes, type ReadableFile } from "./aof-marks.ts";
import { type CheckMark, itemsOf } from "./check-marks.ts";
import type { UnverifiedEnd } from "./unverified-end.ts";

/** A check mark, from which a file can be read. */
export interface Place {
  readonly name: string;
  readonly position: number;
  /** No write after this offset stands before the mark. */
  readonly from: number;
}

/** A history, and the offset from which on its stream has changed no data. */
export interface QuietLineage extends Lineage {
  readonly quietFrom: number;
}

/** The end of the record. */
interface Tail extends QuietLineage {
  offset: number;
  quietFrom: number;
  /** Of the span that no mark has closed yet. */
  crc: number;
  spanBytes: number;
}

/** One SELECT may stand before the first mark of a file. It is not part of the stream. */
const selectBytesMax = 32;

/**
 * The files lack the pings between two writes, so a replica gets blanks for them, and holds these until the next command.
 * Each fresh read of the durable mode may add a ping. A replica that would get more blanks in a row gets all data instead.
 */
const blanksMax = 16 * 1024 * 1024;

export class StreamIndex {
  /** The first mark of each file, and one for each `markDistanceBytes`. */
  private places: Place[] = [];
  /** Before this offset, more than `blanksMax` in a row would follow. */
  private shortGapsFrom = 0;
  /** Undefined while the files are no record of the stream. */
  tail: Tail | undefined;
  /** The last history in the files that `read` has seen, if a load of them does not give its data. */
  apartFrom: string | undefined;
  /** True if the cause of `apartFrom` is the write of a client to a replica. */
  isApartByClient = false;

  /** Returns the tail if the record has every write of this history, from its first place on. */
  tailOf(lineage: Lineage | undefined): QuietLineage | undefined {
    const { tail } = this;
    return tail && lineage && commonOffset(tail, lineage) >= tail.quietFrom ? tail : undefined;
  }

  /** Returns the places from which all writes after this offset can be read: one in each file. None: the files lack some. */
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

  /** The earlier files are deleted. */
  keepOnly(name: string): void {
    this.places = this.places.filter((place) => place.name === name);
  }

  end(): void {
    this.places = [];
    this.shortGapsFrom = 0;
    this.tail = undefined;
  }

  /** Returns true if commands at this point simply continue the last ones in this file, and so need no mark. */
  continuesAt(name: string, replid: string, offset: number): boolean {
    const { tail, places } = this;
    if (tail?.offset !== offset || tail.replid !== replid || tail.quietFrom > offset) return false;
    return tail.spanBytes < markDistanceBytes && places[places.length - 1]?.name === name;
  }

  /** Returns the mark that must precede commands at this point, in this file; undefined if the last one implies it. */
  markFor(name: string, point: QuietLineage, isForced: boolean): CheckMark | undefined {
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

  /** Returns false if the span before the mark does not match it. */
  addMark(name: string, position: number, { offset, spanCrc, history }: CheckMark): boolean {
    const isIntact = spanCrc === undefined || spanCrc === (this.tail?.crc ?? spanCrc);
    if (spanCrc === undefined || !isIntact) this.end();
    const known = history ? { ...history, quietFrom: history.offset } : this.tail;
    if (known === undefined) return isIntact;
    // Pings may have been taken back.
    this.shortGapsFrom = Math.min(this.shortGapsFrom, offset);
    if (offset - known.quietFrom > blanksMax) this.shortGapsFrom = offset - blanksMax;
    this.tail = { ...known, offset, crc: 0, spanBytes: 0 };
    const last = this.places.at(-1);
    if (last?.name !== name || position - last.position >= markDistanceBytes)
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

  /** A history that continues another inherits its difference. An unrelated one has begun with the data of these files. */
  private followApart({ history }: CheckMark): void {
    if (history === undefined) return;
    const inherits = [history, ...history.ancestors].some(
      ({ replid }) => replid === this.apartFrom,
    );
    this.apartFrom = inherits ? history.replid : undefined;
  }

  /** Reads the next incremental file in steps. Returns false if it does not match its checksums. */
  *read(name: string, file: ReadableFile, unverified?: UnverifiedEnd): Generator<void, boolean> {
    let isIntact = true;
    let hasMark = false;
    for (const item of itemsOf(file, 0)) {
      unverified?.add(item, hasMark ? this.tail?.offset : undefined);
      if (item.kind === "sum" || item.kind === "unverified") continue;
      if (item.kind === "check") {
        hasMark = true;
        isIntact = this.addMark(name, item.position, item.mark) && isIntact;
        this.followApart(item.mark);
      } else if (item.kind === "apart") {
        this.apartFrom = item.replid;
        this.isApartByClient = item.isByClient;
      } else if (item.kind !== "commands") {
        isIntact &&= item.kind === "end";
        this.end();
      } else if (hasMark) this.addCommands(item.bytes);
      else if (item.position + item.bytes.length > selectBytesMax) this.end();
      yield;
    }
    // Only a mark tells that the file has selected the stream's database.
    if (!hasMark) this.end();
    return isIntact;
  }
}
