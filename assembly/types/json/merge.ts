/** JSON.MERGE, after RFC 7396. */
import { Build } from "../../structures/json/build";
import { Edits } from "../../structures/json/edit";
import { Match } from "../../structures/json/find";
import { Names } from "../../structures/json/names";
import { Fault, Scratch, sortedTable, Work } from "../../structures/json/scratch";
import { Json, Kind, Tag } from "../../structures/json/value";
import { Given, pathArgument } from "./common";
import { replaceMatches, setOrAdd } from "./set";

export function jsonMerge(): void {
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
    const size = Json.size(match.value);
    // The patch is in the same buffer, and must not move. A merged header exceeds its two sources by at most 2 bytes.
    const bytes = size + Given.length + min(size, Given.length);
    if (
      !Given.fitAt(match.depth) ||
      !Work.spend(Given.length >> 4) ||
      !Scratch.values.reserve(bytes)
    )
      return;
    const merged = Build.offset;
    merge(match.value, Given.value);
    Edits.replace(match, merged);
  }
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
