/**
 * Decides whether a write must be delayed. `checks.ts` calls this for every write, and the engine returns
 * `Yield.Paused` if the write has to wait. There are three reasons:
 *
 * - A large value that a snapshot has not saved completely must not change, because the file must contain the data of a
 *   single moment. The snapshot saves that value next, and `src/node/persistence/snapshots.ts` then resumes the client.
 *   Deleting a whole key does not wait: the snapshot keeps deleted values until they are saved.
 * - A snapshot holds too much memory on a full node, or has none for a copy of the keys (`snapshot/burden.ts`).
 * - A key that MIGRATE is sending must not change. `src/node/commands/migrate.ts` resumes the client.
 *
 * Reads do not wait. A script that may write waits before it begins: for the snapshot of the keys that it names, and
 * for every MIGRATE, because it may change other keys, too.
 */

import { ClientFlag } from "../abi";
import { ClientState } from "../base/client";
import { Arg, argc, argv, client, clientFlags, setArguments } from "../base/frame";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";
import { Database, databaseAt, databaseExists, find } from "../keyspace/database";
import { slotOf } from "../keyspace/keyspace";
import { MovingKeys } from "../keyspace/moving-keys";
import { isBig, isUnsaved } from "../keyspace/snapshot-progress";
import { QueuedCommand } from "../keyspace/transaction";
import { copyBytesOf, waitsForCopies, waitsForMemory } from "../snapshot/burden";
import { isSnapshotAlive, requestSaving } from "../snapshot/snapshot";
import { Keys } from "./command-keys";
import { runsScript, scriptCommandFlags } from "./script-flags";

/** What a snapshot would need for copies of the keys that the command or transaction has named so far. */
let copies: u64 = 0;

/** Returns whether the command, or a command that EXEC is about to run, must wait. */
export function mustWait(row: CommandRow): bool {
  const index = ClientState.at(client).database;
  if (!databaseExists(index)) return false;
  const database = databaseAt(index);
  copies = 0;
  if (row.id != Command.Exec) {
    return (clientFlags & ClientFlag.Multi) == 0 && commandWaits(row, database);
  }
  if ((clientFlags & (ClientFlag.DirtyCas | ClientFlag.DirtyExec)) != 0) return false;
  const count = argc;
  const pairs = argv;
  let waits = false;
  let ptr = ClientState.at(client).queueFirst;
  while (ptr != 0 && !waits) {
    const queued = QueuedCommand.at(ptr);
    setArguments(queued.count, queued.pairs);
    waits = commandWaits(changetype<CommandRow>(queued.row), database);
    ptr = queued.next;
  }
  setArguments(count, pairs);
  return waits;
}

function commandWaits(row: CommandRow, database: Database): bool {
  const before = copies;
  return wouldChange(row, database) || (copies > before && waitsForCopies(copies));
}

function wouldChange(row: CommandRow, database: Database): bool {
  if (runsScript(row)) {
    const writes = CommandFlag.Write | CommandFlag.MayReplicate;
    if ((scriptCommandFlags(row) & writes) == 0) return false;
    if (MovingKeys.any) return true;
  } else if ((row.flags & CommandFlag.Write) == 0) return false;
  if (waitsForMemory()) return true;
  const flushes =
    row.id == Command.FlushAll || row.id == Command.FlushDb || row.id == Command.SwapDb;
  if (flushes) return MovingKeys.any;
  const removes =
    row.id == Command.Del ||
    row.id == Command.Unlink ||
    row.id == Command.DelEx ||
    row.id == Command.DelIfEq;
  Keys.of(row);
  if (Keys.extra > 0) return waitsFor(database, Keys.extra, false);
  // Without a STORE destination (`Keys.extra`), these commands write nothing.
  if (row.id == Command.Sort || row.id == Command.GeoRadius) return false;
  if (row.id == Command.GeoRadiusByMember) return false;
  for (let i = Keys.first; i > 0 && i <= Keys.last; i += Keys.step) {
    if (waitsFor(database, i, removes)) return true;
  }
  return false;
}

/** Also adds to `copies`. */
function waitsFor(database: Database, index: i32, removes: bool): bool {
  const key = Arg.ptr(index);
  const length = Arg.length(index);
  const slot = slotOf(key, length);
  if (MovingKeys.find(database, slot, key, length) != 0) return true;
  const e = find(database, slot, key, length);
  if (e == 0 || !isSnapshotAlive() || !isUnsaved(database, slot, e)) return false;
  if (isBig(e)) return !removes && requestSaving(database, e);
  copies += copyBytesOf(e);
  return false;
}
