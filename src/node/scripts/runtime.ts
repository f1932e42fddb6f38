/**
 * Runs Lua functions and the commands that they call. As in Redis, there are two Lua instances: one for EVAL and one
 * for function libraries. Arguments, commands and results do not pass through this file: see `assembly/lua/index.ts`.
 */

import {
  CallEnd,
  CallProblem,
  CallStyle,
  LuaName,
  LuaWord,
  MainStack,
} from "../../../assembly/lua-abi.ts";
import { latin1, latin1Part, untilZero } from "../../base/bytes/bytes.ts";
import { luaBytesMax } from "../../base/limits.ts";
import { encodeReply, error, type ReplyValue } from "../../base/redis/reply.ts";
import type { ClientHandle } from "../../engine/engine.ts";
import { LuaOutOfMemory, type LuaState, LuaStatus, LuaType, registryIndex } from "../../lua/api.ts";
import { LuaGlobals } from "../../lua/globals.ts";
import { LuaVm, luaNames } from "../../lua/vm.ts";
import type { Bridge, BridgeHost } from "./bridge.ts";
import { osLibrary, redisLibrary } from "./redis-library.ts";
import { type ScriptHost, type ScriptRun, writtenReply } from "./script-run.ts";

/** On a small machine Lua gets what the data leaves, but at least this. */
const luaBytesMin = 32 * 1024 * 1024;
/** An instance whose memory has grown by more than this is replaced: memory never shrinks. */
const growthKept = 64 * 1024 * 1024;
/** On a small machine, that happens after this multiple of the limit on texts. It also limits what libraries keep. */
export const luaBytesPerText = 4;
const handlerAt = MainStack.ErrorHandler;
const countedField = luaNames[LuaName.Counted];

/** Ends a script at once. An error of Lua would not: scripts can catch it, and loop in an error handler. */
class Interruption extends Error {}

export class ScriptRuntime {
  readonly vm: LuaVm;
  readonly globals: LuaGlobals;
  readonly bridge: Bridge;
  /** References of functions without upvalues. Like scripts, they cannot keep anything for later calls. */
  private readonly stateless = new Set<number>();
  /** The engine's record for the commands of scripts. */
  private handle: ClientHandle = 0;
  run: ScriptRun | undefined;
  /** Set when an exception has passed through Lua, whose state is then invalid. */
  isBroken = false;
  /** The memory that is not counted as growth, in bytes. */
  private settledBytes = 0;

  /** `interruptLoad` is given for libraries. It does for their code what `host.interrupt` does for a call. */
  constructor(
    private readonly host: ScriptHost,
    private readonly interruptLoad?: () => string | undefined,
  ) {
    const allowed = () => Math.min(luaBytesMax, Math.max(luaBytesMin, host.unusedBytes));
    const check = (state: LuaState): void => this.check(state);
    this.vm = new LuaVm(host.luaModule(), allowed, check, (bytes) => host.noteGarbage(bytes), {
      engine: host.engine.scripts.imports,
      host: this.bridgeHost(),
    });
    this.bridge = this.vm.api as unknown as Bridge;
    this.bridge.initBridge(this.vm.main);
    const redis = redisLibrary(this, this.vm, host);
    this.globals = new LuaGlobals(this.vm, { redis, server: redis, os: osLibrary(this.vm, host) });
    this.vm.api.lua_settop(this.vm.main, handlerAt - 1);
    const [handler = 0] = this.vm.addFunctions([(state) => this.addPlace(state)]);
    this.vm.pushFunction(this.vm.main, handler);
    this.settle();
  }

  free(): void {
    if (this.handle !== 0) this.host.engine.freeClient(this.handle);
    this.host.releaseMemory(this.vm.bytes);
  }

  get usedBytes(): number {
    return this.vm.usedBytes;
  }

  /** True if a new instance should take the place of this one. */
  get isWorn(): boolean {
    if (this.isBroken) return true;
    const grownBytes = this.vm.memoryBytes - this.settledBytes;
    return (
      grownBytes > 0 && grownBytes > Math.min(growthKept, this.host.textBytesMax * luaBytesPerText)
    );
  }

  /** Called when a new instance would need as much memory as this one has. */
  settle(): void {
    this.settledBytes = this.vm.memoryBytes;
  }

  /** Compiles a script. Returns a reference for `call`, or an error text. */
  compile(source: Uint8Array, name: string): number | string {
    const { vm } = this;
    const { api, main } = vm;
    try {
      if (this.load(source, name)) return api.luaL_ref(main, registryIndex);
      const text = vm.textAt(main, -1);
      api.lua_settop(main, handlerAt);
      return text;
    } catch (reason) {
      return this.onException(reason);
    }
  }

