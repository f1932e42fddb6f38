/**
 * Declares the functions that are written directly in WebAssembly text (`env.wat`), because AssemblyScript cannot
 * express them.
 */

export declare function engineByte(at: usize): u32;
export declare function engineWord(at: usize): u32;
export declare function setEngineWord(at: usize, value: u32): void;
/** Both copies may write up to `COPY_SLACK` bytes too many. */
export declare function copyFromEngine(to: usize, from: usize, length: usize): void;
export declare function copyToEngine(to: usize, from: usize, length: usize): void;
/** Calls an entry of the function table. It returns also if that is left by `longjmp`. */
export declare function tryCall(fn: usize, state: usize, data: usize): void;

export const COPY_SLACK: usize = 16;
