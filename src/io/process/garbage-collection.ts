/** Number of connections after which the host's garbage is collected. */
const connectionsPerCollection = 5000;

/**
 * Collects the host's garbage after many connections. The runtime counts the engine's memory as part of its heap, so
 * the kilobyte that each closed connection leaves seems small. A hundred megabytes of it could accumulate before the
 * runtime collects by itself.
 */
export class GarbageWatch {
  private collectedAt = 0;

  /** `connectionCount` returns the number of all connections so far, of any kind. */
  constructor(private readonly connectionCount: () => number) {}

  /** Collects garbage if there were enough connections. Must be called regularly. */
  check(): void {
    const count = this.connectionCount();
    if (count - this.collectedAt < connectionsPerCollection) return;
    this.collectedAt = count;
    // Takes some milliseconds, so it must be rare. The runtime's incremental collection frees none of this garbage.
    Bun.gc(true);
  }
}
