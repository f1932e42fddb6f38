/**
 * A temporary hash table of a JSON object's member names, which keeps operations on all members from taking quadratic
 * time. It is stored in `Scratch.tables` as a mask followed by cells. Each cell holds a name's offset within the
 * object, so the table stays valid if the object moves.
 */
import { hash32, hashSeed } from "../../base/hash";
import { Scratch } from "./scratch";
import { Json } from "./value";

export class Names {
  /** Whether the last table met a name twice. It holds the last of them. */
  static hasRepeats: bool = false;

  /** Returns the offset of the table, which is not usable after a fault. */
  static of(object: usize, count: u32): u32 {
    const table = Scratch.tables.length;
    const cells: u32 = 2 << (32 - clz(count));
    const ptr = Scratch.tables.take((cells + 1) << 2);
    Names.hasRepeats = false;
    if (ptr == 0) return table;
    store<u32>(ptr, cells - 1);
    for (let i: u32 = 0; i < cells; i += 2) store<u64>(ptr + (i << 2), 0, 4);
    const end = Json.end(object);
    for (let name = Json.body(object); name < end; name = Json.skip(name, 2)) {
      const cell = cellOf(table, object, name);
      if (load<u32>(cell) != 0) Names.hasRepeats = true;
      store<u32>(cell, name - object);
    }
    return table;
  }

  /**
   * Returns the value of the member with this name, and marks it as taken. Returns 0 if there is none, or it was taken.
   */
  static take(table: u32, object: usize, name: usize): usize {
    const cell = cellOf(table, object, name);
    const offset = load<i32>(cell);
    if (offset <= 0) return 0;
    store<i32>(cell, -offset);
    return Json.end(object + offset);
  }

  @inline static drop(table: u32): void {
    Scratch.tables.length = table;
  }
}

function cellOf(table: u32, object: usize, name: usize): usize {
  const mask = load<u32>(Scratch.tables.word(table, 0));
  let index = hash32(name, Json.size(name), hashSeed);
  while (true) {
    const cell = Scratch.tables.word(table, 1 + (index++ & mask));
    const offset = abs(load<i32>(cell));
    if (offset == 0 || Json.isSame(object + offset, name)) return cell;
  }
}
