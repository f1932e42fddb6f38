/**
 * Why no confirmed write is lost. The cluster chooses a primary as always, in any of its ways. But that primary confirms
 * nothing, and gives its data to no member, before it has become the leader of a term. So nothing here relies on roles,
 * config epochs or times. A term belongs to one process: a primary that restarts may have lost the end of its stream.
 *
 * A write is confirmed when a majority has it on disk, and a leader needs the promises of a majority. The two share a
 * node. That node has acknowledged the write before its promise (3), so its position covers the write (2, 4), and so does
 * the leader's (1).
 *
 * Sources: Ongaro, "Consensus: Bridging Theory and Practice", 3.6; for the members, arXiv 2102.11960.
 */
import { majorityOf } from "../../base/votes.ts";
import type { Position } from "./standing.ts";

/** The stream of a leader: its term, and the offset at which that began. */
export interface Mandate {
  readonly term: number;
  readonly start: number;
}

/** An object, so that the simulator can show that no rule may be left out. */
export const rules = {
  /** 1. A promise counts only for a node that has all of the promiser's data. No setting and no command is an exception. */
  supports(voter: Position, candidate: Position): boolean {
    return this.compare(voter, candidate) <= 0;
  },

  /** 2. The term decides first. A long stream of an old leader may lack what a later one has confirmed. */
  compare(left: Position, right: Position): number {
    return left.term - right.term || left.offset - right.offset;
  },

  /**
   * 3. A node acknowledges only what is on its disk, because all nodes may lose power. And only in the term of its
   * promise: the next leader relies on the position that came with that promise. Returns -1 for nothing.
   */
  acknowledged(synced: Position, promisedTerm: number, streamTerm: number): number {
    return synced.term === streamTerm && streamTerm === promisedTerm ? synced.offset : -1;
  },

  /**
   * 4. Data keeps its position until it has all that the new leader began with. With the new term it would beat data
   * that has more. With a lower position it would support a node that lacks what it has acknowledged. So it
   * also gets no snapshot that is older than its request (`src/replication/snapshot-sync.ts`), and keeps its position when
   * it cuts off an end that the leader lacks (`src/replication/catch-up.ts`).
   */
  reached(before: Position, { term, start }: Mandate, offset: number): Position {
    return offset < start ? before : { term, offset };
  },

  /**
   * 5. Confirmed is what the majority has acknowledged in this term; the leader need not be among them. Until then not
   * even the data that it began with is: a node of a term in between could still replace it. Returns -1 for nothing.
   */
  confirmed(ids: readonly string[], offsetOf: (id: string) => number): number {
    const offsets = ids.map(offsetOf).sort((left, right) => right - left);
    return offsets[majorityOf(ids.length) - 1] ?? -1;
  },

  /**
   * 6. The members change by one node, so that a majority of the old list and one of the new list share a node. The next
   * change needs a majority that has saved the present list, and one that has all that earlier lists have confirmed.
   */
  mayChange(isListSaved: boolean, hasConfirmedData: boolean): boolean {
    return isListSaved && hasConfirmedData;
  },
};

export function isMajority(ids: readonly string[], counts: (id: string) => boolean): boolean {
  return ids.filter(counts).length >= majorityOf(ids.length);
}
