/**
 * The bridge between Lua and the engine. It is no part of the engine: `build/lua.ts` links it into Lua's module, so it
 * works in Lua's memory. It carries a script's arguments, commands, replies and result across, which in the host would
 * cost more than a short script itself.
 */
export { allocate } from "./allocator";
export { redisCall, redisPcall } from "./command";
export { checkSoon, invoke } from "./jumps";
export { growOutput } from "./output";
export { callScript, initBridge } from "./script";
