/**
 * One instance of Lua 5.1, compiled to WebAssembly. Functions of the host are called like C functions: they get the Lua
 * state, find their arguments on its stack, and return how many results they have pushed. An error of Lua passes
 * through them as a `WebAssembly.Exception`, which they must not catch.
 */
import { LuaName } from "../../assembly/lua-abi.ts";
import { latin1, latin1Part, latin1Text } from "../base/bytes/bytes.ts";
import {
  type LuaApi,
  type LuaFunction,
  LuaOutOfMemory,
  type LuaState,
  type LuaStatus,
  LuaType,
  registryIndex,
} from "./api.ts";
import { LuaOutput } from "./output.ts";
import { trampolines } from "./trampolines.ts";
import { Watchdog } from "./watchdog.ts";

const scratchBytes = 256;
/**
 * Lua collects garbage whenever its memory has doubled, and marks all libraries each time. With this many unused bytes,
 * short scripts cause far fewer collections.
 */
const ballastBytes = 128 * 1024;
const pageBytes = 65_536;
/** The limits that Lua was compiled with. */
const pages = { initial: 321, maximum: 32_768 };

export class LuaVm {
  readonly api: LuaApi;
  readonly main: LuaState;
  bytes = new Uint8Array();
  words = new Uint32Array();
  readonly output: LuaOutput;
  readonly watchdog: Watchdog;
  private readonly memory = new WebAssembly.Memory(pages);
  /** Entries of the module's function table, which is slow to read. */
  private readonly functions: ((...values: number[]) => number)[] = [];
  /** For what the API returns through a pointer. */
  private readonly scratch: number;
  /** Constant texts with a zero byte at the end, by content. */
  private readonly texts = new Map<string, number>();

  /**
   * `memoryMax`: the bytes that Lua may use. Beyond it, scripts get the error "not enough memory".
   * `check` is called regularly while Lua runs, and `noteCopy` before a string is copied out of Lua's memory.
   * `imports` are what the bridge imports, except for Lua's memory, which is created here.
   */
  constructor(
    module: WebAssembly.Module,
    memoryMax: () => number,
    check: (state: LuaState) => void,
    private readonly noteCopy: (bytes: number) => void,
    imports: Bun.WebAssembly.Imports,
  ) {
    const instance = new WebAssembly.Instance(module, {
      ...this.environment(module, memoryMax),
      ...imports,
      host: { ...imports["host"], memory: this.memory, outOfMemory, check },
    });
    this.api = instance.exports as unknown as LuaApi;
    this.refreshViews();
    this.api.__wasm_call_ctors();
    this.output = new LuaOutput(this);
    this.watchdog = new Watchdog(this, check);
    const allocator = this.api.__indirect_function_table.grow(1, this.api.allocate);
    this.main = this.api.lua_newstate(allocator, 0);
    this.scratch = this.api.malloc(scratchBytes);
    this.watchdog.watch(this.main);
    for (const [place, name] of Object.entries(luaNames)) {
      this.pushText(this.main, name);
      this.api.lua_rawseti(this.main, registryIndex, Number(place));
    }
    this.api.lua_newuserdata(this.main, ballastBytes);
    this.api.luaL_ref(this.main, registryIndex);
  }

  /**
   * The functions that the C library imports. Lua's own libraries for files and processes are never opened, so their
   * imports are never called.
   */
  private environment(
    module: WebAssembly.Module,
    memoryMax: () => number,
  ): Bun.WebAssembly.Imports {
    const used: Readonly<Record<string, (...values: number[]) => number>> = {
      // Lua exits after an error outside of `lua_pcall`, which only a lack of memory causes.
      exit: outOfMemory,
      emscripten_resize_heap: (size = 0) => (this.grow(size >>> 0, memoryMax()) ? 1 : 0),
      environ_sizes_get: (countAt = 0, sizeAt = 0) => {
        this.words[countAt >>> 2] = 0;
        this.words[sizeAt >>> 2] = 0;
        return 0;
      },
      environ_get: () => 0,
    };
    const imports: Record<string, Record<string, CallableFunction>> = {};
    for (const { module: space, name } of WebAssembly.Module.imports(module)) {
      imports[space] ??= {};
      imports[space][name] =
        used[name] ??
        (() => {
          throw new Error(`Lua has called ${name}`);
        });
    }
    return imports;
  }

