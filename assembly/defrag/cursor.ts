/**
 * Where defragmentation continues inside a large value. The value may change between two steps, so the cursor holds no
 * address, and any content is safe for any value. At worst, a pass overlooks some elements.
 */
import { Relocation } from "../base/sparse-slabs";

export class ValueCursor {
  /** A value consists of parts, such as a tree and a table, which are visited one after the other. */
  static part: u32 = 0;
  /** The consumer group of a stream, counted from 1. */
  static group: u32 = 0;
  /** The position in the part: one or two indexes, or the ID of a stream's entry. */
  static high: u64 = 0;
  static low: u64 = 0;

  @inline static get mustPause(): bool {
    return Relocation.workLeft <= 0;
  }

  static beginPart(part: u32): void {
    ValueCursor.part = part;
    ValueCursor.high = 0;
    ValueCursor.low = 0;
  }

  static reset(): void {
    ValueCursor.group = 0;
    ValueCursor.beginPart(0);
  }
}
