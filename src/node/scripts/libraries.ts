/** Function libraries: what FUNCTION manages and FCALL calls. */

import { ScriptFlag } from "../../../assembly/abi.ts";
import { unlessRefused } from "../../base/bytes/allocation.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import type { ReplyValue } from "../../base/redis/reply.ts";
import { splitArguments } from "../../config/quoting.ts";
import { functionRecords } from "../../engine/function-dump.ts";
import { type LuaState, LuaType } from "../../lua/api.ts";
import type { LuaLibrary } from "../../lua/library.ts";
import type { Clock } from "../clock.ts";
import { commonConstants, logFunction } from "./redis-library.ts";
import { luaBytesPerText, ScriptRuntime } from "./runtime.ts";
import { countedBytes } from "./script-cache.ts";
import { scriptFlagNamed } from "./script-flags.ts";
import type { ScriptFunction, ScriptRun } from "./script-run.ts";
import type { Scripts } from "./scripts.ts";

export interface LibraryFunction extends ScriptFunction {
  readonly description: Uint8Array | undefined;
  readonly library: Library;
}

export interface Library {
  readonly name: string;
  readonly code: Uint8Array;
  readonly functions: Map<string, LibraryFunction>;
}

const nameForm = /^[0-9A-Za-z_]+$/;
const badName =
  "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";
/** A client's library must be loaded within this time, in milliseconds. */
const loadMsMax = 500;

/** What `FUNCTION RESTORE` does with libraries that exist. */
export type RestorePolicy = "append" | "replace" | "flush";

/** Which limits apply to loading: that on the time for a library's code, and with "all" also those on memory. */
export type LoadLimits = "all" | "time" | "none";

export class FunctionLibraries {
  private runtimeNow: ScriptRuntime | undefined;
  /** The global variables while a library is loaded. */
  private loadingGlobals = 0;
  private loading: { readonly library: Library; readonly endMs: number } | undefined;
  readonly libraries = new Map<string, Library>();
  /** By name in lower case. */
  private readonly functions = new Map<string, LibraryFunction>();
  /** Code of a file that cannot be used. It is saved again. */
  private unusable: readonly Uint8Array[] = [];

  constructor(
    private readonly host: Scripts,
    private readonly clock: Clock,
  ) {}

  // Running.

  /** Lua for functions. */
  private get runtime(): ScriptRuntime {
    if (this.runtimeNow === undefined) {
      const { host } = this;
      this.runtimeNow = new ScriptRuntime(host, () => this.interruptLoad());
      const { runtimeNow: runtime } = this;
      const library: LuaLibrary = {
        functions: {
          register_function: (state) => this.register(state),
          ...logFunction(runtime, runtime.vm, host),
        },
        constants: commonConstants(host),
      };
      this.loadingGlobals = runtime.globals.createSet({ redis: library, server: library });
    }
    return this.runtimeNow;
  }

  /** Shows loaded functions the version that is reported now. They keep their variables. */
  refreshConstants(): void {
    for (const set of [undefined, this.loadingGlobals]) {
      for (const name of ["redis", "server"]) {
        this.runtimeNow?.globals.changeConstants(name, commonConstants(this.host), set);
      }
    }
  }

  find(name: string): LibraryFunction | undefined {
    return this.functions.get(name) ?? this.functions.get(name.toLowerCase());
  }

  get functionCount(): number {
    return this.functions.size;
  }

  /** Bytes that the code of libraries uses. */
  get textBytes(): number {
    return this.libraries.values().reduce((sum, { code }) => sum + code.length, 0);
  }

  get luaBytes(): number {
    return this.runtimeNow?.usedBytes ?? 0;
  }

  run({ name, flags, reference }: ScriptFunction, run: ScriptRun): ReplyValue {
    const { runtime } = this;
    run.setCalled(name, flags, true);
    const reply = this.host.call(runtime, run, reference);
    if (runtime.isWorn) this.renew();
    return reply;
  }

  /** Loads all libraries again in a new instance of Lua. */
  private renew(): void {
    this.replace(this.codes);
  }

  // Loading.

