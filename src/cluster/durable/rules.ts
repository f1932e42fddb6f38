/**
 * Why no committed write is lost. These are Raft's rules, with the replication stream as the log: a `Position` is Raft's last
 * term and last index. The cluster chooses a primary as always, in any of its ways. But that primary commits nothing, and
 * gives its data to no member, until it has won a term. So safety relies on no role, config epoch or clock.
 *
 * A write is committed when a majority has it on disk, and a leader needs the votes of a majority. The two share a node.
 * That node has acknowledged the write before it voted (3), so its position covers the write (2, 4), and so does the
 * leader's (1).
 *
 * Why reads are fresh (Raft's ReadIndex): a reply that has used data waits until an offset is committed that no follower had
 * been sent when its request came. So a majority was still in the leader's term after that moment (3), and no later leader
 * can have committed a write before it. A PING in the stream makes such an offset, and needs no sync.
 *
 * A term belongs to one process, because a primary that restarts may have lost the end of its stream.
 *
 * Sources: Ongaro, "Consensus: Bridging Theory and Practice", 3.6 and 6.4; for the members, arXiv 2102.11960.
 */
import { majorityOf } from "../../base/redis/votes.ts";
import type { Position, Status } from "./status.ts";

/** The stream of a leader: its term, and the offset at which that term began. */
export interface LeaderStream {
  readonly term: number;
  readonly start: number;
}

/** An object, so that the simulator can show that no rule may be left out. */
export const rules = {
  /**
   * 1. A vote counts only for a candidate that has all of the voter's writes. No setting and no command is an exception.
   * Pings after the last write do not count, or each read of a live leader would put the voter ahead of the candidate.
   */
  isUpToDate(voter: Position, candidate: Position, quietFrom = voter.offset): boolean {
    return this.compare({ term: voter.term, offset: quietFrom }, candidate) <= 0;
  },

  /** 2. The term decides first. A long stream of an old leader may lack what a later leader has committed. */
  compare(left: Position, right: Position): number {
    return left.term - right.term || left.offset - right.offset;
  },

  /**
   * 3. A node acknowledges only what is on its disk, because all nodes may lose power. And it acknowledges only in its
   * current term, because the next leader relies on the position that came with its vote. Returns -1 for nothing.
   */
  acknowledged(synced: Position, currentTerm: number, streamTerm: number): number {
    return synced.term === streamTerm && streamTerm === currentTerm ? synced.offset : -1;
  },

  /**
   * 4. A follower keeps its old position until it has all the data that the leader began its term with. If it took the new
   * term earlier, it could win against a node with more data. If it lowered its position, it could vote for a node that
   * lacks what it has acknowledged. For the same reason it gets no snapshot that is older than its request
   * (`src/replication/snapshot-sync.ts`), and keeps its position when it cuts off an end that the leader lacks
   * (`src/replication/catch-up.ts`).
   */
  reached(before: Position, { term, start }: LeaderStream, offset: number): Position {
    return offset < start ? before : { term, offset };
  },

  /**
   * 5. The commit offset is what a majority has acknowledged in this term; the leader need not be among them. Until then even
   * the data that the leader began with is uncommitted, because a node with a term in between could still replace it.
   * Returns -1 for nothing.
   */
  commitOffset(ids: readonly string[], matchOffset: (id: string) => number): number {
    const offsets = ids.map(matchOffset).sort((left, right) => right - left);
    return offsets[majorityOf(ids.length) - 1] ?? -1;
  },

  /**
   * 6. The members change as `electorate/member-change.ts` says. Their list is not part of the stream, so a change also waits
   * until a majority of the present members has all that is committed.
   */
  mayChangeMembers(hasCommittedData: boolean): boolean {
    return hasCommittedData;
  },
};

/** Returns true if the first node would not vote for the second, by rule 1. */
export function hasMoreData({ position, quietFrom }: Status, { position: other }: Status): boolean {
  return position !== null && other !== null && !rules.isUpToDate(position, other, quietFrom);
}
