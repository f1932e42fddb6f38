/**
 * The engine's copy of the command table, which the host fills at startup. Command names are looked up
 * case-insensitively.
 */

import { lower } from "./base/bytes";
import { ensureReplySpace, replyAt, setReplyAt } from "./base/frame";
import { alloc, canAllocate, free } from "./base/memory";
import { Command, CommandLimit } from "./command-ids";

/** One cache line. */
@unmanaged
export class CommandRow {
  id: u32;
  flags: u32;
  arity: i32;
  firstKey: i32;
  lastKey: i32;
  step: i32;
  /** The first eight bytes of the name in upper case, as one word. */
  head: u64;
  /** The name as the host has given it. */
  name: usize;
  nameLength: u32;
  /** Of a container: the row of its first subcommand. 0: the command is no container. */
  firstChild: usize;
  /** Of a subcommand: the container's row, and the next subcommand of the same container. */
  parent: usize;
  nextSibling: usize;
  /** Index of the row's `CommandStat` counters. Subcommands have their own. */
  stat: u32;
  /** The name has at most eight characters, all letters, so that `head` and the length identify it. */
  short: bool;
  /** `CommandGroup` */
  group: u8;

  /** Appends the full name to the reply: `get`, `config|get`. */
  writeName(): void {
    if (this.parent != 0) {
      changetype<CommandRow>(this.parent).writeName();
      ensureReplySpace(1);
      store<u8>(replyAt, 124);
      setReplyAt(replyAt + 1);
    }
    const length = min(this.nameLength, SHOWN_NAME_MAX);
    ensureReplySpace(length);
    memory.copy(replyAt, this.name, length);
    setReplyAt(replyAt + length);
  }
}

const ROW_BYTES: i32 = 64;
if (offsetof<CommandRow>() > <usize>ROW_BYTES) ERROR("a CommandRow must fit in its place");
/** How much of a name an error shows. */
const SHOWN_NAME_MAX: u32 = 128;
/** Open addressing, for top-level commands. */
const CELLS: u32 = 1024;
if (<u32>Command.Count * 2 > CELLS) ERROR("half of the cells must stay empty");
const cells: usize = memory.data(CELLS * 4, 16);
const rows: usize = memory.data(CommandLimit.Rows * ROW_BYTES, 64);
let rowCount: i32 = 0;
/** The names are here, unless rename-command has made them too long. */
const USUAL_NAMES_BYTES: u32 = 8192;
const usualNames: usize = memory.data(USUAL_NAMES_BYTES, 16);
let longNames: usize = 0;

/** Empties the table. Returns the address for the names of all new rows; 0 when memory is short. */
export function clearCommands(nameBytes: u32): usize {
  rowCount = 0;
  memory.fill(cells, 0, CELLS << 2);
  free(longNames);
  longNames = 0;
  if (nameBytes <= USUAL_NAMES_BYTES) return usualNames;
  if (canAllocate(nameBytes)) longNames = alloc(nameBytes);
  return longNames;
}

/** Returns the first eight bytes with letters in upper case, padded with zeros. */
function headOf(ptr: usize, length: u32): u64 {
  let head = load<u64>(ptr);
  if (length < 8) head &= ((<u64>1) << ((<u64>length) << 3)) - 1;
  return head & 0xdfdfdfdfdfdfdfdf;
}

function cellOf(head: u64, length: u32): u32 {
  const mixed = (head ^ ((<u64>length) << 56)) * 0x9e3779b97f4a7c15;
  return <u32>(mixed >> 54);
}

/**
 * Adds a row and returns its address. `parentPtr` is the row of a subcommand's container, or 0. `stat` is the index of
 * the row's counters, which for a top-level command is its id.
 */
export function addCommand(
  parentPtr: usize,
  stat: u32,
  group: u32,
  namePtr: usize,
  nameLength: u32,
  arity: i32,
  flags: u32,
  firstKey: i32,
  lastKey: i32,
  step: i32,
): usize {
  assert(rowCount < CommandLimit.Rows);
  const ptr = rows + <usize>(rowCount++ * ROW_BYTES);
  const row = changetype<CommandRow>(ptr);
  row.stat = stat;
  row.flags = flags;
  row.arity = arity;
  row.firstKey = firstKey;
  row.lastKey = lastKey;
  row.step = step == 0 ? 1 : step;
  row.head = headOf(namePtr, nameLength);
  row.name = namePtr;
  row.nameLength = nameLength;
  row.short = nameLength <= 8 && !hasPunctuation(row);
  row.firstChild = 0;
  row.parent = parentPtr;
  if (parentPtr == 0) enterCommand(row, group);
  else enterSubcommand(row, changetype<CommandRow>(parentPtr));
  return ptr;
}

function enterCommand(row: CommandRow, group: u32): void {
  row.id = row.stat;
  row.group = <u8>group;
  let cell = cellOf(row.head, row.nameLength);
  while (load<usize>(cells + ((<usize>cell) << 2)) != 0) cell = (cell + 1) & (CELLS - 1);
  store<usize>(cells + ((<usize>cell) << 2), changetype<usize>(row));
}

function enterSubcommand(row: CommandRow, container: CommandRow): void {
  row.id = container.id;
  row.group = container.group;
  row.nextSibling = container.firstChild;
  container.firstChild = changetype<usize>(row);
}

/** Returns the row of the container's subcommand with that name, or 0. */
export function findSubcommand(container: CommandRow, ptr: usize, length: u32): usize {
  for (let at = container.firstChild; at != 0; at = changetype<CommandRow>(at).nextSibling) {
    const row = changetype<CommandRow>(at);
    if (row.nameLength == length && sameIgnoringCase(row.name, ptr, length)) return at;
  }
  return 0;
}

/** Returns the row of the command with that name, or 0. Always reads 8 bytes from `ptr`, whatever the length. */
export function findCommand(ptr: usize, length: u32): usize {
  const head = headOf(ptr, length);
  let cell = cellOf(head, length);
  while (true) {
    const found = load<usize>(cells + ((<usize>cell) << 2));
    if (found == 0) return 0;
    const row = changetype<CommandRow>(found);
    if (row.head == head && row.nameLength == length) {
      if (row.short || sameIgnoringCase(row.name, ptr, length)) return found;
    }
    cell = (cell + 1) & (CELLS - 1);
  }
}

export function sameIgnoringCase(name: usize, ptr: usize, length: u32): bool {
  for (let i: u32 = 0; i < length; i++) {
    if (lower(load<u8>(name + i)) != lower(load<u8>(ptr + i))) return false;
  }
  return true;
}

/**
 * The mask in `headOf` also maps some punctuation to other characters, so names that contain any are compared in full.
 */
function hasPunctuation(row: CommandRow): bool {
  for (let i: u32 = 0; i < row.nameLength; i++) {
    const byte = lower(load<u8>(row.name + i));
    if (byte < 97 || byte > 122) return true;
  }
  return false;
}