  /** Loads a library. Returns the library, or an error text. */
  load(code: Uint8Array, options: { replaces: boolean; limits: LoadLimits }): Library | string {
    const header = readHeader(code);
    if (typeof header === "string") return header;
    if (this.libraries.has(header.name) && !options.replaces) {
      return `Library '${header.name}' already exists`;
    }
    const problem = this.restore([code], "replace", options.limits);
    return problem ?? (this.libraries.get(header.name) as Library);
  }

  /** Adds the libraries with this code: all of them, or none. Returns an error text. */
  restore(
    codes: readonly Uint8Array[],
    policy: RestorePolicy,
    limits: LoadLimits,
  ): string | undefined {
    const created = new Map<string, Library>();
    const excess = limits === "all" ? this.textExcess(codes, policy) : undefined;
    const problem =
      excess ?? this.createAll(codes, limits, created) ?? this.conflict(created, policy);
    if (problem !== undefined) {
      for (const library of created.values()) this.release(library);
      if (this.runtimeNow?.isWorn) this.renew();
      return problem;
    }
    if (policy === "flush") this.removeAll();
    // A function may move from one library to another, so all old ones go first.
    for (const name of created.keys()) {
      const old = this.libraries.get(name);
      if (old !== undefined) this.remove(old);
    }
    for (const library of created.values()) this.add(library);
    return undefined;
  }

  /** Returns an error text if the code of all libraries would exceed its limit, and be longer than it is now. */
  private textExcess(codes: readonly Uint8Array[], policy: RestorePolicy): string | undefined {
    const { textBytesMax } = this.host;
    const names = new Set(
      codes.map(readHeader).map((header) => (typeof header === "string" ? "" : header.name)),
    );
    let beforeBytes = 0;
    let afterBytes = codes.reduce((sum, code) => sum + countedBytes(code), 0);
    for (const { name, code } of this.libraries.values()) {
      beforeBytes += countedBytes(code);
      if (policy !== "flush" && !names.has(name)) afterBytes += countedBytes(code);
    }
    if (afterBytes <= Math.max(textBytesMax, beforeBytes)) return undefined;
    return `The code of all libraries may take ${textBytesMax} bytes on this node. Remove some with FUNCTION DELETE`;
  }

  /** Returns an error text if the libraries keep too much in Lua. Short code can build large tables. */
  private luaExcess(runtime: ScriptRuntime): string | undefined {
    // Until a library is accepted, Lua also holds the one that it replaces.
    const bytesMax = 2 * luaBytesPerText * this.host.textBytesMax;
    if (runtime.usedBytes > bytesMax) runtime.vm.collectGarbage();
    if (runtime.usedBytes <= bytesMax) return undefined;
    return `The variables of all libraries may take ${bytesMax} bytes on this node. Keep large data in keys`;
  }

  /** Runs the code of libraries, and puts them into `created`. Stops at the first error, and returns its text. */
  private createAll(
    codes: readonly Uint8Array[],
    limits: LoadLimits,
    created: Map<string, Library>,
  ): string | undefined {
    for (const code of codes) {
      const header = readHeader(code);
      if (typeof header === "string") return header;
      if (created.has(header.name)) return `Library '${header.name}' already exists`;
      const library = this.create(header, code, limits);
      if (typeof library === "string") return library;
      created.set(library.name, library);
    }
    return undefined;
  }

  /** Returns an error text if new libraries have a name in common with each other, or with those that stay. */
  private conflict(
    created: ReadonlyMap<string, Library>,
    policy: RestorePolicy,
  ): string | undefined {
    const existing = policy === "append" && created.keys().find((name) => this.libraries.has(name));
    if (existing) return `Library ${existing} already exists`;
    const taken = new Set<string>();
    for (const { functions } of created.values()) {
      for (const name of functions.keys())
        if (taken.has(name.toLowerCase())) return `Function ${name} already exists`;
      for (const name of functions.keys()) taken.add(name.toLowerCase());
    }
    // These come second, as in Redis. `atoll restore` relies on it.
    for (const name of created.values().flatMap(({ functions }) => functions.keys())) {
      const owner = policy === "flush" ? undefined : this.find(name)?.library;
      if (owner !== undefined && !created.has(owner.name)) return `Function ${name} already exists`;
    }
    return undefined;
  }

