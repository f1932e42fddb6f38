/**
 * The cursors of active expiry within a slot: one scan ("walk") for keys and one for hash fields. A scan goes bucket by
 * bucket and may span several time slices. It also finds the earliest expiry time among the entries that it has
 * examined and those written since it began. It restarts if the table is resized in a single step.
 */

/** 24 bytes. */
@unmanaged
class ExpiryWalk {
  /** Addresses of the slot's `SlotFacts` and `SlotTable`; 0: no walk is in progress. */
  facts: usize;
  table: usize;
  /** The next bucket, as an index for `SlotTable.bucketAt`. */
  index: u32;
  /** The earliest expiry time, in milliseconds. */
  next: f64;

  startOrContinue(facts: usize, table: usize): void {
    if (this.facts == facts) return;
    this.facts = facts;
    this.table = table;
    this.index = 0;
    this.next = Infinity;
  }

  stop(): void {
    this.facts = 0;
    this.table = 0;
  }

  noteExpiry(facts: usize, at: f64): void {
    if (this.facts == facts && at < this.next) this.next = at;
  }

  /**
   * Adjusts the position when the first `count` buckets were removed. Entries that the walk had not visited there are
   * now in later buckets, which it has yet to visit.
   */
  skip(count: u32): void {
    this.index = this.index < count ? 0 : this.index - count;
  }
}

const walks: usize = memory.data(48, 8);
if (offsetof<ExpiryWalk>() != 24) ERROR("ExpiryWalk must be 24 bytes");

export class ExpiryWalks {
  @inline static get keys(): ExpiryWalk {
    return changetype<ExpiryWalk>(walks);
  }
  @inline static get fields(): ExpiryWalk {
    return changetype<ExpiryWalk>(walks + 24);
  }

  @inline static get isAnyRunning(): bool {
    return (ExpiryWalks.keys.facts | ExpiryWalks.fields.facts) != 0;
  }

  /** Ends the walks in a table whose buckets were replaced. */
  static stopIn(table: usize): void {
    if (ExpiryWalks.keys.table == table) ExpiryWalks.keys.stop();
    if (ExpiryWalks.fields.table == table) ExpiryWalks.fields.stop();
  }

  static skip(table: usize, count: u32): void {
    if (ExpiryWalks.keys.table == table) ExpiryWalks.keys.skip(count);
    if (ExpiryWalks.fields.table == table) ExpiryWalks.fields.skip(count);
  }

  /** Notes the new address of the table that belongs to these facts. */
  @inline static followTable(facts: usize, table: usize): void {
    if (ExpiryWalks.keys.facts == facts) ExpiryWalks.keys.table = table;
    if (ExpiryWalks.fields.facts == facts) ExpiryWalks.fields.table = table;
  }

  /** Notes the new address of a slot's facts. */
  static followFacts(before: usize, after: usize): void {
    if (ExpiryWalks.keys.facts == before) ExpiryWalks.keys.facts = after;
    if (ExpiryWalks.fields.facts == before) ExpiryWalks.fields.facts = after;
  }

  /** Ends the walks in the slot whose facts are about to be freed. */
  static stopFor(facts: usize): void {
    if (ExpiryWalks.keys.facts == facts) ExpiryWalks.keys.stop();
    if (ExpiryWalks.fields.facts == facts) ExpiryWalks.fields.stop();
  }
}
