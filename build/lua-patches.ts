/**
 * Patches the packaged Lua 5.1.5 to behave like the Lua in Redis, which has additional bug fixes and is compiled for 64
 * bits with a different C library. Each patch replaces a few instructions of one function; `wasm-dis` lists the
 * functions under the numbers used here. The encoding follows "Binary Format" in the WebAssembly specification.
 */
import { readOnlyMark } from "../assembly/lua-abi.ts";
import { headerBytes, signed, sizedAt, unsigned, unsignedAt, withSize } from "./wasm-bytes.ts";

type Code = readonly number[];

interface Patch {
  /** The name in Lua's sources, and the number among the functions that the module defines. */
  readonly target: readonly [name: string, number: number];
  readonly old: Code;
  readonly new: Code;
  /** How often `old` occurs in the function; 1 if not given. */
  readonly count?: number;
}

/** Imported functions come first in the indexes of `call`. */
const importCount = 26;

const call = (number: number): Code => [0x10, ...unsigned(importCount + number)];
const localGet = (index: number): Code => [0x20, index];
const localSet = (index: number): Code => [0x21, index];
const localTee = (index: number): Code => [0x22, index];
const i32Const = (value: number): Code => [0x41, ...signed(BigInt(value))];
const i64Const = (value: bigint): Code => [0x42, ...signed(value)];
const i32Load = (offset: number): Code => [0x28, 2, offset];
const i32Load8 = (offset: number): Code => [0x2d, 0, offset];
const i64Store: Code = [0x37, 0, 0];
const ifThen = (...body: Code): Code => [0x04, 0x40, ...body, 0x0b];
const i32IsZero = 0x45;
const i32Add = 0x6a;
const i32And = 0x71;
const i32ShiftRight = 0x76;
const i64Add = 0x7c;
const f64FromI32 = 0xb7;
const f64FromI64 = 0xb9;
const f64Subtract = 0xa1;
const f64One: Code = [0x44, ...new Uint8Array(Float64Array.of(1).buffer)];
/** These two give the nearest integer for a number that is out of range. */
const i32FromF64: Code = [0xfc, 2];
const i64FromF64: Code = [0xfc, 6];

const checkNumber = 82;
const optionalNumber = 83;
const checkInteger = 84;
const optionalInteger = 85;
const lexError = 264;
const sprintf = 466;
/** Offsets in `Proto`. */
const numParams = 73;
const maxStackSize = 75;
/** The offset of the kinds of hooks in `lua_State`, and the kind that counts instructions. */
const hookMask = 56;
const countHook = 8;
/** Offsets in `Table`. */
const marks = 5;
const metatable = 8;
const arrayPart = 12;

/**
 * Turns a number into a position in a string. What does not fit into 32 bits is beyond any string, so the nearest
 * integer will do. Adding 1 makes numbers from 2^63 on negative, as they are for Redis on x86-64.
 */
const toPosition: Code = [
  ...i64FromF64,
  ...i64Const(1n),
  i64Add,
  f64FromI64,
  ...f64One,
  f64Subtract,
  ...i32FromF64,
];
const optionalPosition: Code = [f64FromI32, ...call(optionalNumber), ...toPosition];

