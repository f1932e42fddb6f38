/** Implements `StreamSpill`, the replication backlog's overflow storage, with temporary files. */
import { loadChunkBytes, streamFileBytes, streamFilesBytesMax } from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import type { StreamSpill } from "../../replication/stream-spill.ts";
import type { SnapshotFile, SnapshotFiles, SnapshotSource } from "../persistence/files.ts";

/** A temporary file that holds the replication stream from position `start` to `end`. */
interface Part {
  readonly start: number;
  end: number;
  readonly file: SnapshotFile;
  /** The reader for the file, which is opened on first use. */
  source: SnapshotSource | undefined;
  /**
   * True if nothing more may be appended, because the file has reached its size limit or a failed write left partial
   * data in it.
   */
  full: boolean;
}

/**
 * Stores in temporary files the part of the replication stream that slow replicas still need and that is too large for
 * memory. A replica that is loading a large data set, or has a slow connection, catches up from these files. Redis
 * instead disconnects such a replica when it exceeds `client-output-buffer-limit`, so it needs another full
 * synchronization and may never complete one.
 */
export class StreamFiles implements StreamSpill {
  private parts: Part[] = [];
  /** After a failed write, the number of bytes still to be refused before writing is tried again. */
  private refuseBytes = 0;

  constructor(
    private readonly files: Pick<SnapshotFiles, "createUnnamed">,
    private readonly log: Pick<Logger, "notice" | "warning">,
    private readonly limits = { fileBytes: streamFileBytes, allBytes: streamFilesBytesMax },
  ) {}

  get start(): number | null {
    return this.parts[0]?.start ?? null;
  }

  append(position: number, bytes: Uint8Array): boolean {
    if (this.refuseBytes > 0) {
      this.refuseBytes -= bytes.length;
      return false;
    }
    const failure = this.write(position, bytes);
    if (failure === undefined) return true;
    this.refuseBytes = this.limits.fileBytes;
    this.log.warning(
      `Cannot write the replication stream for slow replicas to a temporary file: ${failure}. ` +
        "It stays in memory, up to client-output-buffer-limit.",
    );
    return false;
  }

  read(position: number): Uint8Array | null {
    const part = this.parts.find(({ end }) => end > position);
    if (part === undefined) return null;
    try {
      const count = Math.min(loadChunkBytes, part.end - position);
      part.source ??= part.file.reread();
      const bytes = part.source.read(position - part.start, count);
      if (bytes.length > 0) return bytes;
      this.log.warning(
        "A temporary file with the replication stream is too short. Replicas that still need it will get a full sync.",
      );
    } catch (reason) {
      this.log.warning(`Cannot read the replication stream for slow replicas: ${reason}`);
    }
    this.release(Number.POSITIVE_INFINITY);
    return null;
  }

  release(position: number): void {
    while (this.parts[0] !== undefined && this.parts[0].end <= position) {
      close(this.parts.shift());
    }
  }

  /** Appends the bytes to the newest file, or to a new one if that is full. Returns the reason on failure. */
  private write(position: number, bytes: Uint8Array): string | undefined {
    let part = this.parts.at(-1);
    if (part === undefined || part.full) {
      const oldest = this.start ?? position;
      if (position - oldest >= this.limits.allBytes)
        return "the temporary files have reached their total size limit";
      const file = this.files.createUnnamed("stream");
      if (typeof file === "string") return file;
      if (part === undefined) {
        this.log.notice(
          "A replica is far behind: the replication stream that it still needs goes to a temporary file",
        );
      }
      part = { start: position, end: position, file, source: undefined, full: false };
      this.parts.push(part);
    }
    const failure = part.file.write(bytes);
    if (failure === undefined) part.end += bytes.length;
    part.full = failure !== undefined || part.end - part.start >= this.limits.fileBytes;
    if (part.end === part.start) close(this.parts.pop());
    return failure;
  }
}

function close(part: Part | undefined): void {
  if (part?.source === undefined) part?.file.discard();
  else part.source.close();
}
