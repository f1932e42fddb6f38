/**
 * BF.ADD, BF.MADD and BF.INSERT. All three are journaled as a BF.MADD of the items up to the first one that was
 * refused.
 */

import { ValueType } from "../../abi";
import { Arg, argc, slot } from "../../base/frame";
import { alloc, canAllocate, free } from "../../base/memory";
import { Entry } from "../../keyspace/entry";
import { isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, rejectType, willChange } from "../../keyspace/keyspace";
import {
  NO_MEMORY,
  replyArray,
  replyBoolean,
  replyError,
  replyOutOfMemory,
  replySyntaxError,
} from "../../protocol/reply";
import {
  addLayer,
  addMissed,
  draft,
  draftLayer,
  Filter,
  filterHas,
  LAYERS_MAX,
} from "../../structures/bloom/filter";
import { countChange, findForWrite, mayTake, NOT_FOUND, rejectUnfinished } from "./common";
import { createFilter, TOO_LARGE, Wanted } from "./create";

/** What became of an item. The command ends at the first that is neither known nor added. */
enum Outcome {
  Known = 0,
  Added = 1,
  Full = 2,
  TooLarge = 3,
  NoMemory = 4,
}

export function bfAdd(isList: bool): void {
  Wanted.useDefaults();
  addItems(2, isList, true);
}

/**
 * BF.INSERT key [CAPACITY capacity] [ERROR rate] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]
 */
export function bfInsert(): void {
  Wanted.useDefaults();
  let mayCreate = true;
  let isFixed = false;
  // Each option is followed by at least ITEMS and one item.
  for (let i: u32 = 2; i + 1 < argc; i++) {
    let isValid = true;
    if (Arg.is(i, "items")) {
      if (isFixed) Wanted.expansion = 0;
      addItems(i + 1, true, mayCreate);
      return;
    }
    if (Arg.is(i, "nocreate")) mayCreate = false;
    else if (Arg.is(i, "nonscaling")) isFixed = true;
    else if (Arg.is(i, "capacity")) isValid = Wanted.parseCapacity(++i);
    else if (Arg.is(i, "error")) isValid = Wanted.parseErrorRate(++i);
    else if (Arg.is(i, "expansion")) isValid = Wanted.parseExpansion(++i);
    else break;
    if (!isValid) return;
  }
  replySyntaxError();
}

function addItems(first: u32, isList: bool, mayCreate: bool): void {
  let e = findForWrite();
  if (rejectType(e, ValueType.Bloom) || (e != 0 && rejectUnfinished(e))) return;
  if (!canAllocate(argc)) {
    replyOutOfMemory();
    return;
  }
  // The length of the reply is known only at the end.
  const outcomes = alloc(argc);
  if (e == 0 && mayCreate) e = createFilter();
  else if (e == 0) replyError(NOT_FOUND);
  if (e != 0) {
    const end = addEach(e, first, outcomes);
    // The host notices a failed write of a primary or a file only if the whole reply is an error.
    const isAlone = isReplayed() && <i32>load<u8>(outcomes + end - 1) > Outcome.Full;
    if (isList && !isAlone) replyArray(end - first);
    for (let i = isAlone ? end - 1 : first; i < end; i++) replyOutcome(load<u8>(outcomes + i));
  }
  free(outcomes);
}

/** Notes the outcome for each argument. Returns the index after the last one that has an outcome. */
function addEach(e: usize, first: u32, outcomes: usize): u32 {
  let addedEnd = first;
  let end = first;
  while (end < argc) {
    const outcome = addItem(e, end, addedEnd != first);
    store<u8>(outcomes + end++, outcome);
    if (outcome == Outcome.Added) addedEnd = end;
    else if (outcome != Outcome.Known) break;
  }
  if (addedEnd != first && Journal.begin(currentDatabase().index, 2 + addedEnd - first)) {
    Journal.word("BF.MADD");
    Journal.bytes(Arg.ptr(1), Arg.length(1));
    for (let i = first; i < addedEnd; i++) Journal.bytes(Arg.ptr(i), Arg.length(i));
  }
  return end;
}

function addItem(e: usize, index: u32, hasChanged: bool): Outcome {
  const filter = Filter.at(Entry.pointer(e));
  if (filterHas(filter, Arg.ptr(index), Arg.length(index))) return Outcome.Known;
  const last = filter.last;
  const isFull = last.items >= last.capacity;
  if (isFull) {
    if (filter.isFixed) return Outcome.Full;
    const capacity = <f64>last.capacity * <f64>filter.expansion;
    if (filter.layerCount == LAYERS_MAX || !draftLayer(capacity, last.errorRate / 2))
      return Outcome.TooLarge;
    if (!mayTake(draft.length)) return Outcome.NoMemory;
  }
  if (!hasChanged) willChange(currentDatabase(), slot, e);
  if (isFull && !addLayer(filter, draft, 0)) return Outcome.NoMemory;
  addMissed(filter);
  countChange();
  return Outcome.Added;
}

function replyOutcome(outcome: Outcome): void {
  if (outcome == Outcome.NoMemory) replyError(NO_MEMORY);
  else if (outcome == Outcome.TooLarge) replyError(TOO_LARGE);
  // Redis replicates the command as it was sent. It has refused this item, too, so the filters are equal.
  else if (outcome == Outcome.Full && !isReplayed()) replyError("ERR non scaling filter is full");
  else replyBoolean(outcome == Outcome.Added);
}
