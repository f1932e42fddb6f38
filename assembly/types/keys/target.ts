/** A helper for the commands that store their result in a destination key. */
import { Notify } from "../../abi";
import { Database, find } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { deleteFound } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { DirtyCount } from "../dirty";

/**
 * Deletes the target because the result is empty. This includes a target that has expired but still exists.
 * With `asDel`, journals a DEL instead of the command.
 */
export function dropTarget(
  database: Database,
  slot: u32,
  key: usize,
  length: u32,
  asDel: bool = false,
): void {
  const e = find(database, slot, key, length);
  if (e == 0) return;
  deleteFound(database, slot, e);
  if (asDel) Journal.keyed(database.index, "DEL", key, length);
  else Journal.verbatim(database.index);
  notify(Notify.Generic, "del", database.index, key, length);
  DirtyCount.increment();
}
