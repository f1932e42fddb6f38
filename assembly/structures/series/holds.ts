/**
 * A hold temporarily keeps time series samples that have fallen out of retention through a possible mistake, such as a
 * wrong timestamp or a shortened retention, so that the mistake can be undone. `types/series/hiding.ts` and `jumps.ts`
 * decide when a hold begins, and `types/series/hold-review.ts` when it ends.
 *
 * The holds of a series are in one allocation, the oldest first:
 *
 *   │ Holds │ Hold │ Hold │ Hold │ Hold │
 *
 * These allocations form a ring, so that periodic work need not look at the series that have no holds.
 */
import { HoldCause } from "../../abi";
import { alloc, free } from "../../base/memory";
import { RunningTime } from "../../base/running-time";

export const HOLDS_MAX: u32 = 4;
export const HOLD_MS: i64 = 86_400_000;
const HOLD_BYTES: u32 = offsetof<Hold>();
export const HOLDS_BYTES: u32 = offsetof<Holds>() + HOLDS_MAX * HOLD_BYTES;

@unmanaged
export class Hold {
  /** The running time that the hold had lasted at `Holds.savedAtMs`. */
  ageMs: i64;
  /** For a shorter retention: the retention before the change. */
  retention: i64;
  /**
   * For a jump: the newest time went from `before` to `after`. Samples from `from` up to, but without, `after` are
   * kept.
   */
  from: i64;
  before: i64;
  after: i64;
  /**
   * For a jump: how far later samples have continued the series from `before`. It is `after` once they have closed the
   * gap.
   */
  reached: i64;
  cause: HoldCause;

  /**
   * A notice keeps nothing. It reports that a doubtful clock hides the samples before `from` in a series that stays.
   */
  get isNotice(): bool {
    return this.cause == HoldCause.Clock && this.from != 0;
  }
}

@unmanaged
export class Holds {
  /** The member of the ring whose turn is next, and the number of members. */
  static turn: usize = 0;
  static total: u32 = 0;

  /** The running times at which this process got the holds, and at which their ages were last updated. */
  knownAtMs: i64;
  savedAtMs: i64;
  series: usize;
  previous: usize;
  next: usize;
  count: u32;

  @inline static at(ptr: usize): Holds {
    return changetype<Holds>(ptr);
  }

  static make(series: usize): Holds {
    const holds = Holds.at(alloc(HOLDS_BYTES));
    holds.knownAtMs = holds.savedAtMs = RunningTime.ms;
    holds.series = series;
    holds.count = 0;
    if (Holds.total++ == 0) Holds.turn = holds.previous = holds.ptr;
    holds.next = Holds.turn;
    holds.previous = Holds.at(holds.next).previous;
    Holds.at(holds.previous).next = holds.ptr;
    Holds.at(holds.next).previous = holds.ptr;
    return holds;
  }

  /** Returns each member of the ring in turn. The ring must not be empty. */
  static takeTurn(): Holds {
    const holds = Holds.at(Holds.turn);
    Holds.turn = holds.next;
    return holds;
  }

  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  @inline holdAt(index: u32): Hold {
    return changetype<Hold>(this.ptr + offsetof<Holds>() + index * HOLD_BYTES);
  }

  leftMs(hold: Hold): i64 {
    return max<i64>(HOLD_MS - hold.ageMs - (RunningTime.ms - this.savedAtMs), 0);
  }

  updateAges(): void {
    for (let index: u32 = 0; index < this.count; index++) {
      this.holdAt(index).ageMs = HOLD_MS - this.leftMs(this.holdAt(index));
    }
    this.savedAtMs = RunningTime.ms;
  }

  /** There must be fewer than `HOLDS_MAX`. */
  add(cause: HoldCause): Hold {
    this.updateAges();
    const hold = this.holdAt(this.count++);
    memory.fill(changetype<usize>(hold), 0, HOLD_BYTES);
    hold.cause = cause;
    return hold;
  }

  remove(index: u32): void {
    const at = changetype<usize>(this.holdAt(index));
    memory.copy(at, at + HOLD_BYTES, (--this.count - index) * HOLD_BYTES);
  }

  copyFor(series: usize): Holds {
    const copy = Holds.make(series);
    copy.knownAtMs = this.knownAtMs;
    copy.savedAtMs = this.savedAtMs;
    copy.count = this.count;
    const header: u32 = offsetof<Holds>();
    memory.copy(copy.ptr + header, this.ptr + header, HOLDS_BYTES - header);
    return copy;
  }

  free(): void {
    Holds.at(this.previous).next = this.next;
    Holds.at(this.next).previous = this.previous;
    if (Holds.turn == this.ptr) Holds.turn = this.next;
    Holds.total--;
    free(this.ptr);
  }
}
