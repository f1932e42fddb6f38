import { BulkReceiver } from "./bulk-receiver.ts";
import type { ReplicationContext } from "./context.ts";
import type { ReplicationHistory } from "./events.ts";
import { HELD_STREAM_BYTES_MAX } from "./limits.ts";

/**
 * Receives a data set from the primary. The RDB file is passed to the shell as it arrives. The commands that follow are
 * held until the shell has loaded it.
 */
export class DatasetTransfer {
  readonly bulk = new BulkReceiver();
  /** True once the `rdbBegin` effect has been emitted. */
  rdbStarted = false;
  /** True once the RDB file has been received completely and is being loaded. */
  loading = false;
  /** The link broke after the RDB file was complete. */
  linkLost = false;
  /** Stream bytes that arrived after the RDB file, buffered until that file has been loaded. */
  readonly held: Uint8Array[] = [];
  private heldBytes = 0;
  private readingPaused = false;

  /** `history` is the replication ID and offset from +FULLRESYNC, or null if the primary supports only SYNC. */
  constructor(
    private readonly context: ReplicationContext,
    private readonly linkId: number,
    readonly history: ReplicationHistory | null,
  ) {}

  /** Takes bytes from the primary. Returns false when the transfer has failed; the log then has the reason. */
  push(bytes: Uint8Array): boolean {
    if (this.loading) {
      this.hold(bytes);
      return true;
    }
    const { context, linkId } = this;
    const outcome = this.bulk.push(bytes, {
      keepAlive: () => undefined,
      begin: (length) => {
        this.rdbStarted = true;
        context.emit({ kind: "rdbBegin", linkId, length });
      },
      chunk: (part) => context.emit({ kind: "rdbChunk", linkId, bytes: part }),
    });
    switch (outcome.kind) {
      case "more":
        return true;
      case "failed":
        context.log("warning", outcome.text);
        return false;
      case "complete":
        this.loading = true;
        context.emit({ kind: "rdbEnd", linkId });
        if (outcome.rest.length > 0) this.hold(outcome.rest);
        return true;
    }
  }

  /**
   * Holds a copy of the bytes. When too many are held, reading stops and the primary keeps the rest, so that a long
   * load of a busy data set does not use up the memory.
   */
  private hold(bytes: Uint8Array): void {
    this.heldBytes += bytes.length;
    this.held.push(bytes.slice());
    if (this.readingPaused || this.heldBytes <= HELD_STREAM_BYTES_MAX) return;
    this.readingPaused = true;
    this.context.emit({ kind: "readPrimary", linkId: this.linkId, on: false });
  }

  /** Resumes reading after the RDB file was loaded. The held commands come first. */
  resumeReading(): void {
    if (this.readingPaused)
      this.context.emit({ kind: "readPrimary", linkId: this.linkId, on: true });
  }

  /** Ends a transfer that has failed. */
  abort(): void {
    if (this.rdbStarted) this.context.emit({ kind: "rdbAbort", linkId: this.linkId });
  }
}
