/**
 * `string.format` and `tonumber` with integers of 64 bits. C's `long` has 32 bits in WebAssembly, too few for a time in
 * milliseconds.
 */
import { type LuaFunction, type LuaState, LuaType } from "./api.ts";
import { exactDigitsMax, toLong } from "./number-text.ts";
import type { LuaVm } from "./vm.ts";

const conversion = /%%|%([-+ #0]{0,5})(\d{0,2})(?:\.(\d{0,2}))?(.)/gs;
const bases: Readonly<Record<string, number>> = { d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 };
const unsignedMax = 2n ** 64n - 1n;

/** Formats the integers that Lua's function cannot, and gives them to it as strings. */
export function longFormat(vm: LuaVm, original: LuaFunction): LuaFunction {
  const { api } = vm;
  return (state) => {
    const format = vm.textAt(state, 1);
    const count = api.lua_gettop(state);
    let changed = "";
    let copied = 0;
    conversion.lastIndex = 0;
    for (let index = 1; index < count; ) {
      const found = conversion.exec(format);
      if (found === null) break;
      const letter = found[4];
      if (letter === undefined) continue;
      index++;
      const value = letter in bases ? api.lua_tonumber(state, index) : 0;
      if (value >= 0 && value < 2 ** 31) continue;
      vm.pushText(state, integerText(value, found));
      api.lua_replace(state, index);
      changed += `${format.slice(copied, found.index)}%s`;
      copied = conversion.lastIndex;
    }
    if (copied > 0) {
      vm.pushText(state, changed + format.slice(copied));
      api.lua_replace(state, 1);
    }
    return original(state);
  };
}

/** Does what `printf` does for one conversion. */
function integerText(value: number, parts: RegExpExecArray): string {
  const [, flags = "", width, precision, letter = ""] = parts;
  const isSigned = letter === "d" || letter === "i";
  const whole = isSigned ? BigInt(toLong(value)) : unsignedLong(value);
  let digits = (whole < 0n ? -whole : whole).toString(bases[letter]);
  if (precision !== undefined) digits = digits.replace(/^0/, "").padStart(Number(precision), "0");
  let prefix = "";
  if (whole < 0n) prefix = "-";
  else if (isSigned) prefix = ["+", " "].find((flag) => flags.includes(flag)) ?? "";
  else if (flags.includes("#") && letter === "o") prefix = digits.startsWith("0") ? "" : "0";
  else if (flags.includes("#") && letter !== "u" && whole !== 0n) prefix = "0x";
  let text = prefix + digits;
  if (flags.includes("-")) text = text.padEnd(Number(width));
  else if (flags.includes("0") && precision === undefined) {
    text = prefix + digits.padStart(Number(width) - prefix.length, "0");
  } else text = text.padStart(Number(width));
  return letter === "X" ? text.toUpperCase() : text;
}

/** Converts as x86-64 does. */
export function unsignedLong(value: number): bigint {
  if (value >= 2 ** 64) return 0n;
  return BigInt.asUintN(64, BigInt(value >= 2 ** 63 ? value : toLong(value)));
}

export function longToNumber(vm: LuaVm, original: LuaFunction): LuaFunction {
  const { api } = vm;
  return (state) => {
    const base = vm.optionalLong(state, 2, 10) | 0;
    const value = base === 10 ? plainDecimal(vm, state) : undefined;
    if (value !== undefined) {
      api.lua_pushnumber(state, value);
      return 1;
    }
    original(state);
    if (base !== 10 && api.lua_type(state, -1) === LuaType.Number) {
      const text = vm.textAt(state, 1);
      // The packaged C library takes a prefix without digits for 0.
      if (base === 16 && /x\s*$/i.test(text)) api.lua_pushnil(state);
      else api.lua_pushnumber(state, unsignedIn(text, base));
    }
    return 1;
  };
}

/** Reads argument 1 if it has only digits. Most do, and the C library is slow: it emulates floats of 128 bits. */
function plainDecimal(vm: LuaVm, state: LuaState): number | undefined {
  if (vm.api.lua_type(state, 1) !== LuaType.String) return undefined;
  const from = vm.stringAt(state, 1);
  const { bytes, length } = vm;
  if (length === 0 || length > exactDigitsMax) return undefined;
  let value = 0;
  for (let at = from; at < from + length; at++) {
    const digit = (bytes[at] as number) - 0x30;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return value;
}

/** Does what `strtoul` does with a valid text. */
function unsignedIn(text: string, base: number): number {
  const form = base === 16 ? /(-?)(?:0x|(?=\w))0*(\w*)/i : /(-?)(?=\w)0*(\w*)/;
  const [, sign, digits = ""] = form.exec(text) ?? [];
  let value = 0n;
  for (const digit of digits) {
    value = value * BigInt(base) + BigInt(Number.parseInt(digit, base));
    if (value > unsignedMax) return Number(unsignedMax);
  }
  return Number(sign === "-" ? BigInt.asUintN(64, -value) : value);
}