  /** Pushes the compiled source and returns true, or pushes an error text. */
  private load(source: Uint8Array, name: string): boolean {
    const { vm } = this;
    vm.pushBytes(vm.main, source, 0, source.length);
    return vm.load(vm.main, vm.text(name)) === LuaStatus.Ok;
  }

  /**
   * Runs the code of a function library with other global variables: see `LuaGlobals.createSet`. Returns an error text
   * if it fails.
   */
  runLibrary(source: Uint8Array, globals: number): string | undefined {
    try {
      return this.runWith(source, globals);
    } catch (reason) {
      return `Error registering functions: ERR ${this.onException(reason)}`;
    }
  }

  private runWith(source: Uint8Array, globals: number): string | undefined {
    const { vm } = this;
    const { api, main } = vm;
    this.globals.use(globals);
    const isCompiled = this.load(source, "@user_function");
    const isDone = isCompiled && api.lua_pcall(main, 0, 0, 0) === LuaStatus.Ok;
    let problem: string | undefined;
    if (!isDone) {
      if (api.lua_type(main, -1) === LuaType.Table) vm.getField(main, -1, "err");
      const text = vm.textAt(main, -1);
      problem = isCompiled
        ? `Error registering functions: ${api.lua_type(main, handlerAt + 1) === LuaType.Table ? text : `ERR ${text}`}`
        : `Error compiling function: ${text}`;
    }
    api.lua_settop(main, handlerAt);
    this.globals.use();
    return problem;
  }

  /** Keeps the function at a place of the stack. Returns a reference for `call`. */
  keepFunction(state: LuaState, index: number): number {
    const { api } = this.vm;
    const hasUpvalue = api.lua_getupvalue(state, index, 1) !== 0;
    if (hasUpvalue) api.lua_settop(state, -2);
    api.lua_pushvalue(state, index);
    const reference = api.luaL_ref(state, registryIndex);
    if (!hasUpvalue) this.stateless.add(reference);
    return reference;
  }

  release(reference: number): void {
    this.stateless.delete(reference);
    if (!this.isBroken) this.vm.api.luaL_unref(this.vm.main, registryIndex, reference);
  }

  /** Runs a script with the arguments of the current host command. */
  call(run: ScriptRun, reference: number): ReplyValue {
    const { engine } = this.host;
    this.handle ||= engine.newClient(0);
    if (this.handle === 0) return error(outOfMemory);
    this.run = run;
    this.vm.words[LuaWord.IsMonitored] = this.host.isMonitored ? 1 : 0;
    this.vm.words[LuaWord.ShortestDoubles] = this.host.hasShortestDoubles ? 1 : 0;
    try {
      const end = this.bridge.callScript(
        run.client.handle,
        this.handle,
        run.flags,
        run.nowMs,
        reference,
        this.styleOf(run, reference),
        run.keyCount,
      );
      return end === CallEnd.Replied ? writtenReply : this.fails(run, end);
    } catch (reason) {
      const text = this.onException(reason);
      engine.scripts.end();
      if (reason instanceof Interruption) return error(latin1(`ERR ${text}`));
      return error(`ERR Error running script ${run.name}, ${text}`);
    } finally {
      this.run = undefined;
    }
  }

  private styleOf(run: ScriptRun, reference: number): CallStyle {
    if (!run.isFunction) return CallStyle.Script;
    return this.stateless.has(reference) ? CallStyle.StatelessFunction : CallStyle.Function;
  }

  /** Ends a call that has no result. Returns its reply. */
  private fails(run: ScriptRun, end: CallEnd): ReplyValue {
    const { api, main } = this.vm;
    if (end === CallEnd.Refused) {
      this.host.countFailure(run.client);
      return writtenReply;
    }
    let reply = error("ERR reached lua stack limit");
    if (end === CallEnd.Raised) reply = this.errorReply(main, run);
    else if (end === CallEnd.ReturnedError) reply = this.returnedError(main);
    api.lua_settop(main, handlerAt);
    this.host.engine.scripts.end();
    return reply;
  }

  private returnedError(state: LuaState): ReplyValue {
    const { vm } = this;
    vm.getField(state, -1, "err");
    const text = latin1(untilZero(vm.textAt(state, -1)).replace(/[\r\n]/g, " "));
    const isCounted = vm.getField(state, -2, countedField) === LuaType.Boolean;
    return { kind: "error", text, isCounted };
  }

  /** Lua has its own memory, so whatever has gone wrong in it, a new instance repairs it. Returns the reason. */
  private onException(reason: unknown): string {
    if (this.vm.words[LuaWord.InServer] === 1 || !(reason instanceof Error)) throw reason;
    this.isBroken = true;
    if (!(reason instanceof Interruption || reason instanceof LuaOutOfMemory)) {
      this.host.log(warningLevel, `Lua has failed and will be restarted: ${reason.message}`);
    }
    return reason.message;
  }

