/** Counts the memory that the host holds for clients, and reports it to the engine. */

/**
 * The engine is told about client memory only when the total has changed by this many bytes, so its figure is off by
 * less than this.
 */
const reportStepBytes = 32 * 1024;

/**
 * Bytes that the host holds for clients outside of the engine's memory: unsent replies, waiting input and scripts.
 * They count for `maxmemory`, except output to replicas, as in Redis (freeMemoryGetNotCountedMemory).
 */
export class ClientMemory {
  bytes = 0;
  /** The part that belongs to no client: the texts of scripts. */
  textBytes = 0;
  private reportedBytes = 0;

  constructor(private readonly report: (bytes: number) => void) {}

  addText(bytes: number): void {
    this.textBytes += bytes;
    this.add(bytes);
  }

  /** Adds `bytes`, which are negative when memory is released. */
  add(bytes: number): void {
    this.bytes += bytes;
    if (Math.abs(this.bytes - this.reportedBytes) < reportStepBytes) return;
    this.reportedBytes = this.bytes;
    this.report(this.bytes);
  }
}
