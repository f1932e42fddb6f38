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
}

/** Places of constant strings in the registry. The host puts them there. */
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
