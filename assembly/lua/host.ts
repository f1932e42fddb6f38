/**
 * Declares the host functions that the Lua bridge calls for rare cases that it does not handle itself: see
 * `src/node/scripts/runtime.ts`.
 */
import { CallProblem } from "../lua-abi";
import { LuaState } from "./api";

/** Ends the script, and this instance of Lua. */
export declare function outOfMemory(): void;
/** Pushes the error table for a command that cannot run. */
export declare function pushProblem(state: LuaState, problem: CallProblem): void;
/** Runs the current command of the engine. Returns the address of its reply in the engine; 0 if memory is short. */
export declare function runHostCommand(): usize;
export declare function takeEvents(): void;
/** The host's watchdog: it may serve other clients, or end the script. */
export declare function check(state: LuaState): void;
/** Reads a double of RESP3 from the engine's memory. */
export declare function readDouble(from: usize, end: usize): f64;
