/** JSON.DEL and JSON.CLEAR. A matched value that is nested inside another matched value is not counted in the reply. */
import { currentDatabase, deleteFound } from "../../keyspace/keyspace";
import { replyInt } from "../../protocol/reply";
import { Build } from "../../structures/json/build";
import { isJsonNumber } from "../../structures/json/compare";
import { Edits } from "../../structures/json/edit";
import { findMatches, Match } from "../../structures/json/find";
import { floatOf } from "../../structures/json/number";
import { Path } from "../../structures/json/path";
import { Fault } from "../../structures/json/scratch";
import { Json, Kind } from "../../structures/json/value";
import { Doc, hasAtMost, pathArgument } from "./common";

export function jsonDel(): void {
  if (!hasAtMost(3) || !pathArgument(2)) return;
  const count = Doc.open(1, true) ? (Path.first == 0 ? 1 : removeMatches()) : 0;
  if (count > 0) {
    if (Path.first == 0 || Json.length(Doc.root) == 0)
      deleteFound(currentDatabase(), Doc.keySlot, Doc.entry);
    Doc.record("json.del");
  }
  replyInt(count);
}

function removeMatches(): i32 {
  findMatches(Doc.root);
  for (let i: u32 = 0; i < Match.count && !Fault.any; i++) {
    const match = Match.at(i);
    Edits.remove(match.parent, match.start, Json.end(match.value), 1);
  }
  return Doc.change() ? Edits.plannedCount : 0;
}

export function jsonClear(): void {
  if (!hasAtMost(3) || !pathArgument(2) || !Doc.search(true)) return;
  const zero = Build.offset;
  Build.integer(0);
  const emptyArray = Build.open(Kind.Array);
  const emptyObject = Build.open(Kind.Object);
  for (let i: u32 = 0; i < Match.count && !Fault.any; i++) {
    const value = Match.at(i).value;
    if (isJsonNumber(value) && floatOf(value) != 0) Edits.replace(Match.at(i), zero);
    else if (Json.isContainer(value) && Json.length(value) != 0)
      Edits.replace(Match.at(i), Json.isObject(value) ? emptyObject : emptyArray);
  }
  replyInt(Doc.commit("json.clear") ? Edits.plannedCount : 0);
}