  private create(header: LibraryHeader, code: Uint8Array, limits: LoadLimits): Library | string {
    const runtime = unlessRefused(() => this.runtime);
    if (runtime === undefined) return "not enough memory to start Lua";
    const library: Library = { name: header.name, code: code.slice(), functions: new Map() };
    const limitMs = limits === "none" ? Number.POSITIVE_INFINITY : loadMsMax;
    this.loading = { library, endMs: this.clock.monotonicMs() + limitMs };
    const failure = runtime.runLibrary(code.subarray(header.length), this.loadingGlobals);
    this.loading = undefined;
    const problem = failure ?? (limits === "all" ? this.luaExcess(runtime) : undefined);
    if (problem === undefined && library.functions.size > 0) return library;
    this.release(library);
    return problem ?? "No functions registered";
  }

  private interruptLoad(): string | undefined {
    const { loading } = this;
    if (loading === undefined || this.clock.monotonicMs() < loading.endMs) return undefined;
    return "FUNCTION LOAD timeout";
  }

  private add(library: Library): void {
    this.libraries.set(library.name, library);
    this.host.countText(library.code.length);
    for (const [name, each] of library.functions) {
      this.functions.set(name.toLowerCase(), each);
      this.host.engine.scripts.declare("function", name, each.flags);
    }
    this.runtime.settle();
  }

  remove(library: Library): void {
    this.libraries.delete(library.name);
    this.host.countText(-library.code.length);
    for (const name of library.functions.keys()) {
      this.functions.delete(name.toLowerCase());
      this.host.engine.scripts.declare("function", name, 0);
    }
    this.release(library);
  }

  private release(library: Library): void {
    for (const { reference } of library.functions.values()) this.runtime.release(reference);
  }

  private removeAll(): void {
    for (const library of this.libraries.values()) this.remove(library);
    this.unusable = [];
  }

  flush(): void {
    this.removeAll();
    this.runtimeNow?.free();
    this.runtimeNow = undefined;
  }

  // Files, FUNCTION DUMP and RESTORE.

  get codes(): readonly Uint8Array[] {
    return [...[...this.libraries.values()].map(({ code }) => code), ...this.unusable];
  }

  get records(): Uint8Array {
    return functionRecords(this.codes);
  }

  replace(codes: readonly Uint8Array[]): string[] {
    this.flush();
    const unusable: Uint8Array[] = [];
    const lines: string[] = [];
    for (const code of codes) {
      const loaded = this.load(code, { replaces: false, limits: "none" });
      if (typeof loaded !== "string") continue;
      unusable.push(code.slice());
      lines.push(
        `A function library cannot be used, but is kept and saved again: ${loaded}. It begins with: ` +
          latin1Text(code.subarray(0, 100)),
      );
    }
    this.unusable = unusable;
    return lines;
  }

  // `redis.register_function`.

  private register(state: LuaState): number {
    const { loading } = this;
    const runtime: ScriptRuntime = this.runtime;
    const { api } = runtime.vm;
    if (loading === undefined) {
      runtime.fail(
        state,
        "ERR redis.register_function can only be called on FUNCTION LOAD command",
      );
    }
    const count = api.lua_gettop(state);
    if (count < 1 || count > 2) {
      runtime.fail(state, "ERR wrong number of arguments to redis.register_function");
    }
    const given = count === 1 ? this.namedArguments(state) : this.positionalArguments(state);
    if (typeof given === "string") runtime.fail(state, `ERR ${given}`);
    const { library } = loading;
    const problem = nameForm.test(given.name)
      ? library.functions.has(given.name) && "Function already exists in the library"
      : badName;
    if (typeof problem === "string") {
      runtime.release(given.reference);
      runtime.fail(state, `ERR ${problem}`);
    }
    library.functions.set(given.name, { ...given, library });
    return 0;
  }

