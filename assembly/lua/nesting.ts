/**
 * An explicit stack of the nested tables that are being converted from or to JSON or MessagePack. Tables may nest as
 * deeply as Lua's stack allows, so recursion would overflow the runtime's call stack. Only one conversion runs at a
 * time.
 */
import { STACK_MAX, Table } from "./values";

@unmanaged
export class Level {
  /** Only for writing. A table that is read lies on Lua's stack. */
  table: Table;
  /** How many elements or places are done. */
  done: u32;
  /** How many there are, if that is known. */
  count: u32;
  isArray: bool;

  /** `depth` is 1 to `STACK_MAX`. */
  @inline static at(depth: i32): Level {
    return changetype<Level>(levels + (depth - 1) * LEVEL_BYTES);
  }

  static begin(depth: i32, isArray: bool, count: u32 = 0): Level {
    const level = Level.at(depth);
    level.done = 0;
    level.count = count;
    level.isArray = isArray;
    return level;
  }
}

const LEVEL_BYTES: i32 = 16;
const levels: usize = memory.data(STACK_MAX * LEVEL_BYTES, 4);
