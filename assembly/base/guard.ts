/** The host's limits for long replies: see `ReplyGuard` in `src/engine/replies.ts`. The file's name is that of the module. */

export declare function room(command: u32, isForScript: bool): f64;
export declare function onCut(command: u32, isForScript: bool): void;
