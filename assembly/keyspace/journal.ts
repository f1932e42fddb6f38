/**
 * The journal: all writes that changed data, as RESP commands in canonical form. Replicas and the append-only file
 * receive exactly these bytes. SELECT precedes the first write to another database. MULTI and EXEC enclose a unit (one
 * command, or one EXEC) with more than one write, as in Redis.
 */

import { Frame, JournalTarget } from "../abi";
import { copyBytes, writeText } from "../base/bytes";
import { Arg, argc, holdJournal, journalOn, publishFrame, Streams, setFrame } from "../base/frame";
import { writeInt64, writeUint64 } from "../protocol/number";

const CRLF: u16 = 0x0a0d;
const MULTI_BYTES: u32 = 15;

/** Database that is selected in the replication stream; -1: unknown. */
let selected: i32 = -1;
/** The offset in the journal at which the open unit starts, and the number of commands in that unit. */
let unitStart: u32 = 0;
let unitCount: u32 = 0;
let inUnit: bool = false;
/** The number of commands that the engine has journaled. It wraps around. */
export let journaledCount: u32 = 0;
/** Sum of `JournalTarget` bits. */
export let journalTargets: u32 = JournalTarget.All;

/** How many bytes of the journal `slot-writes.ts` has recorded. */
export let markedLength: usize = 0;

export function setMarkedLength(length: usize): void {
  markedLength = length;
}

/**
 * Sets whether the following commands go to replicas, the append-only file, or both. Unless a command goes to both, it
 * is preceded by a line `:<targets>`, which the host removes in `src/node/journal/targets.ts`.
 */
export function setJournalTargets(targets: u32): void {
  journalTargets = targets;
}

/** Begins a unit. Replicas execute all its commands, up to `endUnit`, as one transaction. */
export function beginUnit(): void {
  if (!journalOn) return;
  inUnit = true;
  holdJournal(true);
  unitCount = 0;
  unitStart = <u32>Streams.journal.length;
}

/** Ends the unit. Appends EXEC when it has more than one command. */
export function endUnit(): void {
  if (!inUnit) return;
  inUnit = false;
  holdJournal(false);
  if (unitCount > 1) Journal.literal("*1\r\n$4\r\nEXEC\r\n");
}

/** Returns whether the current or last unit has a command. */
export function hasUnitWritten(): bool {
  return unitCount != 0;
}

/** Inserts MULTI before the first command of the unit. Called when the second one begins. */
function wrapUnit(): void {
  const stream = Streams.journal;
  stream.spaceFor(MULTI_BYTES);
  const start = stream.base + unitStart;
  memory.copy(start + MULTI_BYTES, start, stream.length - unitStart);
  writeText(start, "*1\r\n$5\r\nMULTI\r\n");
  stream.length += MULTI_BYTES;
}

/** Returns the database that is selected in the replication stream; -1: a SELECT will precede the next write. */
export function journalDatabase(): i32 {
  return selected;
}

export function journalForgetDatabase(): void {
  selected = -1;
}

/** Returns the length of the journal in bytes, not counting a unit that is still open. */
export function completeLength(): usize {
  return inUnit ? <usize>unitStart : Streams.journal.length;
}

export function journalWholeLength(): u32 {
  return <u32>Streams.journal.length;
}

/**
 * Shortens the journal length that the host sees, so that it excludes the open unit. This lasts until the next call
 * into the engine.
 */
export function journalShowComplete(): void {
  setFrame(Frame.JournalLength, <u32>completeLength());
}

/** Empties the journal, except for the commands of a unit that is still open. */
export function clearJournal(): void {
  const stream = Streams.journal;
  if (inUnit) {
    stream.length -= unitStart;
    memory.copy(stream.base, stream.base + unitStart, stream.length);
    unitStart = 0;
  } else stream.clear();
  markedLength = 0;
  publishFrame();
}

/** Additional space for SELECT, MULTI, EXEC and the headers of a DEL. */
const AROUND_BYTES: usize = 512;