  private errorReply(state: LuaState, run: ScriptRun): ReplyValue {
    const { vm } = this;
    if (vm.api.lua_type(state, -1) !== LuaType.Table) {
      const text = vm.textAt(state, -1).slice(0, 100);
      return error(
        latin1(`ERR Error running script ${run.name}, ${text === "" ? "execution failure" : text}`),
      );
    }
    const hasText = vm.getField(state, -1, "err") !== LuaType.Nil;
    let text = hasText ? untilZero(vm.textAt(state, -1)) : "ERR unknown error";
    vm.getField(state, -2, "source");
    vm.getField(state, -3, "line");
    const source = vm.textAt(state, -2);
    const line = vm.textAt(state, -1);
    if (source !== "" && line !== "") text += ` script: ${run.name}, on ${source}:${line}.`;
    const isCounted = vm.getField(state, -4, countedField) === LuaType.Boolean;
    return { kind: "error", text: latin1(text), isCounted };
  }

  /** Makes an error a table with its place in the script. Called where the error is raised. */
  private addPlace(state: LuaState): number {
    const { vm } = this;
    const { api } = vm;
    if (api.lua_type(state, 1) !== LuaType.Table || api.isProtected(state, 1) === 1) {
      this.pushError(state, `ERR ${this.textOfError(state)}`, false);
      api.lua_replace(state, 1);
    }
    const place = vm.placeOf(state, 1);
    if (place !== undefined) {
      api.lua_settop(state, 1);
      vm.pushText(state, place.source);
      vm.setField(state, "source");
      api.lua_pushnumber(state, place.line);
      vm.setField(state, "line");
    }
    api.lua_settop(state, 1);
    return 1;
  }

  private textOfError(state: LuaState): string {
    const { vm } = this;
    if (vm.api.lua_isstring(state, 1) === 1) return vm.textAt(state, 1);
    if (vm.api.lua_type(state, 1) !== LuaType.Boolean) return vm.typeName(state, 1);
    return String(vm.api.lua_toboolean(state, 1) === 1);
  }

  private check(state: LuaState): void {
    const { run } = this;
    this.vm.words[LuaWord.InServer] = 1;
    const problem = run === undefined ? this.interruptLoad?.() : this.host.interrupt(run);
    this.vm.words[LuaWord.InServer] = 0;
    if (problem === undefined) return;
    const place = this.vm.placeOf(state, 0);
    if (run === undefined || place === undefined) throw new Interruption(problem);
    throw new Interruption(`${problem} script: ${run.name}, on ${place.source}:${place.line}.`);
  }

  // Commands.

  /** Pushes a table with the field `err`, the form of errors in scripts. */
  pushError(state: LuaState, text: string, isCounted: boolean): void {
    const { vm } = this;
    vm.api.lua_createtable(state, 0, 2);
    vm.pushText(state, text);
    vm.setField(state, "err");
    if (!isCounted) return;
    vm.api.lua_pushboolean(state, 1);
    vm.setField(state, countedField);
  }

  /** Raises an error in that form. */
  fail(state: LuaState, text: string): never {
    this.pushError(state, text, false);
    this.vm.raise(state);
  }

  private bridgeHost(): BridgeHost {
    const { host } = this;
    return {
      pushProblem: (state, problem) => this.pushError(state, problemTexts[problem], false),
      runHostCommand: () => {
        const protocol = this.vm.words[LuaWord.Protocol] === 3 ? 3 : 2;
        const reply = host.runHostCommand(this.run as ScriptRun);
        return host.engine.scripts.reply(encodeReply(reply, protocol));
      },
      takeEvents: () => host.takeEvents(),
      readDouble: (from, end) => {
        const text = latin1Part(host.engine.memory.bytes, from >>> 0, end >>> 0);
        return Number(text.replace("inf", "Infinity"));
      },
    };
  }

  /** Returns views of the arguments on the stack, valid until Lua runs again; undefined if one is no string. */
  argumentsOf(state: LuaState): Uint8Array[] | undefined {
    const { vm } = this;
    const places: (readonly [number, number])[] = [];
    let total = 0;
    for (let index = 1; index <= vm.api.lua_gettop(state); index++) {
      const at = vm.stringAt(state, index);
      if (at === 0) return undefined;
      places.push([at, at + vm.length]);
      total += vm.length;
    }
    if (total > luaBytesMax) this.fail(state, outOfMemory);
    return places.map((place) => vm.bytes.subarray(...place));
  }
}

const warningLevel = 3;
const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
const problemTexts: Readonly<Record<CallProblem, string>> = {
  [CallProblem.NoScript]: "ERR redis.call/pcall can only be called inside a script invocation",
  [CallProblem.NoArguments]: "ERR Please specify at least one argument for this redis lib call",
  [CallProblem.WrongType]: "ERR Lua redis lib command arguments must be strings or integers",
  [CallProblem.NoMemory]: outOfMemory,
};
