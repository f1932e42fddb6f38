/** Helpers shared by all commands that modify the fields of a hash. */
import { Encoding, Notify, ValueType } from "../../abi";
import { Arg, slot } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { setPointer } from "../../keyspace/entry";
import { Journal } from "../../keyspace/journal";
import { addEntry, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { CurrentHash } from "../../structures/hash/fields";
import { lpEntryBytes } from "../../structures/listpack-element";

/** Prepares a change of the hash and returns its entry. If the key does not exist, adds one with space for `bytes`. */
export function beginChange(database: Database, known: usize, bytes: usize): usize {
  if (known != 0) {
    willChange(database, slot, known);
    return known;
  }
  CurrentHash.create(bytes);
  const key = Arg.ptr(1);
  const e = addEntry(database, slot, key, Arg.length(1), ValueType.Hash, Encoding.Listpack, -1, 0);
  setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  return e;
}

/** Completes a change: stores the hash's current address in the entry, and notifies subscribers. */
export function endChange(database: Database, e: usize, event: string): void {
  setPointer(e, CurrentHash.encoding, CurrentHash.ptr);
  notify(Notify.Hash, event, database.index, Arg.ptr(1), Arg.length(1));
}

/** Journals an HDEL of the fields at every `step`-th argument from `first` to before `end`. */
export function journalFieldDeletion(database: Database, first: u32, end: u32, step: u32): void {
  if (!Journal.begin(database.index, 2 + (end - first) / step)) return;
  Journal.word("HDEL");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  for (let i = first; i < end; i += step) Journal.bytes(Arg.ptr(i), Arg.length(i));
}

/** Journals a HPEXPIREAT of the fields at every second argument from `first` to before `end`. */
export function journalFieldExpiry(database: Database, at: i64, first: u32, end: u32): void {
  const count = (end - first) >> 1;
  if (!Journal.begin(database.index, 5 + count)) return;
  Journal.word("HPEXPIREAT");
  Journal.bytes(Arg.ptr(1), Arg.length(1));
  Journal.int(at);
  Journal.word("FIELDS");
  Journal.int(count);
  for (let i = first; i < end; i += 2) Journal.bytes(Arg.ptr(i), Arg.length(i));
}

/** Size in bytes of a listpack with all fields and values of the command, and the length of the longest of them. */
export let packedBytes: u64 = 0;
export let longestArgument: u32 = 0;

export function measure(from: u32, end: u32): void {
  packedBytes = 0;
  longestArgument = 0;
  for (let i = from; i < end; i++) {
    const length = Arg.length(i);
    packedBytes += lpEntryBytes(Arg.ptr(i), length);
    if (length > longestArgument) longestArgument = length;
  }
}

/** Maximum space in bytes that a new hash gets in advance. Larger ones become a table. */
export const FIRST_BYTES_MAX: u64 = 16384;