export class Journal {
  /**
   * Reserves space for commands of `bytes` in total, so that writing them cannot fail. Returns false when memory is
   * short.
   */
  static reserve(bytes: usize): bool {
    return !journalOn || Streams.journal.reserve(bytes + AROUND_BYTES);
  }

  /** Begins a command of `count` arguments, including its name. Returns false when the journal is off. */
  static begin(database: i32, count: u32): bool {
    if (!journalOn) return false;
    journaledCount++;
    if (inUnit && ++unitCount == 2) wrapUnit();
    if (database != selected && database >= 0) Journal.select(database);
    if (journalTargets != JournalTarget.All) Journal.header(58, journalTargets);
    Journal.header(42, count);
    return true;
  }

  static select(database: i32): void {
    selected = database;
    Journal.header(42, 2);
    Journal.literal("$6\r\nSELECT\r\n");
    Journal.int(database);
    // A SELECT before the first command stays outside of the transaction: MULTI follows it, as in Redis.
    if (unitCount == 1) unitStart = <u32>Streams.journal.length;
  }

  static header(kind: u8, value: u64): void {
    const stream = Streams.journal;
    const at = stream.spaceFor(32);
    store<u8>(at, kind);
    const length = <u32>writeUint64(at + 1, value);
    store<u16>(at + 1 + length, CRLF);
    stream.length += length + 3;
  }

  static literal(text: string): void {
    const stream = Streams.journal;
    stream.length += writeText(stream.spaceFor(text.length), text);
  }

  static bytes(ptr: usize, length: u32): void {
    Journal.header(36, length);
    const stream = Streams.journal;
    const at = stream.spaceFor(<usize>length + 2);
    copyBytes(at, ptr, length);
    store<u16>(at + length, CRLF);
    stream.length += length + 2;
  }

  static word(text: string): void {
    const stream = Streams.journal;
    Journal.header(36, text.length);
    const at = stream.spaceFor(<usize>text.length + 2);
    const length = writeText(at, text);
    store<u16>(at + length, CRLF);
    stream.length += length + 2;
  }

  static int(value: i64): void {
    const stream = Streams.journal;
    const at = stream.spaceFor(64);
    const digits = <u32>writeInt64(at + 5, value);
    store<u8>(at, 36);
    if (digits < 10) {
      store<u8>(at + 1, <u8>(48 + digits));
      store<u16>(at + 2, CRLF);
      writeInt64(at + 4, value);
      store<u16>(at + 4 + digits, CRLF);
      stream.length += digits + 6;
    } else {
      store<u8>(at + 1, <u8>(48 + digits / 10));
      store<u8>(at + 2, <u8>(48 + (digits % 10)));
      store<u16>(at + 3, CRLF);
      store<u16>(at + 5 + digits, CRLF);
      stream.length += digits + 7;
    }
  }

  /** Appends a command whose only argument is a key. */
  @inline static keyed(database: i32, name: string, key: usize, length: u32): void {
    if (!Journal.begin(database, 2)) return;
    Journal.word(name);
    Journal.bytes(key, length);
  }

  /** Appends the current command unchanged. */
  static verbatim(database: i32): void {
    if (!Journal.begin(database, argc)) return;
    for (let i: u32 = 0; i < argc; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
}

/** Appends a command that the host has in RESP form. Returns 0 when memory is short. */
export function journalAppend(database: i32, ptr: usize, length: u32): i32 {
  if (!journalOn) return 1;
  if (!Journal.reserve(length)) return 0;
  if (inUnit && ++unitCount == 2) wrapUnit();
  if (database >= 0 && database != selected) Journal.select(database);
  if (journalTargets != JournalTarget.All) Journal.header(58, journalTargets);
  const stream = Streams.journal;
  copyBytes(stream.spaceFor(length), ptr, length);
  stream.length += length;
  publishFrame();
  return 1;
}