  private positionalArguments(state: LuaState): Registration | string {
    const { vm } = this.runtime;
    if (vm.api.lua_isstring(state, 1) === 0) {
      return "first argument to redis.register_function must be a string";
    }
    if (vm.api.lua_type(state, 2) !== LuaType.Function) {
      return "second argument to redis.register_function must be a function";
    }
    const reference = this.runtime.keepFunction(state, 2);
    const flags = ScriptFlag.Declared;
    return { name: vm.textAt(state, 1), description: undefined, flags, reference };
  }

  private namedArguments(state: LuaState): Registration | string {
    const { vm } = this.runtime;
    const { api } = vm;
    if (api.lua_type(state, 1) !== LuaType.Table) {
      return (
        "calling redis.register_function with a single argument is only applicable to Lua table " +
        "(representing named arguments)."
      );
    }
    let name: string | undefined;
    let description: Uint8Array | undefined;
    let flags: number | undefined = ScriptFlag.Declared;
    let callbackAt = 0;
    api.lua_pushnil(state);
    while (api.lua_next(state, 1) !== 0) {
      if (api.lua_type(state, -2) !== LuaType.String) {
        return "named argument key given to redis.register_function is not a string";
      }
      const key = vm.textAt(state, -2).toLowerCase();
      const isString = api.lua_isstring(state, -1) === 1;
      if (key === "function_name") {
        if (!isString) {
          return "function_name argument given to redis.register_function must be a string";
        }
        name = vm.textAt(state, -1);
      } else if (key === "description") {
        if (!isString) {
          return "description argument given to redis.register_function must be a string";
        }
        description = vm.bytesAt(state, -1);
      } else if (key === "callback") {
        if (api.lua_type(state, -1) !== LuaType.Function) {
          return "callback argument given to redis.register_function must be a function";
        }
        // Stays below the pair of the iteration.
        api.lua_pushvalue(state, -1);
        api.lua_insert(state, 2);
        callbackAt = 2;
      } else if (key === "flags") {
        if (api.lua_type(state, -1) !== LuaType.Table) {
          return "flags argument to redis.register_function must be a table representing function flags";
        }
        flags = this.readFlags(state);
        if (flags === undefined) return "unknown flag given";
      } else return "unknown argument given to redis.register_function";
      api.lua_settop(state, -2);
    }
    if (name === undefined) return "redis.register_function must get a function name argument";
    if (callbackAt === 0) return "redis.register_function must get a callback argument";
    const reference = this.runtime.keepFunction(state, callbackAt);
    return { name, description, flags, reference };
  }

  /** Reads the table of flag names on top of the stack. */
  private readFlags(state: LuaState): number | undefined {
    const { vm } = this.runtime;
    let flags: number = ScriptFlag.Declared;
    for (let index = 1; ; index++) {
      vm.api.lua_rawgeti(state, -1, index);
      const type = vm.api.lua_type(state, -1);
      const flag = scriptFlagNamed(vm.textAt(state, -1).toLowerCase());
      vm.api.lua_settop(state, -2);
      if (type === LuaType.Nil) return flags;
      if (flag === undefined) return undefined;
      flags |= flag;
    }
  }
}

type Registration = Omit<LibraryFunction, "library">;

interface LibraryHeader {
  readonly name: string;
  /** Length of the first line, without its end. */
  readonly length: number;
}

/** Reads the line `#!lua name=...`. Returns an error text if it is wrong. */
function readHeader(code: Uint8Array): LibraryHeader | string {
  if (code[0] !== 0x23 || code[1] !== 0x21) return "Missing library metadata";
  const length = code.indexOf(0x0a);
  const parts = length < 0 ? undefined : splitArguments(latin1Text(code.subarray(0, length)));
  if (parts === undefined || parts.length === 0) return "Invalid library metadata";
  let name: string | undefined;
  for (const part of parts.slice(1)) {
    if (!part.toLowerCase().startsWith("name=")) return `Invalid metadata value given: ${part}`;
    if (name !== undefined) {
      return "Invalid metadata value, name argument was given multiple times";
    }
    name = part.slice(5);
  }
  if (name === undefined) return "Library name was not given";
  if (!nameForm.test(name)) return badName;
  const engine = (parts[0] as string).slice(2);
  return engine.toLowerCase() === "lua" ? { name, length } : `Engine '${engine}' not found`;
}
