/**
 * The safety rules that `DurableCore` follows, and why they lose no committed write. They are Raft's rules, with the
 * replication stream as the log: a `Position` is Raft's last term and last index. The cluster still chooses a primary
 * in any of its usual ways. But that primary commits nothing, and sends its data to no member, until it has won a term.
 * So safety does not depend on roles, config epochs or clocks.
 *
 * A write is committed when a majority of the members has it on disk. A leader needs the votes of enough members to
 * share a node with each such majority (rule 6). That node acknowledged the write before it voted (rule 3), so its
 * position covers the write (rules 2 and 4), and so does the leader's (rule 1).
 *
 * The member list is stored by a majority of the voters, which need not be the members (`members.ts`). A leader also
 * needs the votes of such a majority, so it knows the last list that was stored, or a newer one (rules 7 and 8).
 * `test/simulator/model` explores these rules completely within small bounds.
 *
 * Why reads are fresh (Raft's ReadIndex): a reply that depends on data waits for the commit of an offset that had not
 * been sent to any follower when the request arrived. So a majority was still in the leader's term after that moment
 * (rule 3), and no later leader can have committed a write before it. A PING in the stream creates such an offset, and
 * needs no fsync.
 *
 * A leader's term ends with its process, because a primary that restarts may have lost the end of its stream.
 *
 * Sources: Ongaro, "Consensus: Bridging Theory and Practice", 3.6 and 6.4; for membership changes, arXiv 2102.11960;
 * for voters that hold no copy, "PacificA" (Microsoft Research, TR-2008-25).
 */
import { majorityOf } from "../../base/redis/votes.ts";
import type { Position, Status } from "./status.ts";

/** The stream of a leader: its term, and the offset at which that term began. */
export interface LeaderStream {
  readonly term: number;
  readonly start: number;
}

/** The rules are methods of an object, so that the simulator can replace each one and show that it is necessary. */
export const rules = {
  /**
   * Rule 1: a vote counts only for a candidate that has all of the voter's writes. No setting or command overrides
   * this. Pings after the last write are ignored; otherwise every read on a live leader, which adds a ping to the
   * stream, would put the voter ahead of the candidate.
   */
  isUpToDate(voter: Position, candidate: Position, quietFrom = voter.offset): boolean {
    return this.compare({ term: voter.term, offset: quietFrom }, candidate) <= 0;
  },

  /**
   * Rule 2: positions are compared by term first, then by offset. An old leader's stream may be longer and still lack
   * writes that a later leader has committed.
   */
  compare(left: Position, right: Position): number {
    return left.term - right.term || left.offset - right.offset;
  },

  /**
   * Rule 3: a node acknowledges only what is on its disk, because all nodes may lose power. And it acknowledges only in
   * its current term, because the next leader relies on the position that came with its vote. Returns the offset to
   * acknowledge, or -1 if there is none.
   */
  acknowledged(synced: Position, currentTerm: number, streamTerm: number): number {
    return synced.term === streamTerm && streamTerm === currentTerm ? synced.offset : -1;
  },

  /**
   * Rule 4: a follower keeps its old position until it has all the data with which the leader began its term. If it
   * adopted the new term earlier, it could win against a node with more data. If it lowered its position, it could vote
   * for a node that lacks writes which it has acknowledged. For the same reason, it is never sent a snapshot that is
   * older than its request (`src/replication/snapshot-sync.ts`), and it keeps its position when it truncates writes
   * that the leader does not have (`src/replication/catch-up.ts`).
   */
  reached(before: Position, { term, start }: LeaderStream, offset: number): Position {
    return offset < start ? before : { term, offset };
  },

  /**
   * Rule 5: the commit offset is the highest offset that a majority of the members has acknowledged in this term; the
   * leader need not be part of that majority. Until then, even the data with which the leader began is uncommitted,
   * because a node with data from an intermediate term could still replace it. Returns -1 if nothing is committed.
   */
  commitOffset(ids: readonly string[], matchOffset: (id: string) => number): number {
    const offsets = ids.map(matchOffset).sort((left, right) => right - left);
    return offsets[majorityOf(ids.length) - 1] ?? -1;
  },

  /**
   * Rule 6: a candidate needs the votes of this many members whose data is whole and not ahead of its own. Every
   * majority of the members then includes one of them. With one or two members, its own vote is enough if it is one.
   */
  overlapOf(memberCount: number): number {
    return memberCount - majorityOf(memberCount) + 1;
  },

  /**
   * Rule 7: a leader changes the list only after a majority of the voters has stored the present one in this term. It
   * changes one member or one voter at a time, so that the majorities of the two lists overlap. A leader that is the
   * only voter may replace the voters at once, because nobody can be elected by the old list without learning of the
   * new one. Members that do not vote may be replaced at once, because the voters know which list counts. The list is
   * not part of the replication stream, so a majority of the new members must already have all that may have been
   * committed: by this leader, or by an earlier one.
   */
  mayChangeMembers(heldOffset: number, commitOffset: number, { start }: LeaderStream): boolean {
    return heldOffset >= Math.max(commitOffset, start);
  },

  /**
   * Rule 8: until the voters have stored a change, the next leader may be elected by either list. So a write needs a
   * majority of the members of both.
   */
  countedLists(
    storedIds: readonly string[],
    latestIds: readonly string[],
  ): readonly (readonly string[])[] {
    return storedIds === latestIds ? [latestIds] : [storedIds, latestIds];
  },
};

/** Returns true if the first node would not vote for the second, by rule 1. */
export function hasMoreData({ position, quietFrom }: Status, { position: other }: Status): boolean {
  return position !== null && other !== null && !rules.isUpToDate(position, other, quietFrom);
}
