/**
 * The exports of the bridge between Lua and the engine. The bridge is not part of the engine: `build/lua.ts` links it
 * into Lua's module, so it works in Lua's memory. It transfers a script's arguments, commands, replies and result
 * between the two, because doing so in the host would cost more than running a short script. For the same reason it
 * implements the library functions that scripts call most.
 */
export { allocate } from "./allocator";
export { assertTrue, insert, protectedCall, raiseError, unpack } from "./base-library";
export {
  arshift,
  band,
  bnot,
  bor,
  bxor,
  byteSwap,
  lshift,
  rol,
  ror,
  rshift,
  tobit,
  tohex,
} from "./bit";
export { redisCall, redisPcall } from "./command";
export { format } from "./format";
export { indexedPairs, nextElement, nextPair } from "./iteration";
export { jsonDecode } from "./json-decode";
export { jsonEncode } from "./json-encode";
export { checkSoon, runProtected } from "./jumps";
export { absolute, largest, roundDown, roundUp, smallest } from "./math";
export { messagePack } from "./message-pack";
export { messageUnpack, messageUnpackLimit, messageUnpackOne } from "./message-unpack";
export { readNumber, toNumber } from "./numbers";
export { growOutput } from "./output";
export { find, firstMatch, gmatch, gsub, nextMatch } from "./pattern-functions";
export { random, randomSeed } from "./random";
export {
  getMetatable,
  isReadOnly,
  markReadOnly,
  pairs,
  rawGet,
  rawSet,
  setMetatable,
} from "./read-only";
export { repeat } from "./repeat";
export { callScript, initBridge } from "./script";
export { sort } from "./sort";
export { structPack, structSize, structUnpack } from "./struct";
export { onInstructions, watch } from "./watchdog";
