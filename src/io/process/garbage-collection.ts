import { edenGC } from "bun:jsc";

/** Number of connections after which the host's garbage is collected. */
const connectionsPerCollection = 5000;
/** Bytes of garbage after which the young objects are collected, and bytes of large buffers after which all are. */
const youngBytesMax = 8 * 1024 * 1024;
const bufferBytesMax = 64 * 1024 * 1024;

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

/**
 * Collects what REST requests and forwarded commands leave, for the same reason. It does not wait for the cron, because a
 * hundred megabytes can pass between two calls. Memory that is used again so soon is also faster than new pages.
 */
export class TrafficGarbage {
  private youngBytes = 0;
  private bufferBytes = 0;

  constructor(
    private readonly soon: (action: () => void) => void,
    private readonly collectYoung: () => void = edenGC,
  ) {}

  /** `bufferBytes` is the part in large buffers, which may live long enough to become old. */
  add(bytes: number, bufferBytes = 0): void {
    const wasDue = this.youngBytes >= youngBytesMax;
    this.youngBytes += bytes;
    this.bufferBytes += bufferBytes;
    if (!wasDue && this.youngBytes >= youngBytesMax) this.soon(() => this.collectIfDue());
  }

  collectIfDue(): void {
    if (this.youngBytes < youngBytesMax) return;
    this.youngBytes = 0;
    if (this.bufferBytes < bufferBytesMax) this.collectYoung();
    else this.collectAll();
  }

  collectAbove(bufferBytes: number): void {
    if (this.bufferBytes > bufferBytes) this.collectAll();
  }

  collectAll(): void {
    this.youngBytes = this.bufferBytes = 0;
    Bun.gc(true);
  }
}

/**
 * Collects what a process with little work leaves. The runtime would do that only twice a minute, and the pages that the
 * garbage has filled by then stay with the process.
 */
export class IdleGarbage {
  private youngAtMs = 0;
  private allAtMs = 0;
  private workBefore = 0;

  /** Collecting young objects takes about 3 ms, and all about 20 ms. */
  constructor(
    private readonly options: {
      readonly youngEveryMs: number;
      readonly allEveryMs: number;
      readonly workMin?: number;
    },
    private readonly collectYoung: () => void = edenGC,
  ) {}

  /** `workCount` grows with the garbage. Nothing is collected until it has changed by `workMin`. */
  check(workCount: number, nowMs: number): void {
    const { youngEveryMs, allEveryMs, workMin = 1 } = this.options;
    if (Math.abs(workCount - this.workBefore) < workMin || nowMs < this.youngAtMs + youngEveryMs)
      return;
    this.workBefore = workCount;
    this.youngAtMs = nowMs;
    if (nowMs < this.allAtMs + allEveryMs) this.collectYoung();
    else {
      this.allAtMs = nowMs;
      Bun.gc(true);
    }
  }
}
