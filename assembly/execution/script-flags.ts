/**
 * Stores the flags that scripts declare, so that a script is checked like a command with those flags. For example, a
 * read-only script may run during a write pause and on replicas. The engine needs its own copy because the checks run
 * before the host sees the command.
 */
import { ScriptFlag } from "../abi";
import { copyBytes, equalsWord } from "../base/bytes";
import { Arg } from "../base/frame";
import { alloc, canAllocate, free } from "../base/memory";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";
import { dictFind, dictInsertSearched, dictNew, dictRemoveFound } from "../structures/dict/dict";

/**
 * A record holds the key's length (u32), the flags (u32) and the key. The key is one byte, 1 for a function and 0 for a
 * script, followed by the name in lower case.
 */
const FLAGS_OFFSET: usize = 4;
const KEY_OFFSET: u32 = 8;
const KEY_BYTES_MAX: u32 = 256;
/** An upper bound of the memory needed to insert one record, including any growth of the table. */
const INSERT_BYTES: usize = 1 << 16;

const keyPtr: usize = memory.data(KEY_BYTES_MAX + 16, 16);
let declarations: usize = 0;

function findRecord(isFunction: bool, name: usize, length: u32): usize {
  if (declarations == 0 || length >= KEY_BYTES_MAX) return 0;
  store<u8>(keyPtr, isFunction ? 1 : 0);
  // Setting bit 5 converts letters to lower case. It causes no collisions among letters, digits and underscores.
  for (let i: u32 = 0; i < length; i++) store<u8>(keyPtr + i, load<u8>(name + i) | 32, 1);
  return dictFind(declarations, keyPtr, length + 1);
}

/**
 * Sets the `ScriptFlag` bits of a function, or of a script by its SHA-1; 0 removes them. They are not kept if the name
 * is very long or memory is short. `scriptBegin` checks them in any case.
 */
export function scriptDeclare(isFunction: bool, name: usize, length: u32, flags: u32): void {
  if (findRecord(isFunction, name, length) != 0) free(dictRemoveFound(declarations));
  if (flags == 0 || length >= KEY_BYTES_MAX || !canAllocate(INSERT_BYTES)) return;
  if (declarations == 0) declarations = dictNew(KEY_OFFSET);
  findRecord(isFunction, name, length);
  const record = alloc(KEY_OFFSET + length + 1);
  store<u32>(record, length + 1);
  store<u32>(record, flags, FLAGS_OFFSET);
  copyBytes(record + KEY_OFFSET, keyPtr, length + 1);
  dictInsertSearched(declarations, record);
}

/** Extracts the flags that the checks need from a script's shebang line. Validating that line is left to the host. */
function shebangFlags(text: usize, length: u32): u32 {
  if (length < 2 || !equalsWord(text, 2, "#!")) return 0;
  let flags: u32 = ScriptFlag.Declared;
  for (let at: u32 = 0; at < length && load<u8>(text + at) != 10; at++) {
    if (beginsWith(text + at, length - at, "no-writes")) flags |= ScriptFlag.NoWrites;
    if (beginsWith(text + at, length - at, "allow-oom")) flags |= ScriptFlag.AllowOom;
    if (beginsWith(text + at, length - at, "allow-stale")) flags |= ScriptFlag.AllowStale;
  }
  return flags;
}

function beginsWith(text: usize, length: u32, word: string): bool {
  return equalsWord(text, min<u32>(length, word.length), word);
}

function declaredFlags(id: u32): u32 {
  if (id == Command.Eval || id == Command.Eval_Ro) return shebangFlags(Arg.ptr(1), Arg.length(1));
  const isFunction = id == Command.FCall || id == Command.FCall_Ro;
  const record = findRecord(isFunction, Arg.ptr(1), Arg.length(1));
  return record == 0 ? 0 : load<u32>(record, FLAGS_OFFSET);
}

export function runsScript(row: CommandRow): bool {
  return <i32>row.id >= Command.Eval && <i32>row.id <= Command.FCall_Ro;
}

/** Returns the `CommandFlag` bits of the current command, which runs a script. */
export function scriptCommandFlags(row: CommandRow): u32 {
  const declared = declaredFlags(row.id);
  if (declared == 0) return row.flags;
  let flags = row.flags & ~(CommandFlag.Stale | CommandFlag.MayReplicate);
  if ((declared & ScriptFlag.AllowStale) != 0) flags |= CommandFlag.Stale;
  if ((declared & ScriptFlag.NoWrites) != 0) return flags;
  if ((declared & ScriptFlag.AllowOom) == 0) flags |= CommandFlag.DenyOom;
  return flags | CommandFlag.Write;
}
