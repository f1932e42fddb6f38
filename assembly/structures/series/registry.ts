/**
 * The list of all time series, so that a query by labels need not scan other keys. Each cell holds a bit mask derived
 * from the series' labels (`labelBits`), which quickly rules out nearly all series that lack a requested label.
 *
 * A series stays listed until its memory is freed, whatever happens to its key. A query must therefore also look up the
 * key.
 */
import { alloc, free, resize } from "../../base/memory";

const CELL: u32 = 12;
const CELLS_MIN: u32 = 64;

let cells: usize = 0;
let capacity: u32 = 0;

export class Registry {
  static count: u32 = 0;

  @inline static bitsAt(index: u32): u64 {
    return load<u64>(cells + index * CELL);
  }
  @inline static seriesAt(index: u32): usize {
    return load<usize>(cells + index * CELL, 8);
  }
  @inline static setSeries(index: u32, series: usize): void {
    store<usize>(cells + index * CELL, series, 8);
  }
  @inline static setBits(index: u32, bits: u64): void {
    store<u64>(cells + index * CELL, bits);
  }

  /** Returns what `more` calls of `add` may allocate. */
  static growthBytes(more: u32): usize {
    const count = Registry.count + more;
    return count > capacity ? <usize>max(count, CELLS_MIN) * CELL * 4 : 0;
  }

  /** Returns the index of the new cell. */
  static add(series: usize): u32 {
    const index = Registry.count++;
    if (index == capacity) {
      capacity = max(capacity * 2, CELLS_MIN);
      cells = index == 0 ? alloc(capacity * CELL) : resize(cells, index * CELL, capacity * CELL);
    }
    Registry.setBits(index, 0);
    Registry.setSeries(index, series);
    return index;
  }

  /** Moves the last cell to `index`. Returns its series. */
  static remove(index: u32): usize {
    const last = --Registry.count;
    const moved = Registry.seriesAt(last);
    memory.copy(cells + index * CELL, cells + last * CELL, CELL);
    if (last == 0) {
      free(cells);
      capacity = 0;
    }
    return moved;
  }
}
