/**
 * Decides when the forwarder retries a key that has failed, so that a persistent failure causes little traffic on a
 * metered link.
 */

import { backOff } from "../base/backoff.ts";
import { dayMs } from "../base/text/duration.ts";
import type { Cause } from "../health/cause.ts";
import type { Erasures, Failure, Key } from "./key.ts";

/**
 * The retry pause doubles up to the larger of two limits: `pauseRoundsMax` polling rounds, or `pauseMsPerByte` for each
 * byte that a retry wastes. The latter keeps the waste to 1.4 MB a day.
 */
const pauseRoundsMax = 12;
const pauseMsPerByte = 60;
/**
 * After this many failures, a key no longer retries independently, but takes turns with the other keys that fail for
 * the same cause.
 */
const ownRetries = 2;
/** Each time the centre loses a key again, the pause before resending the whole key grows by this factor. */
const resendFactor = 8;

type Reason = Pick<Failure, "end" | "cause" | "retryGroup" | "isOfWrite">;

export class Retries {
  /** For each cause of failure, the time when the next key with that cause may retry. */
  private readonly turns = new Map<string, number>();
  /**
   * The causes of failure from which some key has recovered since the last round. Other keys with these causes may
   * retry at once.
   */
  private readonly mended = new Set<string>();

  constructor(private readonly roundMs: number) {}

  fail(key: Key, why: Reason, wastedBytes: number): void {
    const count = (key.failure?.count ?? 0) + 1;
    const pauseMsMax = Math.max(pauseRoundsMax * this.roundMs, wastedBytes * pauseMsPerByte);
    const pauseMs = backOff(this.roundMs, pauseMsMax, count - 1);
    this.pause(key, why, count, pauseMs);
  }

  /**
   * Called when the centre has lost both the key and its state hash. The key is resent at once the first time, and
   * after a growing pause on later occasions.
   */
  onErased(key: Key, cause: Cause): void {
    const { count, resendMs } = this.noteErasure(key, cause);
    const why = { end: "centre", cause, retryGroup: undefined } as const;
    if (count > 1) this.pause(key, why, count, resendMs - performance.now());
  }

  /**
   * Records that the centre has lost the key's data, and sets the earliest time at which its large entries may be sent
   * again.
   */
  noteErasure(key: Key, cause: Cause): Erasures {
    const nowMs = performance.now();
    const count = key.erasures && nowMs < key.erasures.untilMs ? key.erasures.count + 1 : 1;
    const pauseMs = Math.min(pauseRoundsMax * this.roundMs * resendFactor ** (count - 2), dayMs);
    const resendMs = count > 1 ? nowMs + pauseMs : nowMs;
    key.erasures = {
      cause,
      entryBytes: (key.largeBytes ?? 0) / 2,
      count,
      resendMs,
      untilMs: resendMs + 2 * dayMs,
    };
    return key.erasures;
  }

  /** A key that recovers without a write cannot show the others that the centre accepts writes again. */
  succeed(key: Key, hasWritten = false): void {
    const { retryGroup, isOfWrite } = key.failure ?? {};
    if (retryGroup !== undefined && (hasWritten || !isOfWrite)) this.mended.add(retryGroup);
    key.failure = undefined;
  }

  /** Unpauses the keys that may retry now, and returns them. */
  release(keys: Iterable<Key>, nowMs: number): Key[] {
    const { turns, mended } = this;
    for (const [retryGroup, atMs] of turns) if (atMs <= nowMs) turns.delete(retryGroup);
    const paused = [...keys].filter(({ failure }) => failure?.isPaused);
    const released = paused
      .sort((one, other) => one.failure!.untilMs - other.failure!.untilMs)
      .filter(({ failure }) => this.takeTurn(failure!, nowMs));
    for (const { failure } of released) failure!.isPaused = false;
    mended.clear();
    return released;
  }

  private takeTurn({ retryGroup, count, untilMs, pauseMs }: Failure, nowMs: number): boolean {
    if (retryGroup !== undefined && this.mended.has(retryGroup)) return true;
    if (nowMs < untilMs) return false;
    if (retryGroup === undefined || count < ownRetries) return true;
    if (this.turns.has(retryGroup)) return false;
    this.turns.set(retryGroup, nowMs + Math.max(pauseMs, pauseRoundsMax * this.roundMs));
    return true;
  }

  private pause(key: Key, why: Reason, count: number, pauseMs: number): void {
    // Subtract half a round. Otherwise the pause would expire just after the round in which the key should be retried.
    const untilMs = performance.now() + pauseMs - this.roundMs / 2;
    key.failure = { ...why, count, pauseMs, untilMs, isPaused: true };
  }
}
