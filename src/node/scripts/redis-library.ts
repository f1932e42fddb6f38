/** The library `redis` of scripts: https://redis.io/docs/latest/develop/programmability/lua-api/ */

import { JournalTarget } from "../../../assembly/abi.ts";
import { LuaName, LuaWord } from "../../../assembly/lua-abi.ts";
import { sha1 } from "../../base/hashes/sha1.ts";
import { versionNumber } from "../../base/version.ts";
import { type LuaState, LuaType, registryIndex } from "../../lua/api.ts";
import type { LuaLibrary } from "../../lua/library.ts";
import type { LuaVm } from "../../lua/vm.ts";
import type { Bridge } from "./bridge.ts";
import type { ScriptHost, ScriptRun } from "./script-run.ts";

/** The parts of `ScriptRuntime` that the library uses. */
export interface ScriptCommands {
  /** Undefined while a function library is loaded. */
  readonly run: ScriptRun | undefined;
  readonly bridge: Bridge;
  argumentsOf(state: LuaState): Uint8Array[] | undefined;
  pushError(state: LuaState, text: string, isCounted: boolean): void;
  fail(state: LuaState, text: string): never;
}

/** Longer lines of `redis.log` are cut. */
const logLengthMax = 64 * 1024;

export function redisLibrary(runtime: ScriptCommands, vm: LuaVm, host: ScriptHost): LuaLibrary {
  const { api } = vm;

  const isOneString = (state: LuaState): boolean =>
    api.lua_gettop(state) === 1 && api.lua_type(state, 1) === LuaType.String;
  const wrongArguments = (state: LuaState): number => {
    runtime.pushError(state, "ERR wrong number or type of arguments", false);
    return 1;
  };
  const requireRun = (state: LuaState, name: string) => {
    return (
      runtime.run ??
      runtime.fail(state, `ERR ${name} can only be called inside a script invocation`)
    );
  };

  return {
    functions: {
      call: runtime.bridge.redisCall,
      pcall: runtime.bridge.redisPcall,
      ...logFunction(runtime, vm, host),
      setresp: (state) => {
        requireRun(state, "redis.setresp");
        if (api.lua_gettop(state) !== 1) {
          runtime.fail(state, "ERR redis.setresp() requires one argument.");
        }
        const protocol = Math.trunc(api.lua_tonumber(state, 1));
        if (protocol !== 2 && protocol !== 3) {
          runtime.fail(state, "ERR RESP version must be 2 or 3.");
        }
        vm.words[LuaWord.Protocol] = protocol;
        return 0;
      },
      sha1hex: (state) => {
        if (api.lua_gettop(state) !== 1) runtime.fail(state, "ERR wrong number of arguments");
        const from = vm.stringAt(state, 1);
        vm.pushText(state, sha1(vm.bytes.subarray(from, from === 0 ? 0 : from + vm.length)));
        return 1;
      },
      error_reply: (state) => {
        if (!isOneString(state)) return wrongArguments(state);
        const text = vm.textAt(state, 1).split("\0", 1)[0] as string;
        const plain = text.replace(/^-/, "");
        const trimmed = plain.replace(/^[\r\n]+|(?<![\r\n])[\r\n]+$/g, "");
        runtime.pushError(state, plain.includes(" ") ? trimmed : `ERR ${trimmed}`, false);
        return 1;
      },
      status_reply: (state) => {
        if (!isOneString(state)) return wrongArguments(state);
        api.lua_createtable(state, 0, 1);
        api.lua_rawgeti(state, registryIndex, LuaName.Ok);
        api.lua_pushvalue(state, 1);
        api.lua_rawset(state, -3);
        return 1;
      },
      set_repl: (state) => {
        requireRun(state, "redis.set_repl");
        if (api.lua_gettop(state) !== 1) {
          runtime.fail(state, "ERR redis.set_repl() requires two arguments.");
        }
        const flags = Math.trunc(api.lua_tonumber(state, 1));
        if ((flags & ~JournalTarget.All) !== 0) {
          runtime.fail(
            state,
            "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.",
          );
        }
        host.engine.scripts.setTargets(flags);
        return 0;
      },
      acl_check_cmd: (state) => {
        const run = requireRun(state, "redis.acl_check_cmd");
        const argv = runtime.argumentsOf(state);
        if (argv === undefined) {
          runtime.fail(state, "ERR Lua redis lib command arguments must be strings or integers");
        }
        if (argv.length === 0) {
          runtime.fail(state, "ERR Please specify at least one argument for this redis lib call");
        }
        const isAllowed = host.isAllowed(run, argv);
        if (isAllowed === undefined) {
          runtime.fail(state, "ERR Invalid command passed to redis.acl_check_cmd()");
        }
        api.lua_pushboolean(state, isAllowed ? 1 : 0);
        return 1;
      },
      // There is no debugger, so there are no breakpoints.
      breakpoint: (state) => {
        api.lua_pushboolean(state, 0);
        return 1;
      },
      debug: () => 0,
      replicate_commands: (state) => {
        api.lua_pushboolean(state, 1);
        return 1;
      },
    },
    constants: {
      ...commonConstants(host),
      REPL_NONE: 0,
      REPL_AOF: JournalTarget.File,
      REPL_SLAVE: JournalTarget.Replicas,
      REPL_REPLICA: JournalTarget.Replicas,
      REPL_ALL: JournalTarget.All,
    },
  };
}

/** Of Lua's library `os`, scripts get only `clock`, as in Redis 7.4. */
export function osLibrary(vm: LuaVm, host: ScriptHost): LuaLibrary {
  const clock = (state: LuaState): number => {
    vm.api.lua_pushnumber(state, host.processorSeconds());
    return 1;
  };
  return { functions: { clock } };
}

/** What scripts have also while a function library is loaded. */
export function commonConstants({ reportedVersion }: ScriptHost): Record<string, string | number> {
  return {
    LOG_DEBUG: 0,
    LOG_VERBOSE: 1,
    LOG_NOTICE: 2,
    LOG_WARNING: 3,
    REDIS_VERSION: reportedVersion,
    REDIS_VERSION_NUM: versionNumber(reportedVersion),
  };
}

export function logFunction(
  runtime: ScriptCommands,
  vm: LuaVm,
  host: ScriptHost,
): LuaLibrary["functions"] {
  const { api } = vm;
  return {
    log: (state) => {
      const count = api.lua_gettop(state);
      if (count < 2) runtime.fail(state, "ERR redis.log() requires two arguments or more.");
      if (api.lua_isnumber(state, 1) === 0) {
        runtime.fail(state, "ERR First argument must be a number (log level).");
      }
      const level = Math.trunc(api.lua_tonumber(state, 1));
      if (level < 0 || level > 3) runtime.fail(state, "ERR Invalid debug level.");
      if (!host.logs(level)) return 0;
      let line = "";
      for (let index = 2; index <= count && line.length < logLengthMax; index++) {
        if (api.lua_isstring(state, index) === 1) line += ` ${vm.textAt(state, index)}`;
      }
      host.log(level, line.slice(1, logLengthMax));
      return 0;
    },
  };
}
