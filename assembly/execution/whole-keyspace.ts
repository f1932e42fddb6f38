/**
 * Identifies commands that operate on the whole keyspace rather than on named keys. They are refused in a script
 * forwarded for a plain (cluster-unaware) client, which would mistake one shard's answer for that of the whole cluster.
 */
import { Arg, argc } from "../base/frame";
import { Command } from "../command-ids";
import { CommandRow } from "../command-table";
import { hasAllSlots, hasWholeSlot } from "../keyspace/slot-states";
import { patternSlot } from "../protocol/pattern-slot";

/** Returns whether the current command concerns keys that may be on other nodes. */
export function missesOtherShards(row: CommandRow): bool {
  const id = <i32>row.id;
  if (id == Command.Keys) return !hasAllMatches(1);
  if (id == Command.Scan) {
    let pattern: u32 = 0;
    for (let at: u32 = 2; at + 1 < argc; at += 2) if (Arg.is(at, "match")) pattern = at + 1;
    return !(pattern == 0 ? hasAllSlots() : hasAllMatches(pattern));
  }
  const flushes = id == Command.FlushDb || id == Command.FlushAll;
  return (flushes || id == Command.DbSize || id == Command.RandomKey) && !hasAllSlots();
}

function hasAllMatches(pattern: u32): bool {
  const slot = patternSlot(Arg.ptr(pattern), Arg.length(pattern));
  return slot < 0 ? hasAllSlots() : hasWholeSlot(<u32>slot);
}
