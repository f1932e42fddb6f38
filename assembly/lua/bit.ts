/** The library `bit`: operations on 32-bit integers (https://bitop.luajit.org/semantics.html). */
import { LuaState } from "./api";
import { numberAt } from "./arguments";
import { hexDigit } from "./characters";
import { outputLength, pushOutput, writeByte } from "./output";
import { pushNumber, stackSize } from "./values";

/** Adding 2^52 + 2^51 moves the integer part of a number into the low bits of the sum's representation. */
const SHIFT: f64 = 6755399441055744;

/** Rounds an argument to an integer, of which the low 32 bits count. */
function bitsAt(state: LuaState, index: i32): i32 {
  return <i32>reinterpret<u64>(numberAt(state, index) + SHIFT);
}

function result(state: LuaState, bits: i32): i32 {
  pushNumber(state, bits);
  return 1;
}

export function tobit(state: LuaState): i32 {
  return result(state, bitsAt(state, 1));
}

export function bnot(state: LuaState): i32 {
  return result(state, ~bitsAt(state, 1));
}

export function band(state: LuaState): i32 {
  let bits = bitsAt(state, 1);
  for (let index = stackSize(state); index > 1; index--) bits &= bitsAt(state, index);
  return result(state, bits);
}

export function bor(state: LuaState): i32 {
  let bits = bitsAt(state, 1);
  for (let index = stackSize(state); index > 1; index--) bits |= bitsAt(state, index);
  return result(state, bits);
}

export function bxor(state: LuaState): i32 {
  let bits = bitsAt(state, 1);
  for (let index = stackSize(state); index > 1; index--) bits ^= bitsAt(state, index);
  return result(state, bits);
}

export function lshift(state: LuaState): i32 {
  return result(state, bitsAt(state, 1) << bitsAt(state, 2));
}

export function rshift(state: LuaState): i32 {
  return result(state, bitsAt(state, 1) >>> bitsAt(state, 2));
}

export function arshift(state: LuaState): i32 {
  return result(state, bitsAt(state, 1) >> bitsAt(state, 2));
}

export function rol(state: LuaState): i32 {
  return result(state, rotl<i32>(bitsAt(state, 1), bitsAt(state, 2)));
}

export function ror(state: LuaState): i32 {
  return result(state, rotr<i32>(bitsAt(state, 1), bitsAt(state, 2)));
}

export function byteSwap(state: LuaState): i32 {
  return result(state, bswap<i32>(bitsAt(state, 1)));
}

export function tohex(state: LuaState): i32 {
  const bits = bitsAt(state, 1);
  const digits = stackSize(state) < 2 ? 8 : bitsAt(state, 2);
  const start = outputLength();
  for (let left = min<u32>(8, abs(digits)); left > 0; left--) {
    writeByte(hexDigit(bits >>> (4 * left - 4), digits < 0));
  }
  pushOutput(state, start);
  return 1;
}
