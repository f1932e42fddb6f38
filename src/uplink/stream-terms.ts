/**
 * Tells the centre's stream script (`centre.ts`) how to treat the entries of a batch whose IDs it has already passed.
 * That happens after the site's stream was restored or recreated.
 */
import { type Cursors, type Mark, nowhere, type Position, parsePosition } from "./marks.ts";
import type { Look, SiteSteps } from "./source.ts";
import type { StreamSource } from "./stream.ts";

/** A stream ID from September 2001. Lower IDs are assumed to come from a counter or an unset clock. */
const firstRealTime = parsePosition("1000000000000-0");

/** The result of counting the backlog, with the stream's counters at that time. It is valid for one branch. */
interface Census extends Pick<Look, "added" | "length"> {
  readonly branch: string;
  /** False once an entry that was counted but not sent may have been deleted. */
  isIntact: boolean;
  /** The count that a mark will have after the last of the counted entries. */
  readonly endCount: number;
}

export class StreamTerms {
  private census: Census | undefined;

  constructor(
    private readonly source: StreamSource,
    private readonly limit: number | undefined,
    private readonly hasOutbox: boolean,
  ) {}

  /** Returns the script's first type-specific argument, for the batch that `branch` sends after `start`. */
  *of(look: Look, start: Mark, branch: string, cursors: Cursors): SiteSteps<string> {
    const { limit } = this;
    const hasGoneBack = cursors.values().some(({ through }) => through > start.through);
    const reused = this.reusedAbove(look, start, cursors, hasGoneBack);
    const id = reused === undefined ? "0" : this.source.textOf(reused);
    if (limit === undefined) return id;
    if (hasGoneBack && Math.min(look.length, look.added - start.count) > limit)
      return `${id} ${limit} ${yield* this.backlog(look, start, branch, limit)}`;
    this.census = undefined;
    return `${id} ${limit}`;
  }

  /**
   * Returns the position above which the centre must not take this stream's entries for duplicates, if there is one.
   * Entries with the same timestamp ID and content are the same entry. But IDs from a counter or a clock at 1970 can
   * repeat for different entries.
   */
  private reusedAbove(
    { stamps, page }: Look,
    start: Mark,
    cursors: Cursors,
    hasGoneBack: boolean,
  ): Position | undefined {
    if (cursors.size === 0 || parsePosition(page.words[0] ?? "0-0") >= firstRealTime)
      return undefined;
    // Without a branch in common, the stream was either recreated or restored from before its first batch.
    if (!stamps.some(({ branch }) => cursors.has(branch))) return 0n;
    // An outbox would delete the only copy of a skipped entry, so a duplicate is the smaller harm.
    if (!hasGoneBack || !this.hasOutbox) return undefined;
    return start.through === nowhere ? 0n : start.through;
  }

  /**
   * Returns a lower bound for the number of entries after `start`, for rule 1 of `duplicates.ts`. The stream's counters
   * do not show where entries were deleted, so the entries are counted. That is repeated only if later deletions may
   * have lowered the bound enough to matter for this batch.
   */
  private *backlog(look: Look, start: Mark, branch: string, limit: number): SiteSteps<number> {
    const { added, length, highestDeleted = 0n } = look;
    const { census } = this;
    if (census?.branch === branch) {
      // Trimming with ACKED leaves gaps without recording them, unless an outbox keeps it away from unsent entries.
      if (!look.hasOutbox || (highestDeleted > 0n && highestDeleted > start.through))
        census.isIntact = false;
      const left = census.endCount - start.count;
      const most = left + added - census.added;
      const least = census.isIntact ? most : left + length - census.length;
      // A new count is useless if the bound is exact, if the counted entries fit the limit, or if the centre can already
      // leave out this whole batch.
      if (least === most || left <= limit || least >= limit + look.page.count)
        return Math.max(0, Math.min(length, least));
    }
    const count = yield* this.source.count(start.through, look.last);
    if (count === undefined) return 0;
    this.census = { branch, endCount: start.count + count, added, length, isIntact: true };
    return count;
  }
}
