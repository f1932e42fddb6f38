/** Implements `StreamLog`, which lets the replication core serve replicas from the append-only files. */
import { attempt } from "../../base/attempt.ts";
import type { Logger } from "../../base/log.ts";
import type { QuietLineage } from "../../persistence/stream-index.ts";
import { StreamReader } from "../../persistence/stream-reader.ts";
import type {
  RangeSum,
  StreamLog,
  StreamLogReader,
  StreamReach,
} from "../../replication/stream-log.ts";
import type { Journal } from "../journal/journal.ts";
import type { AofWriter } from "./aof-writer.ts";
import type { SnapshotSource } from "./files.ts";
import type { StreamMarkers } from "./stream-markers.ts";

export interface FileStreamModules {
  readonly log: Logger;
  readonly journal: Journal;
  readonly markers: StreamMarkers;
  /** Returns the append-only file's writer, or undefined if the files do not hold the current data. */
  readonly currentWriter: () => AofWriter | undefined;
  /** Called when the files differ from what was written. */
  readonly onChanged: () => void;
  readonly acceptUnverified: () => void;
  readonly open: (name: string) => SnapshotSource | undefined;
}

/** Reads the replication stream back from the append-only files. */
export class FileStream implements StreamLog {
  constructor(private readonly modules: FileStreamModules) {}

  get isKept(): boolean {
    return this.modules.markers.keepsStream;
  }

  get unverifiedFrom(): number | undefined {
    return this.modules.markers.unverifiedFrom;
  }

  get unverifiedSum(): RangeSum | undefined {
    const { lastLoadedRun: run, unverifiedFrom } = this.modules.markers;
    return run?.offset === unverifiedFrom ? run : undefined;
  }

  acceptUnverified(): void {
    this.modules.acceptUnverified();
  }

  private get tail(): QuietLineage | undefined {
    const { markers, journal, currentWriter } = this.modules;
    return currentWriter() && markers.index.tailOf(journal.stream.lineage);
  }

  reach(): StreamReach | undefined {
    const { index, name } = this.modules.markers;
    const { tail } = this;
    return (
      tail && { quietFrom: tail.quietFrom, cutFrom: index.firstIn(name)?.from ?? tail.quietFrom }
    );
  }

  has(offset: number): boolean {
    const { markers, journal } = this.modules;
    return this.tail !== undefined && markers.index.canServe(offset, journal.stream.streamOffset);
  }

  open(offset: number, until: number): StreamLogReader {
    const { log, markers, currentWriter } = this.modules;
    const { reader, close } = this.openAt(offset);
    return {
      until,
      close,
      read: (position) => {
        const bytes = attempt(() => reader?.read(position, until)) ?? "changed";
        if (bytes !== "changed") return bytes;
        log.warning(
          "An append only file is unreadable or corrupt; check the disk. " +
            "The replica that was catching up from it will get a full sync.",
        );
        markers.endRecord(currentWriter());
        // Report corruption only if the file could be opened. A file that fails to open may still be intact.
        if (reader !== undefined) this.modules.onChanged();
        return "lost";
      },
    };
  }

  /**
   * Returns the length to which the current file must be truncated to remove all writes after this replication offset,
   * or undefined if that is unknown.
   */
  lengthAt(offset: number): number | undefined {
    if (offset < (this.reach()?.cutFrom ?? Number.POSITIVE_INFINITY)) return undefined;
    const { reader, close } = this.openAt(offset, true);
    const length = attempt(() => reader?.positionOf(offset));
    close();
    return length;
  }

  /**
   * Opens all files that hold the stream from this offset onward. Once open, they stay readable even if a rewrite
   * deletes them.
   */
  private openAt(offset: number, syncs = false): { reader?: StreamReader; close: () => void } {
    const { markers, currentWriter, open } = this.modules;
    markers.write(currentWriter(), true);
    if (syncs) currentWriter()?.syncNow();
    const { tail } = this;
    const places = markers.index.placesFrom(offset);
    const entries = places.flatMap(({ name, position }) => {
      const file = open(name);
      return file === undefined ? [] : { file, position };
    });
    const close = (): void => {
      for (const { file } of entries) file.close();
    };
    const [first] = places;
    if (tail === undefined || first === undefined || entries.length < places.length)
      return { close };
    return { reader: new StreamReader(entries, first.from, tail.quietFrom), close };
  }
}
