/** Triggers JavaScript garbage collection in situations where the runtime would collect too late. */
import { edenGC } from "bun:jsc";
import { attempt } from "../../base/attempt.ts";

/** Number of connections after which the host's garbage is collected. */
const connectionsPerCollection = 5000;
/** Bytes of garbage after which the young objects are collected, and bytes of large buffers after which all are. */
const youngBytesMax = 8 * 1024 * 1024;
const bufferBytesMax = 64 * 1024 * 1024;
/** Most large buffers die young, so a full node lets this multiple of its spare bytes pass between full collections. */
const buffersPerSpare = 4;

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
 * Collects the garbage left by REST requests, forwarded commands and file reads, which the runtime would collect too
 * late (see `GarbageWatch`). It does not wait for the cron, because a hundred megabytes can accumulate between two cron
 * runs. Reusing memory this soon is also faster than taking new pages.
 */
export class TrafficGarbage {
  /** Set on a node that has little memory left: how much garbage it can afford. */
  spareBytes = Infinity;
  private youngBytes = 0;
  private bufferBytes = 0;

  constructor(
    private readonly soon: (action: () => void) => void,
    private readonly collectYoung: () => void = edenGC,
  ) {}

  /** `bufferBytes` is the part in large buffers, which may live long enough to become old. */
  add(bytes: number, bufferBytes = 0): void {
    const wasDue = this.isDue;
    this.youngBytes += bytes;
    this.bufferBytes += bufferBytes;
    if (!wasDue && this.isDue) this.soon(() => this.collectIfDue());
  }

  private get isDue(): boolean {
    return this.youngBytes >= Math.min(youngBytesMax, this.spareBytes);
  }

  collectIfDue(): void {
    if (!this.isDue) return;
    this.youngBytes = 0;
    if (this.bufferBytes < Math.min(bufferBytesMax, buffersPerSpare * this.spareBytes))
      this.collectYoung();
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

/** How often the memory is measured: while little happens, and under a heavy load or after `fastGrowthBytes`. */
const calmMeasureMs = 4000;
const busyMeasureMs = 1000;
const fastGrowthBytes = 1024 * 1024;
/** Growth of the heap or of the resident memory after which the young objects are collected. */
const youngGrowthBytes = 256 * 1024;
/** Growth of the resident memory, despite those collections, after which all objects are collected. */
const allGrowthBytes = 1024 * 1024;
/** Growth that counts as a burst. Its objects may still be in use at the next collection, so further ones follow. */
const burstBytes = 8 * 1024 * 1024;
/** Under a heavy load, only this much growth is worth the pause of a full collection. */
const heavyGrowthBytes = 32 * 1024 * 1024;
/** When the garbage of the start is collected, and the shortest and longest time between two full collections. */
const firstAllMs = 10_000;
const allGapMsMin = 30_000;
const allGapMsMax = 300_000;

type MemoryUse = Pick<NodeJS.MemoryUsage, "heapTotal" | "rss">;

/**
 * Collects garbage when the process has grown, in place of the runtime's timer (see `quiet-runtime.ts`). The runtime
 * has no counter of allocated bytes, so two sizes stand in for it. The heap shows new objects even if they fill pages
 * that were resident already. The resident memory also shows the contents of strings and buffers, which lie outside the
 * heap. Growth counts from the lowest size since the last collection, because the runtime frees memory some time after
 * collecting.
 *
 * Objects can also become garbage while nothing grows. So a full collection follows a burst at growing intervals, and
 * then every `allGapMsMax`.
 */
export class GrowthGarbage {
  private measureAtMs = 0;
  private lowestHeapBytes = 0;
  private lowestResidentBytes = 0;
  private lowestResidentSinceAllBytes = 0;
  private allAtMs = firstAllMs - allGapMsMin;
  private allGapMs = allGapMsMin;

  /** Collecting young objects takes about 3 ms, and all objects about 20 ms. */
  constructor(
    private readonly measure: () => MemoryUse = process.memoryUsage,
    private readonly collectYoung: () => void = edenGC,
  ) {}

  /**
   * Call this about once a second or more often, with the age of the process. `isLight` describes its load. Growth by
   * `spareBytes` is collected at once, whatever the load.
   */
  check(nowMs: number, isLight = true, spareBytes = Infinity): void {
    if (nowMs < this.measureAtMs) return;
    // Measuring fails without /proc or without a free descriptor. The young objects are then collected every time.
    const use = attempt(this.measure);
    const growthSinceYoung = use === undefined ? Infinity : this.recordUse(use);
    const growthBytes = use === undefined ? 0 : use.rss - this.lowestResidentSinceAllBytes;
    const gapMs = growthBytes >= allGrowthBytes ? allGapMsMin : this.allGapMs;
    this.measureAtMs =
      nowMs + (isLight && growthSinceYoung < fastGrowthBytes ? calmMeasureMs : busyMeasureMs);
    const mayPause = isLight || growthBytes >= heavyGrowthBytes;
    if (growthBytes >= spareBytes || (mayPause && nowMs >= this.allAtMs + gapMs))
      this.collectAll(nowMs, growthBytes >= burstBytes);
    else if (growthSinceYoung >= youngGrowthBytes) {
      this.collectYoung();
      this.countFrom(use);
    }
  }

  /** Returns the growth since the last collection of either kind. */
  private recordUse({ heapTotal, rss }: MemoryUse): number {
    this.lowestHeapBytes = Math.min(this.lowestHeapBytes, heapTotal);
    this.lowestResidentBytes = Math.min(this.lowestResidentBytes, rss);
    this.lowestResidentSinceAllBytes = Math.min(this.lowestResidentSinceAllBytes, rss);
    return Math.max(heapTotal - this.lowestHeapBytes, rss - this.lowestResidentBytes);
  }

  private collectAll(nowMs: number, followsBurst: boolean): void {
    Bun.gc(true);
    this.allAtMs = nowMs;
    this.allGapMs = followsBurst ? allGapMsMin : Math.min(4 * this.allGapMs, allGapMsMax);
    this.countFrom(attempt(this.measure));
    this.lowestResidentSinceAllBytes = this.lowestResidentBytes;
  }

  private countFrom(use: MemoryUse | undefined): void {
    this.lowestHeapBytes = use?.heapTotal ?? 0;
    this.lowestResidentBytes = use?.rss ?? 0;
  }
}
