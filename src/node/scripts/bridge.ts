/** The host's side of the bridge between Lua and the engine: `assembly/lua/index.ts`. */
import type { CallEnd, CallProblem, CallStyle } from "../../../assembly/lua-abi.ts";
import type { ClientHandle } from "../../engine/engine.ts";
import type { LuaFunction, LuaState } from "../../lua/api.ts";

/** What it exports. */
export interface Bridge {
  initBridge(main: LuaState): void;
  callScript(
    caller: ClientHandle,
    client: ClientHandle,
    flags: number,
    nowMs: number,
    reference: number,
    style: CallStyle,
    keyCount: number,
  ): CallEnd;
  readonly redisCall: LuaFunction;
  readonly redisPcall: LuaFunction;
}

/** What it imports from the host: see `assembly/lua/host.ts`. */
export type BridgeHost = {
  pushProblem(state: LuaState, problem: CallProblem): void;
  runHostCommand(): number;
  takeEvents(): void;
  readDouble(from: number, end: number): number;
};
