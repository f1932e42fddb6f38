/**
 * Helpers shared by the JSON commands. A command reports an error by setting `Fault`, and the error then replaces any
 * partial reply.
 */
import { Encoding, Notify, ValueType } from "../../abi";
import { compareBytes } from "../../base/bytes";
import { Arg, argc, dropReply, replyLost, slot } from "../../base/frame";
import { Entry, setPointer } from "../../keyspace/entry";
import { isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import {
  addEntry,
  currentDatabase,
  lookupRead,
  lookupWrite,
  slotOf,
  willChange,
} from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import {
  NOT_INTEGER,
  replyArray,
  replyBulkSpace,
  replyDouble,
  replyInt,
  replyNull,
  SYNTAX,
  WRONG_TYPE,
} from "../../protocol/reply";
import { noteModuleType } from "../../rdb/later-values";
import { Build } from "../../structures/json/build";
import { jsonFree } from "../../structures/json/document";
import { applyEdits, Edits, planEdits } from "../../structures/json/edit";
import { findMatches, Match } from "../../structures/json/find";
import { floatOf, integerOf, isInt64 } from "../../structures/json/number";
import { parseJson } from "../../structures/json/parse";
import { compilePath, Path } from "../../structures/json/path";
import { Fault, TOO_DEEP, Work } from "../../structures/json/scratch";
import { Text } from "../../structures/json/text";
import { JSON_DEPTH_MAX, Json, Kind } from "../../structures/json/value";
import { DirtyCount } from "../dirty";

export const NO_KEY = "ERR could not perform this operation on a key that doesn't exist";
export const NO_PATH = "ERR Path does not exist";
export const ANY_KIND: i32 = -1;

/** Compiles the path in this argument. A missing one is the old path of the root. */
export function pathArgument(index: u32): bool {
  if (index < argc) return compilePath(Arg.ptr(index), Arg.length(index));
  Path.first = 0;
  Path.isOld = true;
  return true;
}

export function compareArguments(left: u32, right: u32): i32 {
  return compareBytes(Arg.ptr(left), Arg.length(left), Arg.ptr(right), Arg.length(right));
}

export function hasAtMost(count: u32): bool {
  return argc <= count || Fault.set(SYNTAX);
}

export function integerArgument(index: u32, absent: i64): i64 {
  if (index >= argc) return absent;
  if (parseInt64(Arg.ptr(index), <i32>Arg.length(index))) return parsedInt64();
  Fault.set(NOT_INTEGER);
  return absent;
}

/** The values among the arguments, one after the other in `Scratch.values`. */
export class Given {
  static offset: u32 = 0;
  static length: u32 = 0;
  static count: u32 = 0;

  static parse(first: u32, count: u32): bool {
    Given.offset = Build.offset;
    Given.count = count;
    Build.depth = 0;
    for (let i = first; i < first + count && !Fault.any; i++) parseJson(Arg.ptr(i), Arg.length(i));
    Given.length = Build.offset - Given.offset;
    Work.allowFor(Given.length);
    return !Fault.any;
  }

  @inline static get value(): usize {
    return Build.at(Given.offset);
  }

  /** Checks that they may be inside of so many containers. */
  static fitAt(depth: u32): bool {
    return depth + Build.depth <= JSON_DEPTH_MAX || Fault.set(TOO_DEEP);
  }
}

/** The key that was looked up last. */
export class Doc {
  static argument: u32 = 0;
  static keySlot: u32 = 0;
  /** 0: the key does not exist. */
  static entry: usize = 0;

  @inline static get root(): usize {
    return Entry.pointer(Doc.entry);
  }

  /** Returns whether the key exists, and is a document. */
  static lookUp(argument: u32, isWrite: bool): bool {
    const key = Arg.ptr(argument);
    const length = Arg.length(argument);
    const database = currentDatabase();
    Doc.argument = argument;
    Doc.keySlot = argument == 1 ? slot : slotOf(key, length);
    Doc.entry = isWrite
      ? lookupWrite(database, Doc.keySlot, key, length)
      : lookupRead(database, Doc.keySlot, key, length);
    return Doc.entry != 0 && Entry.type(Doc.entry) == ValueType.Json;
  }

  /** As `lookUp`, but another type is a fault. Returns false after any fault. */
  static open(argument: u32, isWrite: bool): bool {
    if (Fault.any) return false;
    if (Doc.lookUp(argument, isWrite)) Work.allowFor(Json.size(Doc.root));
    else if (Doc.entry != 0) Fault.set(WRONG_TYPE);
    return Doc.entry != 0 && !Fault.any;
  }

  /** Finds the matches of the current path in the first key, which must exist. */
  static search(isWrite: bool): bool {
    return Doc.open(1, isWrite) ? findMatches(Doc.root) : Fault.set(NO_KEY);
  }

  /** Applies the edits. Returns whether the document has changed. */
  static change(): bool {
    // A client must not lose an element with its reply.
    if (Fault.any || Edits.count == 0 || (replyLost && !isReplayed())) return false;
    if (!planEdits(Doc.root)) return false;
    willChange(currentDatabase(), Doc.keySlot, Doc.entry);
    setPointer(Doc.entry, Encoding.Json, applyEdits(Doc.root));
    return !Fault.any;
  }

  /** Gives the key a new document. It keeps its expiry time. */
  static put(document: usize): void {
    const database = currentDatabase();
    if (Doc.entry == 0) {
      const key = Arg.ptr(Doc.argument);
      Doc.entry = addEntry(
        database,
        Doc.keySlot,
        key,
        Arg.length(Doc.argument),
        ValueType.Json,
        Encoding.Json,
        -1,
        0,
      );
    } else {
      willChange(database, Doc.keySlot, Doc.entry);
      jsonFree(Doc.root);
    }
    setPointer(Doc.entry, Encoding.Json, document);
  }

  static announce(event: string): void {
    notify(
      Notify.Module,
      event,
      currentDatabase().index,
      Arg.ptr(Doc.argument),
      Arg.length(Doc.argument),
    );
    DirtyCount.increment();
    noteModuleType(ValueType.Json);
  }

  /** Ends a command that has changed its only key. */
  static record(event: string): void {
    Doc.announce(event);
    Journal.verbatim(currentDatabase().index);
  }

  static commit(event: string): bool {
    const isChanged = Doc.change();
    if (isChanged) Doc.record(event);
    return isChanged;
  }
}

/** Sets the fault of an old path that has no match of these kinds. */
export function refuseMatches(kinds: i32): void {
  if (Match.count == 0) Fault.set(NO_PATH);
  else if (kinds == Kind.Array) Fault.set("WRONGTYPE wrong type of path value - expected array");
  else if (kinds == Kind.Object) Fault.set("WRONGTYPE wrong type of path value - expected object");
  else if (kinds == Kind.String) Fault.set("WRONGTYPE wrong type of path value - expected string");
  else if (kinds == Kind.Boolean)
    Fault.set("WRONGTYPE wrong type of path value - expected boolean");
  else Fault.set("WRONGTYPE wrong type of path value - expected a number");
}

/**
 * Lets `visit` reply for each match of these kinds. A path with `$` gets an array, with null for other kinds. An old
 * path gets only the last reply.
 */
function visitMatches(kinds: i32, visit: (match: Match) => void): void {
  let hasFound = false;
  if (!Path.isOld) replyArray(Match.count);
  for (let i: u32 = 0; i < Match.count && !Fault.any; i++) {
    if ((Json.kind(Match.at(i).value) & kinds) != 0) {
      if (Path.isOld) dropReply();
      hasFound = true;
      visit(Match.at(i));
    } else if (!Path.isOld) replyNull();
  }
  if (Path.isOld && !hasFound) refuseMatches(kinds);
}

/** An old path reads its first match. */
export function readMatches(kinds: i32, visit: (match: Match) => void): void {
  if (Path.isOld && Match.count > 1) Match.keep(1);
  visitMatches(kinds, visit);
}

/** Runs a write whose `visit` adds the edits for one match. */
export function changeMatches(kinds: i32, visit: (match: Match) => void, event: string): void {
  if (!Doc.search(true)) return;
  visitMatches(kinds, visit);
  Doc.commit(event);
}

const TEXT_BYTES_MAX: i64 = 512 << 20;

/** Replies with the text that `write` makes. */
export function replyText(write: () => void): void {
  if (Text.measure(write, min(Work.left, TEXT_BYTES_MAX >> 4) << 4)) replyMeasured();
  else Fault.set("ERR the JSON text of the matched values is too long. Use a more specific path");
}

export function replyValueText(value: usize): void {
  Text.measureValue(value);
  replyMeasured();
}

function replyMeasured(): void {
  const length = <u32>Text.length;
  if (!Work.spend(length >> 4)) return;
  const at = replyBulkSpace(length);
  if (at != 0) Text.copyTo(at);
}

/** An integer of RESP has a sign, so a larger one is sent as its digits. */
export function replyNumber(value: usize): void {
  if (isInt64(value)) replyInt(integerOf(value));
  else if (Json.kind(value) == Kind.Float) replyDouble(floatOf(value));
  else replyValueText(value);
}
