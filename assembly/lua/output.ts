/** The buffer in which the bridge and the host build strings: see `src/lua/output.ts`. */
import { LuaWord } from "../lua-abi";
import { LuaState, realloc } from "./api";
import { COPY_SLACK, copyFromEngine } from "./env";
import { outOfMemory } from "./host";
import { Shared } from "./values";
import { pushString } from "./young-strings";

const GROWTH_MIN: u64 = 4096;
const CAPACITY_MAX: u64 = 1 << 30;

/** Makes space for `bytes` after the content. */
export function growOutput(bytes: usize): void {
  const old = <u64>Shared.get(LuaWord.OutputCapacity);
  const capacity = max(<u64>Shared.get(LuaWord.OutputLength) + bytes + GROWTH_MIN, old + old / 2);
  if (capacity > CAPACITY_MAX) outOfMemory();
  const address = realloc(Shared.get(LuaWord.OutputAddress), <usize>capacity + COPY_SLACK);
  if (address == 0) outOfMemory();
  Shared.set(LuaWord.OutputAddress, <u32>address);
  Shared.set(LuaWord.OutputCapacity, <u32>capacity);
}

/** Returns the end of the content, after which `bytes` may be written. `setOutputEnd` keeps them. */
export function outputSpace(bytes: usize): usize {
  const length = Shared.get(LuaWord.OutputLength);
  if (bytes > Shared.get(LuaWord.OutputCapacity) - length) growOutput(bytes);
  return Shared.get(LuaWord.OutputAddress) + length;
}

export function setOutputEnd(end: usize): void {
  Shared.set(LuaWord.OutputLength, <u32>end - Shared.get(LuaWord.OutputAddress));
}

/** Pushes bytes of the engine's memory as a string. */
export function pushFromEngine(state: LuaState, from: usize, length: usize): void {
  const at = outputSpace(length);
  copyFromEngine(at, from, length);
  pushString(state, at, length);
}
