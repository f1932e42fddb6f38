/**
 * Finds the pending entries that XREADGROUP CLAIM takes next, and wakes the clients that wait for them. Behaviour:
 * Redis 8.8 t_stream.c.
 */
import { ValueType } from "../../abi";
import { now } from "../../base/frame";
import { signalReady } from "../../keyspace/blocking";
import { Database } from "../../keyspace/database";
import { TreeCursor, treeFind, treeFirst, treeSeek } from "../../structures/id-tree/id-tree";
import { dequeue, isIdle, QueuedId } from "../../structures/stream/deliveries";
import { Group, Nack } from "../../structures/stream/group";
import { Names } from "../../structures/stream/names";
import { Stream } from "../../structures/stream/stream";
import { findEntry } from "../../structures/stream/walk";

/** A walk through the queues of a group (stream/deliveries.ts), which must be ordered by time. */
export class Claimable {
  /** The current delivery. Its entry is the current one of `StreamWalk`. */
  static nack: usize = 0;
  /** Where the walk continues among the released entries. */
  private static turn: u64 = 0;

  static begin(): void {
    Claimable.turn = 0;
  }

  /**
   * Moves to the delivery that has waited longest, of those whose entries exist. Returns false when there is none. The
   * caller must deliver it again before the next call.
   */
  static next(stream: Stream, group: Group): bool {
    while (treeSeek(group.released, 0, Claimable.turn)) {
      Claimable.turn = TreeCursor.low + 1;
      if (Claimable.enter(stream, group)) return true;
    }
    while (treeFirst(group.byTime)) {
      const id = QueuedId.at(TreeCursor.value);
      if (Claimable.enter(stream, group)) return true;
      // A trimmed stream may have many of these. No later command must examine them again.
      dequeue(group, Nack.at(Claimable.nack), id.ms, id.seq);
    }
    return false;
  }

  /** Takes the item of a queue at `TreeCursor`. Returns whether its entry exists. */
  private static enter(stream: Stream, group: Group): bool {
    const id = QueuedId.at(TreeCursor.value);
    Claimable.nack = treeFind(group.pending, id.ms, id.seq);
    return findEntry(stream, id.ms, id.seq);
  }
}

/** Returns in how many milliseconds the group has an entry to claim: 0 if it has one now, and infinity if never. */
export function claimableInMs(stream: Stream, group: Group, idleMin: i64): f64 {
  Claimable.begin();
  if (!Claimable.next(stream, group)) return Infinity;
  const nack = Nack.at(Claimable.nack);
  if (isIdle(nack, idleMin)) return 0;
  return max<f64>(<f64>idleMin - <f64>(now - nack.deliveredAt), 1);
}

/**
 * Must be called after `assignNack`. A client that is blocked with CLAIM sleeps until the oldest delivery is idle
 * enough. It must look again when another one takes that place.
 */
export function signalClaimers(
  database: Database,
  group: Group,
  nack: Nack,
  key: usize,
  length: u32,
): void {
  if (!group.claimed) return;
  const isOldest =
    nack.consumer == 0 || !group.timed || (treeFirst(group.byTime) && TreeCursor.low == nack.turn);
  if (isOldest) signalReady(database.index, ValueType.Stream, key, length);
}

/** Returns whether a group of the stream was read with CLAIM. Its key is then also ready without a new entry. */
export function hasClaimers(stream: Stream): bool {
  const groups = Names.at(stream.names);
  for (let i: u32 = 0; i < groups.count; i++) {
    if (Group.at(groups.item(i)).claimed) return true;
  }
  return false;
}
