/** `redis.call` and `redis.pcall`: they run the command on the stack in the engine, and push its reply. */
import { Frame, Region } from "../abi";
import { CallProblem, LuaType, LuaWord } from "../lua-abi";
import { writeDouble, writeDouble17 } from "../protocol/double";
import { LuaState } from "./api";
import { scriptCall, scriptReserve } from "./engine";
import { copyToEngine, engineByte, setEngineWord } from "./env";
import { pushProblem, runHostCommand, takeEvents } from "./host";
import { raise } from "./jumps";
import { Char, Mark } from "./marks";
import { pushReply } from "./replies";
import { frameWord, isInScript } from "./script";
import { pop, Shared, stackSize, Value } from "./values";

/** The most bytes in the arguments of one command. One string may be given thousands of times. */
const ARGUMENT_BYTES_MAX: u64 = 512 << 20;
const NUMBER_TEXT_MAX: i32 = 24;

const digits: usize = memory.data(32, 16);

export function redisCall(state: LuaState): i32 {
  return runCommand(state) ? 1 : raise(state);
}

export function redisPcall(state: LuaState): i32 {
  return runCommand(state) || isInScript ? 1 : raise(state);
}

/** Returns false if what it has pushed is an error. */
function runCommand(state: LuaState): bool {
  if (!isInScript) return refuse(state, CallProblem.NoScript);
  const count = stackSize(state);
  if (count == 0) return refuse(state, CallProblem.NoArguments);
  const bytes = measureArguments(state, count);
  if (bytes < 0) return refuse(state, CallProblem.WrongType);
  if (<u64>bytes > ARGUMENT_BYTES_MAX) return refuse(state, CallProblem.NoMemory);
  Shared.set(LuaWord.InServer, 1);
  const reply = runInEngine(state, count, <usize>bytes);
  Shared.set(LuaWord.InServer, 0);
  if (reply == 0) return refuse(state, CallProblem.NoMemory);
  pop(state, count);
  pushReply(state, reply);
  const isDone = engineByte(reply) != Mark.Error;
  if (Shared.get(LuaWord.IsMonitored) != 0) showToMonitors();
  return isDone;
}

/** A line of MONITOR has the time at which the host takes the command's record. */
function showToMonitors(): void {
  Shared.set(LuaWord.InServer, 1);
  takeEvents();
  Shared.set(LuaWord.InServer, 0);
}

function refuse(state: LuaState, problem: CallProblem): bool {
  pushProblem(state, problem);
  return false;
}

/** Returns enough bytes for the arguments; -1 if one has a wrong type. */
function measureArguments(state: LuaState, count: i32): i64 {
  let bytes: i64 = 0;
  for (let index = 1; index <= count; index++) {
    const value = Value.at(state, index);
    if (value.type == LuaType.String) bytes += value.length;
    else if (value.type == LuaType.Number) bytes += NUMBER_TEXT_MAX;
    else return -1;
  }
  return bytes;
}

/** Returns the address of the reply in the engine; 0 if memory is short. */
function runInEngine(state: LuaState, count: i32, bytes: usize): usize {
  // The key events of a long script must not pile up.
  if (frameWord(Frame.EventsLength) > <u32>Region.FlushAt) takeEvents();
  let pair = scriptReserve(count * 8 + bytes);
  if (pair == 0) return 0;
  let at = pair + count * 8;
  for (let index = 1; index <= count; index++, pair += 8) {
    const value = Value.at(state, index);
    const isString = value.type == LuaType.String;
    const length = isString ? value.length : <usize>writeNumber(value.number);
    copyToEngine(at, isString ? value.text : digits, length);
    setEngineWord(pair, <u32>at);
    setEngineWord(pair + 4, <u32>length);
    at += length;
  }
  const reply = scriptCall(count, Shared.get(LuaWord.Protocol));
  return reply == 0 ? runHostCommand() : reply;
}

/** Writes an argument that is a number to `digits`. Returns its length. */
function writeNumber(value: f64): i32 {
  if (Shared.get(LuaWord.ShortestDoubles) == 0) return writeDouble17(digits, value);
  // Later versions keep the sign of NaN here. They pass whole numbers as integers, which have no -0.
  const sign = <i32>(F64.isNaN(value) && reinterpret<i64>(value) < 0);
  store<u8>(digits, Char.Minus);
  return sign + writeDouble(digits + <usize>sign, value == 0 ? 0 : value, true);
}