  /** Returns the function that a pointer of C means. */
  functionAt(pointer: number): (...values: number[]) => number {
    this.functions[pointer] ??= this.api.__indirect_function_table.get(pointer);
    return this.functions[pointer] as (...values: number[]) => number;
  }

  private grow(size: number, memoryMax: number): boolean {
    if (size > memoryMax) return false;
    // Growing takes long, and pages cost nothing until they are used.
    const wanted = Math.min(memoryMax, size + (size >>> 3));
    try {
      this.memory.grow(Math.ceil((wanted - this.bytes.length) / pageBytes));
    } catch {
      return false;
    }
    this.refreshViews();
    this.api.checkSoon();
    return true;
  }

  private refreshViews(): void {
    this.bytes = new Uint8Array(this.memory.buffer);
    this.words = new Uint32Array(this.memory.buffer);
  }

  /** Makes functions of the host callable. Returns their numbers, for `pushFunction`. */
  addFunctions(functions: readonly LuaFunction[]): number[] {
    const table = this.api.__indirect_function_table;
    const first = table.grow(functions.length);
    for (const [at, fn] of trampolines(functions, 1, true).entries()) table.set(first + at, fn);
    return functions.map((_, at) => first + at);
  }

  pushFunction(state: LuaState, number: number): void {
    this.api.lua_pushcclosure(state, number, 0);
  }

  // Texts. Lua's strings are bytes; here they are shown as Latin-1.

  /** Returns the address of a constant text with a zero byte at its end. It is never freed. */
  text(text: string): number {
    let at = this.texts.get(text);
    if (at === undefined) {
      at = this.api.malloc(text.length + 1);
      if (at === 0) throw new LuaOutOfMemory();
      this.bytes.set(latin1(`${text}\0`), at);
      this.texts.set(text, at);
    }
    return at;
  }

  pushText(state: LuaState, text: string): void {
    const { output } = this;
    const start = output.length;
    output.text(text);
    output.push(state, start);
  }

  /** Pushes bytes that are not in Lua's memory. */
  pushBytes(state: LuaState, source: Uint8Array, from: number, length: number): void {
    const { output } = this;
    const start = output.length;
    output.append(source, from, length);
    output.push(state, start);
  }

  /**
   * Returns the address of the string at a place of the stack; 0 if it is neither a string nor a number. `length` is
   * that string's.
   */
  stringAt(state: LuaState, index: number): number {
    const at = this.api.lua_tolstring(state, index, this.scratch);
    if (at !== 0) this.length = this.words[this.scratch >>> 2] as number;
    return at;
  }

  length = 0;

  /** Does the same for an argument that must be a string. */
  checkString(state: LuaState, index: number): number {
    const at = this.stringAt(state, index);
    if (at === 0) this.api.luaL_checktype(state, index, LuaType.String);
    return at;
  }

  /** Returns an argument as an integer of 64 bits. `| 0` makes it C's `int`. */
  long(state: LuaState, index: number): number {
    const value = this.api.luaL_checknumber(state, index);
    // What does not fit becomes the smallest integer, as on x86-64.
    return Math.abs(value) < 2 ** 63 ? Math.trunc(value) : -(2 ** 63);
  }

  optionalLong(state: LuaState, index: number, standard: number): number {
    return this.api.lua_type(state, index) > LuaType.Nil ? this.long(state, index) : standard;
  }

  textAt(state: LuaState, index: number): string {
    const at = this.stringAt(state, index);
    if (at === 0) return "";
    this.noteCopy(this.length);
    return latin1Part(this.bytes, at, at + this.length);
  }

  /** Returns a copy of the string. */
  bytesAt(state: LuaState, index: number): Uint8Array {
    const at = this.stringAt(state, index);
    if (at === 0) return new Uint8Array();
    this.noteCopy(this.length);
    return this.bytes.slice(at, at + this.length);
  }

  /** Sets a field of the table below the top of the stack to the value on top, and removes the value. */
  setField(state: LuaState, name: string): void {
    this.setFieldOf(state, -2, name);
  }

  /** Does the same for the table at `index`, which is negative. */
  setFieldOf(state: LuaState, index: number, name: string): void {
    const { api } = this;
    this.pushText(state, name);
    api.lua_insert(state, -2);
    api.lua_rawset(state, index - 1);
  }

