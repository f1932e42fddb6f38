/**
 * Tells the centre's stream script (`centre.ts`) how to treat the entries of a batch whose IDs it has already passed.
 * That happens after the site's stream was restored or recreated.
 */

import type { KeyState, SiteSteps } from "./source.ts";
import type { StreamSource } from "./stream.ts";
import {
  type Cursors,
  nowhere,
  type Position,
  parsePosition,
  type Watermark,
} from "./watermarks.ts";

/** A stream ID from September 2001. Lower IDs are assumed to come from a counter or an unset clock. */
const firstRealTime = parsePosition("1000000000000-0");

/** Counting pauses while it has read this many entries for each one that the branch has had to send. */
const readsPerEntryMax = 4;

/** What one branch has spent on counting the backlog, and the latest result. */
interface Census {
  readonly branch: string;
  /** The count of the watermark at which the branch began counting. */
  readonly startCount: number;
  reads: number;
  /** `endCount` is the count that a watermark will have after the last of the counted entries. */
  result?: Pick<KeyState, "added" | "length"> & { readonly endCount: number };
}

export class StreamTerms {
  private census: Census | undefined;

  constructor(
    private readonly source: StreamSource,
    private readonly limit: number | undefined,
    private readonly hasOutbox: boolean,
  ) {}

  /** Returns the script's first type-specific argument, for the batch that `branch` sends after `start`. */
  *of(keyState: KeyState, start: Watermark, branch: string, cursors: Cursors): SiteSteps<string> {
    const { limit } = this;
    const hasGoneBack = cursors.values().some(({ through }) => through > start.through);
    const reused = this.reusedAbove(keyState, start, cursors, hasGoneBack);
    const id = reused === undefined ? "0" : this.source.textOf(reused);
    if (limit === undefined) return id;
    if (hasGoneBack && Math.min(keyState.length, keyState.added - start.count) > limit)
      return `${id} ${limit} ${yield* this.backlog(keyState, start, branch, limit)}`;
    return `${id} ${limit}`;
  }

  /**
   * Returns the position above which the centre must not take this stream's entries for duplicates, if there is one.
   * Entries with the same timestamp ID and content are the same entry. But IDs from a counter or a clock at 1970 can
   * repeat for different entries.
   */
  private reusedAbove(
    { checkpoints, page }: KeyState,
    start: Watermark,
    cursors: Cursors,
    hasGoneBack: boolean,
  ): Position | undefined {
    if (cursors.size === 0 || parsePosition(page.words[0] ?? "0-0") >= firstRealTime)
      return undefined;
    // Without a branch in common, the stream was either recreated or restored from before its first batch.
    if (!checkpoints.some(({ branch }) => cursors.has(branch))) return 0n;
    // An outbox would delete the only copy of a skipped entry, so a duplicate is the smaller harm.
    if (!hasGoneBack || !this.hasOutbox) return undefined;
    return start.through === nowhere ? 0n : start.through;
  }

  /**
   * Returns a lower bound for the number of entries after `start`, for rule 1 of `duplicates.ts`. The stream's counters
   * do not show where entries were deleted, so the entries are counted, and every later deletion is assumed to have
   * hit the backlog. The count is repeated only if that matters for this batch, and within `readsPerEntryMax`.
   */
  private *backlog(
    keyState: KeyState,
    start: Watermark,
    branch: string,
    limit: number,
  ): SiteSteps<number> {
    const { added, length } = keyState;
    if (keyState.first > start.through) return length;
    if (this.census?.branch !== branch || start.count < this.census.startCount)
      this.census = { branch, startCount: start.count, reads: 0 };
    const { census } = this;
    const { result } = census;
    const most = added - start.count + (result ? result.endCount - result.added : 0);
    const least = result ? result.endCount - start.count + length - result.length : 0;
    const matters = least < Math.min(most, limit + keyState.page.count);
    if (!matters || census.reads >= readsPerEntryMax * (added - census.startCount))
      return Math.max(0, Math.min(length, least));
    const count = yield* this.source.count(start.through, keyState.last);
    census.reads += count ?? most;
    if (count !== undefined) census.result = { endCount: start.count + count, added, length };
    return count ?? 0;
  }
}
