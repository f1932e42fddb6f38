/** The buffer in which the bridge and the host build strings: see `src/lua/output.ts`. */
import { copyBytes } from "../base/bytes";
import { LuaWord } from "../lua-abi";
import { INT64_TEXT_MAX, writeInt64 } from "../protocol/number";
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

export function outputLength(): u32 {
  return Shared.get(LuaWord.OutputLength);
}

/** Appends `bytes`, and returns where they must be written. */
export function extend(bytes: usize): usize {
  const at = outputSpace(bytes);
  Shared.set(LuaWord.OutputLength, outputLength() + <u32>bytes);
  return at;
}

export function writeByte(byte: u32): void {
  store<u8>(extend(1), byte);
}

export function writeBytes(from: usize, length: usize): void {
  copyBytes(extend(length), from, <u32>length);
}

export function writeText(text: string): void {
  const at = extend(text.length);
  for (let index = 0; index < text.length; index++) store<u8>(at + index, text.charCodeAt(index));
}

export function writeInteger(value: i64): void {
  const at = outputSpace(INT64_TEXT_MAX);
  setOutputEnd(at + writeInt64(at, value));
}

/** Removes the bytes from `start` on, and pushes them as a string. */
export function pushOutput(state: LuaState, start: u32): void {
  pushString(state, Shared.get(LuaWord.OutputAddress) + start, outputLength() - start);
  Shared.set(LuaWord.OutputLength, start);
}

/** Pushes bytes of the engine's memory as a string. */
export function pushFromEngine(state: LuaState, from: usize, length: usize): void {
  const at = outputSpace(length);
  copyFromEngine(at, from, length);
  pushString(state, at, length);
}