  /** Pushes a field of the table at `index`, without metamethods. */
  getField(state: LuaState, index: number, name: string): LuaType {
    const { api } = this;
    this.pushText(state, name);
    api.lua_rawget(state, index < 0 && index > registryIndex ? index - 1 : index);
    return api.lua_type(state, -1);
  }

  typeName(state: LuaState, index: number): string {
    return typeNames[this.api.lua_type(state, index)] ?? "no value";
  }

  // Errors.

  /** Raises the value on top of the stack as an error. */
  raise(state: LuaState): never {
    return this.api.lua_error(state);
  }

  /** Raises a text, after the place in the script that has called the current function. */
  fail(state: LuaState, text: string): never {
    const { api } = this;
    api.luaL_where(state, 1);
    const place = this.textAt(state, -1);
    this.pushText(state, place + text);
    this.raise(state);
  }

  /** Raises "bad argument #index to 'name' (text)". */
  failArgument(state: LuaState, index: number, text: string): never {
    this.pushText(state, text);
    return this.api.luaL_argerror(state, index, this.stringAt(state, -1));
  }

  /**
   * Returns the place in a script where the function at `level` of the call stack runs, or its caller if it is not
   * written in Lua.
   */
  placeOf(state: LuaState, level: number): { source: string; line: number } | undefined {
    const { api } = this;
    const record = this.scratch;
    for (const each of [level, level + 1, level + 2]) {
      if (api.lua_getstack(state, each, record) === 0) return undefined;
      api.lua_getinfo(state, this.text("Sl"), record);
      const word = (at: number): number => this.words[(record + at) >>> 2] as number;
      if (this.textFrom(word(debugRecord.what)) === "C") continue;
      return { source: this.textFrom(word(debugRecord.source)), line: word(debugRecord.line) | 0 };
    }
    return undefined;
  }

  /** Returns the text up to a zero byte. */
  private textFrom(at: number): string {
    return latin1Text(this.bytes.subarray(at, this.bytes.indexOf(0, at)));
  }

  /**
   * Compiles the string on top of the stack, and replaces it by its function or an error text. `name` is the address of
   * a text.
   */
  load(state: LuaState, name: number): LuaStatus {
    const at = this.stringAt(state, -1);
    // Compiled code could do anything. It gets the syntax error that its first byte causes in a text, as in Redis.
    const status =
      this.bytes[at] === bytecodeMark
        ? this.api.luaL_loadbuffer(state, this.text(" \x1b"), 2, name)
        : this.api.luaL_loadbuffer(state, at, this.length, name);
    this.api.lua_remove(state, -2);
    return status;
  }

  /** Returns the bytes that Lua uses for values. */
  get usedBytes(): number {
    return this.api.lua_gc(this.main, gcCount, 0) * 1024 - ballastBytes;
  }

  collectGarbage(): void {
    this.api.lua_gc(this.main, gcCollect, 0);
  }

  /** Returns the size of the whole memory, which never shrinks. */
  get memoryBytes(): number {
    return this.bytes.length;
  }
}

function outOfMemory(): never {
  throw new LuaOutOfMemory();
}

export const luaNames: Readonly<Record<LuaName, string>> = {
  [LuaName.Err]: "err",
  [LuaName.Ok]: "ok",
  [LuaName.Double]: "double",
  [LuaName.BigNumber]: "big_number",
  [LuaName.VerbatimString]: "verbatim_string",
  [LuaName.Map]: "map",
  [LuaName.Set]: "set",
  [LuaName.Format]: "format",
  [LuaName.String]: "string",
  [LuaName.Counted]: "ignore_error_stats_update",
  [LuaName.Keys]: "KEYS",
  [LuaName.Argv]: "ARGV",
  [LuaName.JsonArray]: "__is_cjson_array",
  [LuaName.ReadOnly]: "Attempt to modify a readonly table",
  // `LuaGlobals` puts the function in its place.
  [LuaName.Next]: "next",
};
const typeNames = [
  "nil",
  "boolean",
  "userdata",
  "number",
  "string",
  "table",
  "function",
  "userdata",
  "thread",
];
/** Offsets in the structure `lua_Debug`. */
const debugRecord = { what: 12, source: 16, line: 20 } as const;
const bytecodeMark = 0x1b;
const gcCollect = 2;
const gcCount = 3;
