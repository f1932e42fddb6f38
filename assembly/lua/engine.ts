/** What the bridge uses of the engine: see `assembly/execution/script-calls.ts`. Addresses are in the engine's memory. */

export declare function framePtr(): usize;
export declare function scriptBegin(caller: usize, client: usize, flags: u32, nowMs: f64): bool;
export declare function scriptReserve(bytes: usize): usize;
export declare function scriptCall(count: u32, protocol: u32): usize;
export declare function scriptReplyRoom(): usize;
export declare function scriptEndWithReply(bytes: usize, isCut: bool): usize;
