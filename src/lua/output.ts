/** The buffer in which Lua library functions implemented in the host build their result strings. */
import { LuaWord } from "../../assembly/lua-abi.ts";
import { writeLatin1 } from "../base/bytes/bytes.ts";
import { type LuaApi, LuaOutOfMemory, type LuaState } from "./api.ts";

/** Up to this length, copying bytes in a loop is faster than calling into the runtime. */
const shortMax = 48;

/**
 * A string buffer in Lua's memory, so that it counts towards Lua's memory limit. Nested calls can share it: each
 * function remembers `length`, appends its bytes, and calls `push` to move them onto the Lua stack as a string.
 */
export class LuaOutput {
  constructor(
    private readonly vm: {
      readonly api: LuaApi;
      readonly bytes: Uint8Array;
      readonly words: Uint32Array;
    },
  ) {}

  get length(): number {
    return this.vm.words[LuaWord.OutputLength] as number;
  }

  /** Appends `length` bytes, and returns where they must be written. `vm.bytes` may change. */
  extend(length: number): number {
    const { vm, length: start } = this;
    if (start + length > (vm.words[LuaWord.OutputCapacity] as number)) this.grow(length);
    vm.words[LuaWord.OutputLength] = start + length;
    return (vm.words[LuaWord.OutputAddress] as number) + start;
  }

  private grow(length: number): void {
    if (length >= 2 ** 31) throw new LuaOutOfMemory();
    this.vm.api.growOutput(length);
  }

  byte(value: number): void {
    const at = this.extend(1);
    this.vm.bytes[at] = value;
  }

  /** Appends a text with one character for each byte. */
  text(text: string): void {
    const at = this.extend(text.length);
    const { bytes } = this.vm;
    if (text.length > shortMax) writeLatin1(bytes, text, at);
    else for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
  }

  /** Appends bytes that are not in Lua's memory. */
  append(source: Uint8Array, from = 0, length = source.length): void {
    const at = this.extend(length);
    copyBytes(this.vm.bytes, at, source, from, length);
  }

  /** Appends bytes of Lua's memory. */
  copy(from: number, length: number): void {
    const at = this.extend(length);
    copyBytes(this.vm.bytes, at, this.vm.bytes, from, length);
  }

  /** Removes the bytes from `start` on, and pushes them as a string. */
  push(state: LuaState, start: number): void {
    const { vm } = this;
    const address = vm.words[LuaWord.OutputAddress] as number;
    vm.api.lua_pushlstring(state, address + start, this.length - start);
    vm.words[LuaWord.OutputLength] = start;
  }
}

/** Copies bytes from one memory to another. */
function copyBytes(
  target: Uint8Array,
  to: number,
  source: Uint8Array,
  from: number,
  length: number,
): void {
  if (length > shortMax) target.set(source.subarray(from, from + length), to);
  else for (let at = 0; at < length; at++) target[to + at] = source[from + at] as number;
}
