/**
 * Declares the engine functions that the Lua bridge imports: see `assembly/execution/script-calls.ts`. Addresses refer
 * to the engine's memory, not to Lua's.
 */

export declare function framePtr(): usize;
export declare function scriptBegin(caller: usize, client: usize, flags: u32, nowMs: f64): bool;
export declare function scriptReserve(bytes: usize): usize;
export declare function scriptCall(count: u32, protocol: u32): usize;
export declare function scriptReplyRoom(): usize;
export declare function scriptEndWithReply(bytes: usize, isCut: bool): usize;
