/** Calls a script or function with the arguments of the engine's current command. */
import { Client, Frame } from "../abi";
import {
  CallEnd,
  CallStyle,
  LuaName,
  LuaType,
  LuaWord,
  MainStack,
  registryIndex,
} from "../lua-abi";
import {
  LuaState,
  lua_createtable,
  lua_pcall,
  lua_pushvalue,
  lua_rawgeti,
  lua_rawset,
  lua_rawseti,
  lua_replace,
} from "./api";
import { framePtr, scriptBegin, scriptEndWithReply } from "./engine";
import { copyToEngine, engineWord } from "./env";
import { pushFromEngine } from "./output";
import { isCut, writeResult } from "./result";
import { pop, pushName, Shared, Table, Value } from "./values";
import { forgetYoungStrings, freeYoungStrings } from "./young-strings";

/** The index of a command's first key: they follow its name, the script and their number. */
const FIRST_KEY: u32 = 3;

let main: LuaState = 0;
let frame: usize = 0;
/** False while a function library is loaded. */
export let isInScript: bool = false;

export function initBridge(mainState: LuaState): void {
  main = mainState;
  frame = framePtr();
  lua_createtable(main, 0, 0);
  Table.emptyHashPart = Value.top(main).table.hashPart;
  pop(main);
}

export function frameWord(field: Frame): u32 {
  return engineWord(frame + (field << 2));
}

/** Calls the function that `reference` means in the registry. The first four parameters are those of `scriptBegin`. */
export function callScript(
  caller: usize,
  client: usize,
  flags: u32,
  nowMs: f64,
  reference: i32,
  style: CallStyle,
  keyCount: u32,
): CallEnd {
  Shared.set(LuaWord.InServer, 1);
  const mayRun = scriptBegin(caller, client, flags, nowMs);
  Shared.set(LuaWord.InServer, 0);
  if (!mayRun) return CallEnd.Refused;
  Shared.set(LuaWord.Protocol, 2);
  forgetYoungStrings();
  lua_rawgeti(main, registryIndex, reference);
  const keysEnd = FIRST_KEY + keyCount;
  passArguments(MainStack.Keys, style, FIRST_KEY, keysEnd);
  passArguments(MainStack.Arguments, style, keysEnd, frameWord(Frame.ArgumentCount));
  isInScript = true;
  const status = lua_pcall(main, style == CallStyle.Script ? 0 : 2, 1, MainStack.ErrorHandler);
  isInScript = false;
  if (status != 0) return CallEnd.Raised;
  const end = writeResult(main, engineWord(caller + (Client.Protocol << 2)) == 3 ? 3 : 2);
  if (end == CallEnd.Replied) {
    sendOutput();
    if (style != CallStyle.Function) dropArguments();
  }
  Shared.set(LuaWord.OutputLength, 0);
  return end;
}

function sendOutput(): void {
  const length = Shared.get(LuaWord.OutputLength);
  Shared.set(LuaWord.InServer, 1);
  const target = scriptEndWithReply(length, isCut);
  if (target != 0) copyToEngine(target, Shared.get(LuaWord.OutputAddress), length);
  Shared.set(LuaWord.InServer, 0);
}

/** Puts arguments of the command into a table. A function finds it on top of the stack. */
function passArguments(place: MainStack, style: CallStyle, from: u32, end: u32): void {
  const count = <i32>(end - from);
  if (style == CallStyle.Function) lua_createtable(main, count, 0);
  else {
    const kept = Value.at(main, place);
    if (!isReusable(kept) || kept.table.arrayLength != count) renew(place, style, count);
    if (style == CallStyle.StatelessFunction) lua_pushvalue(main, place);
  }
  let pair = frameWord(Frame.ArgumentsPtr) + (from << 3);
  for (let index = 1; index <= count; index++, pair += 8) {
    pushFromEngine(main, engineWord(pair), engineWord(pair + 4));
    lua_rawseti(main, style == CallStyle.Script ? place : -2, index);
  }
}

/**
 * To create and collect the two tables is much of the work of a short script. Scripts cannot keep anything for later
 * calls, so a table is used again if nothing but its elements has changed.
 */
function isReusable(value: Value): bool {
  return value.type == LuaType.Table && value.table.isArray && value.table.metatable == 0;
}

/** The two tables are the only places where the code can have left something. */
function dropArguments(): void {
  const keys = Value.at(main, MainStack.Keys);
  const others = Value.at(main, MainStack.Arguments);
  if (!isReusable(keys) || !isReusable(others)) return;
  keys.table.clearArray();
  others.table.clearArray();
  freeYoungStrings(main);
}

function renew(place: MainStack, style: CallStyle, count: i32): void {
  lua_createtable(main, count, 0);
  lua_replace(main, place);
  if (style != CallStyle.Script) return;
  pushName(main, place == MainStack.Keys ? LuaName.Keys : LuaName.Argv);
  lua_pushvalue(main, place);
  lua_rawset(main, MainStack.Globals);
}
