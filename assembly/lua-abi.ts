/** Constants that the host shares with the bridge between Lua and the engine: `assembly/lua/index.ts`. */

/** The types of values (`lua_type`). */
export enum LuaType {
  None = -1,
  Nil = 0,
  Boolean = 1,
  LightUserData = 2,
  Number = 3,
  String = 4,
  Table = 5,
  Function = 6,
  UserData = 7,
  Thread = 8,
}

/** Pseudo-indexes of the stack. */
export const registryIndex = -10000;
export const globalsIndex = -10002;

/** What always lies on the stack of the main state. */
export enum MainStack {
  /** The table of the real global variables. */
  Globals = 1,
  Keys = 2,
  Arguments = 3,
  ErrorHandler = 4,
}

/** Indexes of words at the start of Lua's memory, which Lua itself does not use. */
export enum LuaWord {
  /** The buffer in which strings are built: see `assembly/lua/output.ts`. */
  OutputAddress = 2,
  OutputLength = 3,
  OutputCapacity = 4,
  /** The RESP version of the replies that the script gets. */
  Protocol = 5,
  /** 1 while the server works for the script. An exception is then not the script's fault. */
  InServer = 6,
  /** 1 while clients are in MONITOR mode. */
  IsMonitored = 7,
  /** The entry of the function table for the iterators of `string.gmatch`. */
  NextMatch = 8,
  /** 1: double-format shortest. */
  ShortestDoubles = 9,
  /** The entry of the function table for the hook that counts instructions. */
  Hook = 10,
}

/** Places of constants in the registry. The host puts them there. */
export enum LuaName {
  // The fields that give a table a meaning in a reply, in the order in which they are looked for.
  Err = 1,
  Ok = 2,
  Double = 3,
  BigNumber = 4,
  VerbatimString = 5,
  Map = 6,
  Set = 7,

  Format = 8,
  String = 9,
  /** Marks an error that is in the statistics already. */
  Counted = 10,
  Keys = 11,
  Argv = 12,
  /** The field of a metatable that makes its table an array in JSON. */
  JsonArray = 13,
  /** The error for a write to a read-only table. */
  ReadOnly = 14,
  /** The field of a metatable that hides it from scripts. */
  MetatableField = 15,
  // All those above are strings.
  /** The function `next`. */
  Next = 16,
  /** What `getmetatable` returns for strings and for `_G`. */
  StringMetatable = 17,
  GlobalsMetatable = 18,
  /** The function that `ipairs` returns. */
  NextElement = 19,
}

/** Marks a read-only table. Lua does not use this bit of the garbage collector's marks, and keeps it. */
export const readOnlyMark = 0x80;

/** What the watchdog counts for looking at one value of Lua. A step is about the work for one byte. */
export const valueSteps = 20;

/** Indexes of the words that hold the options of `cjson`. */
export enum JsonOption {
  /** Whether a very sparse array becomes an object. Otherwise it is an error. */
  SparseConvert = 0,
  /** An array is very sparse if its last index is more than this many times its length; 0: never. */
  SparseRatio = 1,
  /** Up to this index, an array is never too sparse. */
  SparseSafe = 2,
  EncodeDepthMax = 3,
  EncodeInvalidNumbers = 4,
  Precision = 5,
  /** All functions share one buffer; the option is only remembered. */
  KeepsBuffer = 6,
  DecodeDepthMax = 7,
  /** Whether NaN, infinity, hexadecimal numbers and leading zeros are accepted. */
  DecodeInvalidNumbers = 8,
  /** Whether decoded arrays get a metatable, so that empty ones are encoded as arrays again. */
  MarksArrays = 9,
}

/** What `cjson.encode` does with NaN and infinity: an error, as they are, or null. */
export enum InvalidNumbers {
  Off = 0,
  On = 1,
  Null = 2,
}

/** How the keys and arguments of a call reach the code. */
export enum CallStyle {
  /** As the global variables KEYS and ARGV. */
  Script = 0,
  /** As two parameters, which the function may keep for later calls. */
  Function = 1,
  /** The same for a function without upvalues, which cannot keep them. */
  StatelessFunction = 2,
}

/** How a call of a script or function has ended. */
export enum CallEnd {
  /** The script's result is in the engine's replies. */
  Replied = 0,
  /** The script may not run. The error is in the engine's replies. */
  Refused = 1,
  // After the following ones, the host ends the script in the engine, and replies.
  /** The script has raised the value on top of the stack. */
  Raised = 2,
  /** The script has returned the table on top of the stack, which has the field `err`. */
  ReturnedError = 3,
  TooDeep = 4,
}

/** Why `redis.call` cannot pass its command to the engine. */
export enum CallProblem {
  NoScript = 0,
  NoArguments = 1,
  WrongType = 2,
  NoMemory = 3,
}