const patches: readonly Patch[] = [
  // Lua's hash skips `length >> 5` bytes after each one, so long strings that are similar collide. Redis's skips none.
  // That also decides the order of `pairs` and `cjson.encode`.
  {
    target: ["luaS_newlstr", 362],
    old: [...localGet(2), ...i32Const(5), i32ShiftRight],
    new: [...localGet(2), ...i32Const(31), i32ShiftRight],
  },
  // A function with `...` has its parameters on the stack twice, but Lua makes room for `maxstacksize` values only, and
  // writes beyond the stack (CVE-2014-5461). Redis adds `numparams`. Local 11 is the function's `Proto`.
  {
    target: ["luaD_precall", 209],
    old: [...localTee(11), ...i32Load8(maxStackSize)],
    new: [
      ...localTee(11),
      ...i32Load8(maxStackSize),
      ...localGet(11),
      ...i32Load8(numParams),
      i32Add,
    ],
  },
  // `[[` in a long string or comment is text in Redis. This removes the error "nesting of [[...]] is deprecated".
  {
    target: ["read_long_string", 272],
    old: [...localGet(0), ...i32Const(5386), ...i32Const(0x5b), ...call(lexError)],
    new: [],
  },
  // The GNU C library prints a null pointer as "(nil)", and libraries for Redis put `tostring(cjson.null)` into the
  // names of keys. Local 4 points to the argument of `sprintf`, local 3 to its result.
  {
    target: ["luaO_pushvfstring", 321],
    old: call(sprintf),
    new: [
      ...call(sprintf),
      ...localGet(4),
      ...i32Load(0),
      i32IsZero,
      ...ifThen(...localGet(3), ...i64Const(textWord("(nil)")), ...i64Store),
    ],
  },
  // Positions have 64 bits in Redis: `text:sub(2, 9999999999)` is the rest of the text.
  {
    target: ["str_sub", 382],
    old: call(checkInteger),
    new: [...call(checkNumber), ...toPosition],
  },
  { target: ["str_sub", 382], old: call(optionalInteger), new: optionalPosition },
  { target: ["str_byte", 364], old: call(optionalInteger), new: optionalPosition, count: 2 },
  // Scripts cannot set hooks, and the watchdog always has one that counts instructions. With a constant, the compiler
  // drops the tests for other hooks, which precede every instruction.
  {
    target: ["luaV_execute", 422],
    old: [...localGet(0), ...i32Load8(hookMask)],
    new: i32Const(countHook),
  },
  // All global variables and libraries are read-only tables. A read goes straight to the real table, which saves two of
  // three lookups: see `assembly/lua/read-only.ts`. Local 1 points to the value that is indexed, and local 4 is its
  // table.
  {
    target: ["luaV_gettable", 415],
    old: [...localGet(1), ...i32Load(0), ...localTee(4)],
    new: [
      ...localGet(1),
      ...i32Load(0),
      ...localTee(4),
      ...i32Load8(marks),
      ...i32Const(readOnlyMark),
      i32And,
      ...ifThen(
        ...localGet(4),
        ...i32Load(metatable),
        ...i32Load(arrayPart),
        ...i32Load(0),
        ...localSet(4),
      ),
      ...localGet(4),
    ],
  },
];

/** The patches, and the bridge's knowledge of Lua's structures, hold for this build only. */
const luaSha256 = "8293dd63b447c3f55ea5a5d0497ae84eb1eb9182fe7b2250ae02a1442c8d2c7b";
const codeSection = 10;

/** Returns the module with all patches. Throws if it is not the expected one, or a patch does not fit. */
export function patchedLua(module: Buffer): Buffer {
  if (Bun.SHA256.hash(module, "hex") !== luaSha256) {
    throw new Error("not the expected build of Lua");
  }
  let at = headerBytes;
  while (module[at] !== codeSection) at = sizedAt(module, at + 1).end;
  const section = sizedAt(module, at + 1);
  const functions = functionsIn(section.bytes);
  for (const patch of patches) {
    const [, number] = patch.target;
    functions[number] = patched(functions[number] as Buffer, patch);
  }
  const code = Buffer.concat([Buffer.from(unsigned(functions.length)), ...functions.map(withSize)]);
  return Buffer.concat([module.subarray(0, at + 1), withSize(code), module.subarray(section.end)]);
}

function patched(code: Buffer, patch: Patch): Buffer {
  const text = (bytes: Code | Buffer): string => Buffer.from(bytes).toString("latin1");
  const parts = text(code).split(text(patch.old));
  const found = parts.length - 1;
  if (found !== (patch.count ?? 1)) {
    throw new Error(`the patch of Lua's ${patch.target[0]} fits in ${found} places`);
  }
  return Buffer.from(parts.join(text(patch.new)), "latin1");
}

function functionsIn(section: Buffer): Buffer[] {
  const functions: Buffer[] = [];
  for (let at = unsignedAt(section, 0).end; at < section.length;) {
    const { bytes, end } = sizedAt(section, at);
    functions.push(bytes);
    at = end;
  }
  return functions;
}

/** Returns the 8 bytes of a short text with zeros after it. */
function textWord(text: string): bigint {
  return Buffer.from(text.padEnd(8, "\0")).readBigInt64LE();
}
