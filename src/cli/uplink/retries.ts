/** Decides when a key that has failed tries again, so that a lasting failure costs a metered line little. */
import { backOff } from "../../base/backoff.ts";
import { dayMs } from "../../base/text/duration.ts";
import type { Erasures, Failure, Key } from "./key.ts";

/** A pause doubles up to this many rounds, or to this long for each byte that a retry wastes, which is 1.4 MB a day. */
const pauseRoundsMax = 12;
const pauseMsPerByte = 60;
/** After this many failures, a key shares its retries with the others that have the same cause. */
const ownRetries = 2;
/** The pause before a whole key is sent once more grows by this factor. */
const resendFactor = 8;

export class Retries {
  /** By cause: when the next key may try. */
  private readonly turns = new Map<string, number>();
  /** The causes of keys that have succeeded since the last round. */
  private readonly mended = new Set<string>();

  constructor(private readonly roundMs: number) {}

  fail(key: Key, why: Pick<Failure, "end" | "reason" | "cause">, wastedBytes: number): void {
    const count = (key.failure?.count ?? 0) + 1;
    const pauseMsMax = Math.max(pauseRoundsMax * this.roundMs, wastedBytes * pauseMsPerByte);
    const pauseMs = backOff(this.roundMs, pauseMsMax, count - 1);
    this.pause(key, why, count, pauseMs);
  }

  /** The centre has lost the key with its hash. The first time, it gets the key again at once. */
  onErased(key: Key, reason: string): void {
    const { count, resendMs } = this.noteErasure(key, reason);
    const why = { end: "centre", reason, cause: undefined } as const;
    if (count > 1) this.pause(key, why, count, resendMs - performance.now());
  }

  /** Sets the time before which the key's large entries are not sent. */
  noteErasure(key: Key, reason: string): Erasures {
    const nowMs = performance.now();
    const count = key.erasures && nowMs < key.erasures.untilMs ? key.erasures.count + 1 : 1;
    const pauseMs = Math.min(pauseRoundsMax * this.roundMs * resendFactor ** (count - 2), dayMs);
    const resendMs = count > 1 ? nowMs + pauseMs : nowMs;
    key.erasures = {
      reason,
      entryBytes: (key.largeBytes ?? 0) / 2,
      count,
      resendMs,
      untilMs: resendMs + 2 * dayMs,
    };
    return key.erasures;
  }

  succeed(key: Key): void {
    if (key.failure?.cause !== undefined) this.mended.add(key.failure.cause);
    key.failure = undefined;
  }

  /** Ends the pauses that are over, and returns their keys. */
  release(keys: Iterable<Key>, nowMs: number): Key[] {
    const { turns, mended } = this;
    for (const [cause, atMs] of turns) if (atMs <= nowMs) turns.delete(cause);
    const paused = [...keys].filter(({ failure }) => failure?.isPaused);
    const released = paused
      .sort((one, other) => one.failure!.untilMs - other.failure!.untilMs)
      .filter(({ failure }) => this.takeTurn(failure!, nowMs));
    for (const { failure } of released) failure!.isPaused = false;
    mended.clear();
    return released;
  }

  private takeTurn({ cause, count, untilMs, pauseMs }: Failure, nowMs: number): boolean {
    if (cause !== undefined && this.mended.has(cause)) return true;
    if (nowMs < untilMs) return false;
    if (cause === undefined || count < ownRetries) return true;
    if (this.turns.has(cause)) return false;
    this.turns.set(cause, nowMs + Math.max(pauseMs, pauseRoundsMax * this.roundMs));
    return true;
  }

  private pause(
    key: Key,
    why: Pick<Failure, "end" | "reason" | "cause">,
    count: number,
    pauseMs: number,
  ): void {
    // Half a round less, or the pause would end just after the round that should find it ended.
    const untilMs = performance.now() + pauseMs - this.roundMs / 2;
    key.failure = { ...why, count, pauseMs, untilMs, isPaused: true };
  }
}
