import { edenGC } from "bun:jsc";

/** Number of connections after which the host's garbage is collected. */
const connectionsPerCollection = 5000;
/** Short-lived garbage after which the young objects are collected. That takes a few milliseconds. */
const youngBytesMax = 8 * 1024 * 1024;

/**
 * Collects the host's garbage after many connections. The runtime counts the engine's memory as part of its heap, so
 * the kilobyte that each closed connection leaves seems small. A hundred megabytes of it could accumulate before the
 * runtime collects by itself.
 */
export class GarbageWatch {
  private collectedAt = 0;
  private youngCollectedAt = 0;

  /**
   * `connectionCount` returns the number of all connections so far, of any kind. `youngBytes` estimates what requests and
   * forwarded commands have left. Memory that is used again so soon is also faster than new pages.
   */
  constructor(
    private readonly connectionCount: () => number,
    private readonly youngBytes: () => number = () => 0,
    private readonly collectYoung: () => void = edenGC,
  ) {}

  /** Collects garbage if there were enough connections. Must be called regularly. */
  check(): void {
    const bytes = this.youngBytes();
    if (bytes - this.youngCollectedAt >= youngBytesMax) {
      this.youngCollectedAt = bytes;
      this.collectYoung();
    }
    const count = this.connectionCount();
    if (count - this.collectedAt < connectionsPerCollection) return;
    this.collectedAt = count;
    // Takes some milliseconds, so it must be rare. The runtime's incremental collection frees none of this garbage.
    Bun.gc(true);
  }
}
