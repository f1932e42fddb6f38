/**
 * Trims a stream with KEEPREF, DELREF or ACKED. The effects are journaled as Redis 7.0 commands: XACK for each removed
 * pending entry, XDEL for each deleted entry that follows a retained one, and XTRIM for the entries at the front.
 * Behaviour: Redis 8.8 t_stream.c.
 *
 * With DELREF and ACKED, the only effect of `~` is to permit LIMIT. Trimming stops in the first stream node that is not
 * entirely beyond the threshold, even if ACKED has kept entries there.
 */
import { ClientFlag } from "../../abi";
import { clientFlags } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { TreeCursor, treeFirst, treeSeekBack } from "../../structures/id-tree/id-tree";
import { idBelow } from "../../structures/stream/id";
import { entriesOf } from "../../structures/stream/node";
import { Stream } from "../../structures/stream/stream";
import { removeCurrentEntry, TrimOptions, trimStream } from "../../structures/stream/trim";
import { edgeEntry, StreamWalk } from "../../structures/stream/walk";
import { references } from "./add-options";
import { beginEffect, journalDelete, journalId, removalBytes, reserveRemovals } from "./effects";
import { walkAll } from "./entries";
import { ID_MAX } from "./ids";
import {
  deleteReferences,
  groupAt,
  isPending,
  isUnread,
  References,
  referencesBytes,
} from "./references";

/** Entries at the front that are chosen, but not deleted yet. */
let front: u64 = 0;
/** Entries that were deleted behind one that stays. */
let holes: u64 = 0;

/** Trims as the options of the current command say. Returns how many entries were deleted. */
export function trimInSteps(database: Database, stream: Stream): i64 {
  // Each step reserves space for the commands at the end, too.
  if (!reserveRemovals(removalBytes(0))) return 0;
  holes = 0;
  const byLength = TrimOptions.byLength;
  const isEmptied = byLength && TrimOptions.lengthMax == 0;
  if (references == References.Delete || references == References.Acked) {
    chooseEntries(database, stream);
    if (holes > 0) journalDeletedMark(database, stream);
    TrimOptions.byLength = true;
    TrimOptions.lengthMax = stream.length - front;
    TrimOptions.approximate = false;
    TrimOptions.limit = 0;
  }
  const trimmed = trimStream(stream);
  if (trimmed > 0 && beginEffect(database, "XTRIM", 4)) {
    Journal.word("MAXLEN");
    Journal.int(<i64>stream.length);
  }
  // A primary of Atoll has journaled these, and one of Redis 8.8 keeps them.
  const follows = (clientFlags & (ClientFlag.Primary | ClientFlag.Internal)) != 0;
  if (references == References.Delete && !follows && (!byLength || isEmptied || trimmed > 0))
    forgetDeleted(database, stream, byLength);
  return trimmed + <i64>holes;
}

/** Removes the references to entries that XDEL had deleted, in the range that has been trimmed. */
function forgetDeleted(database: Database, stream: Stream, byLength: bool): void {
  const hasEntries = edgeEntry(stream, true, false);
  for (let i: u32 = 0; i < stream.groupsCount; i++) {
    if (groupAt(stream, i).isHidden) continue;
    while (treeFirst(groupAt(stream, i).pending)) {
      const ms = TreeCursor.high;
      const seq = TreeCursor.low;
      if (idBelow(stream.maxDeletedMs, stream.maxDeletedSeq, ms, seq)) break;
      if (hasEntries && !idBelow(ms, seq, StreamWalk.ms, StreamWalk.seq)) break;
      if (!byLength && !idBelow(ms, seq, TrimOptions.ms, TrimOptions.seq)) break;
      if (!reserveRemovals(referencesBytes(stream, ms, seq))) return;
      deleteReferences(database, stream, ms, seq);
    }
  }
}

/** Counts the entries at the front that must go, and deletes the others that must. */
function chooseEntries(database: Database, stream: Stream): void {
  front = 0;
  let anyKept = false;
  let leftInNode: i64 = 0;
  let isLastNode = false;
  walkAll(stream, false);
  while (StreamWalk.step()) {
    const ms = StreamWalk.ms;
    const seq = StreamWalk.seq;
    const length = stream.length - front;
    if (
      TrimOptions.byLength
        ? length <= TrimOptions.lengthMax
        : !idBelow(ms, seq, TrimOptions.ms, TrimOptions.seq)
    ) {
      return;
    }
    if (leftInNode == 0) {
      treeSeekBack(stream.nodes, ms, seq);
      leftInNode = entriesOf(TreeCursor.value);
      const overLimit =
        TrimOptions.limit != 0 && <i64>(front + holes) + leftInNode > TrimOptions.limit;
      if (isLastNode || overLimit) return;
      isLastNode = TrimOptions.byLength && length - <u64>leftInNode < TrimOptions.lengthMax;
    }
    leftInNode--;
    if (references == References.Delete) {
      if (!reserveRemovals(referencesBytes(stream, ms, seq) + removalBytes(0))) return;
      deleteReferences(database, stream, ms, seq);
      front++;
    } else if (isUnread(stream, ms, seq)) return;
    else if (isPending(stream, ms, seq)) anyKept = true;
    else if (!anyKept) front++;
    else {
      if (!reserveRemovals(removalBytes(0) * 3)) return;
      removeCurrentEntry(stream);
      journalDelete(database, ms, seq);
      holes++;
      StreamWalk.begin(stream, ms, seq, ID_MAX, ID_MAX, false);
    }
  }
}

/**
 * XDEL raises max-deleted-entry-id, and trimming does not. This sets it back. Atoll takes 0-0 as a value only when it
 * follows another one; Redis never does, and keeps the higher value then.
 */
function journalDeletedMark(database: Database, stream: Stream): void {
  // XSETID refuses a mark above the last identifier.
  if (idBelow(stream.lastMs, stream.lastSeq, stream.maxDeletedMs, stream.maxDeletedSeq)) return;
  if (!beginEffect(database, "XSETID", 7)) return;
  journalId(stream.lastMs, stream.lastSeq);
  Journal.word("MAXDELETEDID");
  journalId(0, 1);
  Journal.word("MAXDELETEDID");
  journalId(stream.maxDeletedMs, stream.maxDeletedSeq);
}
