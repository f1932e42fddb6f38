/** JSON.MERGE, after RFC 7396. */

import { Arg, argc } from "../../base/frame";
import { SYNTAX } from "../../protocol/reply";
import { Build } from "../../structures/json/build";
import { memberOf, outlineOf } from "../../structures/json/document";
import { Edits } from "../../structures/json/edit";
import { Match } from "../../structures/json/find";
import { Names } from "../../structures/json/names";
import { Fault, Scratch, sortedTable, Work } from "../../structures/json/scratch";
import { Json, Kind, Tag } from "../../structures/json/value";
import { Doc, Given, pathArgument } from "./common";
import { checkValueFormat, replaceMatches, setOrAdd } from "./set";

/** A smaller object is written anew. */
const EDITED_BYTES_MIN: u32 = 4096;
/** So many names may be looked up in an object without an outline. */
const SCANNED_NAMES_MAX: u32 = 64;

export function jsonMerge(): void {
  for (let i: u32 = 4; i < argc; i += 2) {
    if (Arg.is(i, "format") && i + 1 < argc) checkValueFormat(i + 1);
    else Fault.set(SYNTAX);
  }
  if (!pathArgument(2) || !Given.parse(3, 1)) return;
  setOrAdd(true, Json.isObject(Given.value) ? mergeMatches : replaceMatches, "json.merge");
}

function compareMatches(left: u32, right: u32): i32 {
  return <i32>(Match.at(left).value - Match.at(right).value);
}

function mergeMatches(): void {
  const order = sortedTable(Match.count, compareMatches);
  let previous: usize = 0;
  for (let i: u32 = 0; i < Match.count && !Fault.any; i++) {
    const match = Match.at(load<u32>(Scratch.tables.word(order, i)));
    if (match.value == previous) continue;
    // The result would depend on which of the two comes first.
    if (previous != 0 && match.value < Json.end(previous))
      Fault.set("ERR an object cannot be merged into matches that contain each other");
    previous = match.value;
    if (Given.fitAt(match.depth)) mergeInto(match.parent, match.value, Given.offset);
  }
}

/** Adds the edits for one value. The patch is known by its offset, because its buffer grows. */
function mergeInto(parent: usize, target: usize, patch: u32): void {
  if (isWorthEditing(target, Build.at(patch))) editMembers(target, patch);
  else if (reserveFor(Json.size(target), patch)) {
    const merged = Build.offset;
    merge(target, Build.at(patch));
    Edits.replaceValue(parent, target, merged);
  }
}

function isWorthEditing(target: usize, patch: usize): bool {
  if (!Json.isObject(target) || !Json.isObject(patch) || Json.size(target) < EDITED_BYTES_MIN)
    return false;
  const names = Json.count(patch);
  if (names <= SCANNED_NAMES_MAX) return true;
  return names * 4 < Json.count(target) && outlineOf(Doc.root, target) != 0;
}

/** The patch must not move during `merge`. A merged header exceeds its two sources by at most 2 bytes. */
function reserveFor(targetSize: u32, patch: u32): bool {
  const size = Json.size(Build.at(patch));
  return Work.spend(size >> 4) && Scratch.values.reserve(targetSize + size + min(targetSize, size));
}

/** Changes the members that exist, and then adds the others in one edit, which may be empty. */
function editMembers(object: usize, patch: u32): void {
  const missing = Scratch.tables.length;
  const end = patch + Json.size(Build.at(patch));
  let name = patch + <u32>(Json.body(Build.at(patch)) - Build.at(patch));
  while (name < end && !Fault.any) {
    const change = name + Json.size(Build.at(name));
    const start = memberOf(Doc.root, object, Build.at(name));
    if (Json.tag(Build.at(change)) == Tag.Null) {
      if (start != 0) Edits.remove(object, start, Json.skip(start, 2), 1);
    } else if (start != 0) mergeInto(object, Json.end(start), change);
    else if (Scratch.tables.reserve(4)) store<u32>(Scratch.tables.take(4), name);
    name = change + Json.size(Build.at(change));
  }
  const count = (Scratch.tables.length - missing) >> 2;
  const added = Build.offset;
  for (let i: u32 = 0; i < count && (i > 0 ? !Fault.any : reserveFor(0, patch)); i++) {
    const member = Build.at(load<u32>(Scratch.tables.word(missing, i)));
    mergeMember(member, 0, Json.end(member));
  }
  Edits.insert(object, Json.end(object), added, Build.offset - added, count);
  Scratch.tables.length = missing;
}

/** Appends the result. `target` may be 0. */
function merge(target: usize, patch: usize): void {
  if (!Json.isObject(patch)) {
    Build.copy(patch);
    return;
  }
  const start = Build.open(Kind.Object);
  const table = Names.of(patch, Json.count(patch));
  let count: u32 = 0;
  if (target != 0 && Json.isObject(target)) {
    const end = Json.end(target);
    for (let name = Json.body(target); name < end && !Fault.any; name = Json.skip(name, 2))
      count += mergeMember(name, Json.end(name), Names.take(table, patch, name));
  }
  for (let name = Json.body(patch); name < Json.end(patch) && !Fault.any; name = Json.skip(name, 2))
    count += mergeMember(name, 0, Names.take(table, patch, name));
  Names.drop(table);
  Build.close(start, count);
}

/** Either value may be 0. Returns 1 if the result has the member. */
function mergeMember(name: usize, old: usize, change: usize): u32 {
  if (change == 0 ? old == 0 : Json.tag(change) == Tag.Null) return 0;
  Build.copy(name);
  if (change == 0) Build.copy(old);
  else merge(old, change);
  return 1;
}
