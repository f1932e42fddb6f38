/** `string.rep`. Lua's own one appends byte by byte, and notices late that memory is short. */
import { copyBytes } from "../base/bytes";
import { LuaState } from "./api";
import { longAt, stringAt } from "./arguments";
import { outOfMemory } from "./host";
import { extend, outputLength, pushOutput } from "./output";

export function repeat(state: LuaState): i32 {
  const given = stringAt(state, 1);
  const count = max(0, <i32>longAt(state, 2));
  if (<u64>given.length * <u64>count > <u64>i32.MAX_VALUE) outOfMemory();
  const total = given.length * <usize>count;
  const start = outputLength();
  const to = extend(total);
  if (total > 0) copyBytes(to, given.text, <u32>given.length);
  for (let done = given.length; done < total; done *= 2) {
    copyBytes(to + done, to, <u32>min(done, total - done));
  }
  pushOutput(state, start);
  return 1;
}
