import { writeLatin1 } from "../base/bytes.ts";
import { type LuaApi, LuaOutOfMemory, type LuaState } from "./api.ts";

/** For less, a loop is faster than a call into the runtime. */
const shortMax = 48;
const capacityMin = 4096;

/**
 * Where functions of the host build strings. It lies in Lua's memory, so that Lua's limit applies. Functions may call
 * each other: each one notes `length`, appends, and takes its part away with `push`.
 */
export class LuaOutput {
  length = 0;
  private address = 0;
  private capacity = 0;
  /** One array of each short length, for `take`. */
  private readonly shortCopies = Array.from(
    { length: shortMax },
    (_, length) => new Uint8Array(length),
  );

  constructor(private readonly vm: { readonly api: LuaApi; readonly bytes: Uint8Array }) {}

  /** Appends `length` bytes, and returns where they must be written. `vm.bytes` may change. */
  extend(length: number): number {
    const start = this.length;
    if (start + length > this.capacity) this.grow(start + length);
    this.length = start + length;
    return this.address + start;
  }

  private grow(needed: number): void {
    const capacity = Math.max(needed + capacityMin, this.capacity + (this.capacity >>> 1));
    const address = capacity < 2 ** 31 ? this.vm.api.realloc(this.address, capacity) : 0;
    if (address === 0) throw new LuaOutOfMemory();
    this.address = address;
    this.capacity = capacity;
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
    this.vm.api.lua_pushlstring(state, this.address + start, this.length - start);
    this.length = start;
  }

  /** Removes the bytes from `start` on, and returns a copy that is valid until the next call. */
  take(start: number): Uint8Array {
    const length = this.length - start;
    const taken = length < shortMax ? this.shortCopies[length]! : new Uint8Array(length);
    copyBytes(taken, 0, this.vm.bytes, this.address + start, length);
    this.length = start;
    return taken;
  }
}

/** Copies bytes from one memory to another. */
export function copyBytes(
  target: Uint8Array,
  to: number,
  source: Uint8Array,
  from: number,
  length: number,
): void {
  if (length > shortMax) target.set(source.subarray(from, from + length), to);
  else for (let at = 0; at < length; at++) target[to + at] = source[from + at] as number;
}
