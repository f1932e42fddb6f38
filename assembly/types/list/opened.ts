/**
 * Gives the list commands a quicklist for an entry, whichever encoding it has (`structures/list/packed.ts`). The lists
 * that a command has opened for writing are packed again when it ends.
 */
import { Encoding } from "../../abi";
import { Entry, setPointer } from "../../keyspace/entry";
import { packList, unpackList, viewList } from "../../structures/list/packed";

/** The entries that the current command has opened, or 0. Only a move from one list to another opens two. */
let first: usize = 0;
let second: usize = 0;

/** Returns the entry's list for reading. It is valid until another list is read. */
export function readList(e: usize): usize {
  return viewList(Entry.encoding(e), Entry.pointer(e));
}

/** Returns the entry's list for writing. It is valid until `closeLists`. */
export function openList(e: usize): usize {
  if (Entry.encoding(e) == Encoding.Listpack) {
    setPointer(e, Encoding.Quicklist, unpackList(Entry.pointer(e)));
  }
  if (first == 0) first = e;
  else if (e != first) second = e;
  return Entry.pointer(e);
}

/** Must be called before the entry of an opened list is deleted. */
export function forgetList(e: usize): void {
  if (e == first) first = 0;
  if (e == second) second = 0;
}

export function closeLists(): void {
  if (first != 0) packEntry(first);
  if (second != 0) packEntry(second);
  first = 0;
  second = 0;
}

/** Packs the quicklist of the entry if it is short. */
function packEntry(e: usize): void {
  const lp = packList(Entry.pointer(e));
  if (lp != 0) setPointer(e, Encoding.Listpack, lp);
}
