/**
 * Declares the host functions that limit the size of long replies: see `ReplyGuard` in `src/engine/replies.ts`. The
 * file name is the name of the WebAssembly import module.
 */

export declare function room(command: u32, isForScript: bool): f64;
export declare function onCut(command: u32, isForScript: bool): void;
