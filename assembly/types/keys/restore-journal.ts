/**
 * Journals RESTORE in a form that every server can replay. A replica or a reader of the append-only file may be Redis
 * or Valkey. Each rejects the other's payloads, and Redis 7.0 rejects all newer ones, so such a value is re-encoded in
 * the format of Redis 7.0. A hash with expiring fields has no format that both can read, so it is journaled as the
 * commands that create it.
 */
import { Family, ValueType } from "../../abi";
import { Arg, argc, journalOn, Streams } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { Journal, journalAppend } from "../../keyspace/journal";
import { commandEnd } from "../../keyspace/journal-slots";
import { RDB_VERSION, RdbType } from "../../rdb/format";
import { isLaterValue, noteModuleType } from "../../rdb/later-values";
import { beginPayloadPart, FOOTER_BYTES, writePayload } from "../../rdb/payload";
import { FEWER_FLAGS_VERSION } from "../../rdb/series-versions";
import { RdbWriter } from "../../rdb/writer";
import { rewriteEntry } from "../../rewrite/entry";

/** What the output region holds for the journal. */
enum Prepared {
  Nothing = 0,
  Payload = 1,
  Commands = 2,
}

let prepared: Prepared = Prepared.Nothing;

/** Called before the entry is stored. A part of a value is journaled as it is. Returns false when memory is short. */
export function prepareRestoreJournal(e: usize, isPart: bool): bool {
  prepared = Prepared.Nothing;
  noteModuleType(Entry.type(e));
  if (!journalOn || isPart) return true;
  if (isOldPayload(Arg.ptr(3), Arg.length(3)) && !isEarlySeries(e, Arg.ptr(3))) return true;
  if (Entry.type(e) == ValueType.Hash && isLaterValue(e)) {
    prepared = Prepared.Commands;
    beginPayloadPart(Family.Redis);
    rewriteEntry(e);
  } else {
    prepared = Prepared.Payload;
    writePayload(e, Family.Redis);
  }
  // The quarter is for what precedes each command: see `setJournalTargets`.
  const length = Streams.output.length;
  const bytes = length + (length >> 2) + Entry.keyLength(e);
  if (!RdbWriter.failed && Journal.reserve(bytes)) return true;
  Streams.output.clear();
  return false;
}

/**
 * A time series in one of these versions may take its duplicate policy from the server that loads it, so a replica
 * could give it another one. The version is the last byte of the module's identity.
 */
function isEarlySeries(e: usize, payload: usize): bool {
  return Entry.type(e) == ValueType.Series && <u32>load<u8>(payload, 9) < FEWER_FLAGS_VERSION;
}

function isOldPayload(payload: usize, length: u32): bool {
  const footer = payload + length - FOOTER_BYTES;
  const isOldType = <u32>load<u8>(payload) <= <u32>RdbType.StreamListpacks2;
  return isOldType && <u32>load<u16>(footer) <= RDB_VERSION && load<u64>(footer, 2) != 0;
}

/** Journals the command, with an absolute time instead of a relative one. */
export function journalRestore(database: i32, relative: bool, expireAt: i64): void {
  const output = Streams.output;
  if (prepared == Prepared.Commands) {
    Journal.keyed(database, "DEL", Arg.ptr(1), Arg.length(1));
    appendCommands(database, output.base, output.base + output.length);
  } else if (Journal.begin(database, relative ? argc + 1 : argc)) {
    for (let i: u32 = 0; i < argc; i++) {
      if (i == 2 && relative) Journal.int(expireAt);
      else if (i == 3 && prepared == Prepared.Payload)
        Journal.bytes(output.base, <u32>output.length);
      else Journal.bytes(Arg.ptr(i), Arg.length(i));
    }
    if (relative) Journal.word("ABSTTL");
  }
  if (prepared != Prepared.Nothing) output.clear();
}

function appendCommands(database: i32, start: usize, end: usize): void {
  for (let at = start; at < end;) {
    const next = commandEnd(at);
    journalAppend(database, at, <u32>(next - at));
    at = next;
  }
}
