/**
 * A model of one rule for confirming writes in every shape of a site. It separates the *voters*, which store a list,
 * from the *members*, whose copies count. So one box, two boxes, two boxes with a witness, and three boxes differ only
 * in their lists. Each of several shards is like two boxes with a witness that may become a member.
 *
 * 1. A write is confirmed when a majority of the members has it on disk, and has acknowledged it in the leader's term.
 *    They must also have the entry with which that term begins.
 * 2. A candidate needs the votes of a majority of the voters, and adopts the newest list that any of them has.
 * 3. Enough members of that list to overlap each majority must have voted with copies that are whole and not ahead of
 *    its own. With one or two members, its own copy is enough if it is one of them.
 * 4. A box that has voted acknowledges nothing to an earlier leader, and saves none of its lists.
 * 5. A new leader issues the list again under its own term, and confirms nothing until the voters have stored that.
 * 6. It changes the list only after that, by one member or one voter at a time. A majority of the new members must
 *    have all that may have been confirmed. A leader that is the only voter may replace the voters at once. Where the
 *    members are the voters, both change together, after the first confirmation of the term.
 * 7. Until the voters have stored a change, each write needs a majority of both the old and the new members.
 * 8. A damaged copy counts again only when it has everything that the leader had after the damage. A whole copy is
 *    never discarded before its replacement is complete.
 *
 * Any enabled step may come next, or never. That covers partitions, lost messages and boxes that do not return. A vote
 * or an acknowledgement keeps counting after its sender has moved on, which covers late messages.
 */
import { isMajority, majorityOf } from "../../../src/base/redis/votes.ts";
import type { Model, Step } from "./explore.ts";
import {
  type Box,
  type Budget,
  type Candidate,
  commonCount,
  isNewer,
  keyOf,
  type Leader,
  type List,
  type Log,
  type State,
  spend,
  withBox,
  withId,
} from "./state.ts";

/** Each of these breaks one rule, and must lose a write. */
export type Shortcut =
  | "a copy is acknowledged before it is on disk"
  | "entries of an earlier term are confirmed by themselves"
  | "a candidate keeps its older list"
  | "a candidate need not be a member"
  | "copies are not compared"
  | "copies are compared without terms"
  | "a damaged copy still counts"
  | "a box acknowledges after its vote"
  | "a leader confirms before its first list is stored"
  | "the members change before they have the data"
  | "two voters are added at once"
  | "a member is dropped before the voters have stored that"
  | "a new member is not waited for until the voters have stored it";

/** A shard whose first member leads, and has confirmed the start of the first term. */
export interface Shape {
  readonly boxCount: number;
  readonly voters: readonly number[];
  readonly members: readonly number[];
  /** The boxes that can hold a copy. Default: all. */
  readonly holders?: readonly number[];
  /** Whether the voters can change, too. */
  readonly isGrowing?: boolean;
  /** Whether each change of the members is also one of the voters, as in a cluster by hand. */
  readonly doMembersVote?: boolean;
}

type Steps = Iterable<Step<State>>;

const follower = { kind: "follower" } as const;

export class ShardModel implements Model<State> {
  readonly start: State;
  readonly keyOf = keyOf;
  private readonly ids: readonly number[];
  private readonly holders: readonly number[];

  constructor(
    private readonly shape: Shape,
    left: Budget,
    private readonly shortcut?: Shortcut,
  ) {
    const { boxCount, voters, members } = shape;
    this.ids = Array.from({ length: boxCount }, (_, id) => id);
    this.holders = shape.holders ?? this.ids;
    const confirmed = [{ term: 1, leaderId: members[0], isWrite: false }];
    const acknowledged = this.ids.map((id) => Number(members.includes(id)));
    const leader: Leader = {
      kind: "leader",
      savedBy: this.ids,
      storedMembers: members,
      acknowledged,
      confirmedCount: 1,
    };
    const boxes = this.ids.map((id) => ({
      term: 1,
      list: { term: 1, version: 0, voters, members },
      log: confirmed.slice(0, acknowledged[id]),
      syncedCount: acknowledged[id],
      isWhole: true,
      role: id === members[0] ? leader : follower,
    }));
    this.start = { boxes, left, confirmed, hasParted: false, hasLostWrite: false };
  }

  /** The rules must never let confirmed logs part. A shortcut must go further, and lose a write. */
  isFaulty(state: State): boolean {
    return this.shortcut === undefined ? state.hasParted : state.hasLostWrite;
  }

  *steps(state: State): Steps {
    for (const [id, { role }] of state.boxes.entries()) {
      yield* this.faults(state, id);
      yield* this.campaign(state, id);
      if (role.kind === "candidate") {
        yield* this.collectVotes(state, id, role);
        yield* this.win(state, id, role);
      }
      if (role.kind === "leader") {
        yield* this.write(state, id, role);
        yield* this.replicate(state, id, role);
        yield* this.confirm(state, id, role);
        yield* this.changeList(state, id, role);
        yield* this.saveList(state, id, role);
      }
    }
  }

  private *faults(state: State, id: number): Steps {
    const { log, syncedCount, role } = state.boxes[id];
    if (role.kind === "leader" || syncedCount < log.length) {
      const change = { log: log.slice(0, syncedCount), role: follower };
      yield { event: `box ${id} loses power`, state: withBox(state, id, change) };
    }
    if (state.left.damages > 0 && log.length > 0) {
      const isWhole = this.shortcut === "a damaged copy still counts";
      const change = { log: [], syncedCount: 0, isWhole, role: follower };
      const damaged = withBox(spend(state, "damages"), id, change);
      yield { event: `box ${id} loses its data files`, state: damaged };
    }
  }

  // Elections.

  private *campaign(state: State, id: number): Steps {
    const box = state.boxes[id];
    if (state.left.elections === 0 || !box.isWhole || !this.holders.includes(id)) return;
    const highestTerm = Math.max(...state.boxes.map(({ term }) => term));
    const role: Candidate = { kind: "candidate", votes: [id], covered: [id] };
    for (let term = box.term + 1; term <= highestTerm + 1; term++) {
      const next = withBox(spend(state, "elections"), id, { term, role });
      yield { event: `box ${id} asks for votes in term ${term}`, state: next };
    }
  }

  private *collectVotes(state: State, id: number, role: Candidate): Steps {
    const own = state.boxes[id];
    for (const [voterId, voter] of state.boxes.entries()) {
      if (voter.term >= own.term) continue;
      const adopts =
        isNewer(voter.list, own.list) && this.shortcut !== "a candidate keeps its older list";
      const isCovered = voter.isWhole && !this.isAhead(voter.log, own.log);
      const voted = withBox(state, voterId, { term: own.term, role: follower });
      const next = withBox(voted, id, {
        list: adopts ? voter.list : own.list,
        role: {
          ...role,
          votes: withId(role.votes, voterId),
          covered: isCovered ? withId(role.covered, voterId) : role.covered,
        },
      });
      yield { event: `box ${voterId} votes for box ${id}`, state: next };
    }
  }

  private isAhead(log: Log, other: Log): boolean {
    if (this.shortcut === "copies are not compared") return false;
    if (this.shortcut === "copies are compared without terms") return log.length > other.length;
    return ((log.at(-1)?.term ?? 0) - (other.at(-1)?.term ?? 0) || log.length - other.length) > 0;
  }

  private *win(state: State, id: number, { votes, covered }: Candidate): Steps {
    const { term, list, log } = state.boxes[id];
    const { voters, members } = list;
    if (!isMajority(voters, (each) => votes.includes(each))) return;
    const overlapCount = members.length - majorityOf(members.length) + 1;
    const hasOverlap = members.filter((each) => covered.includes(each)).length >= overlapCount;
    const isExcused = !members.includes(id) && this.shortcut === "a candidate need not be a member";
    if (!hasOverlap && !isExcused) return;
    const isHasty = this.shortcut === "a leader confirms before its first list is stored";
    const role: Leader = {
      kind: "leader",
      savedBy: [],
      storedMembers: isHasty ? members : undefined,
      acknowledged: this.ids.map(() => 0),
      confirmedCount: 0,
    };
    const elected = withBox(state, id, {
      list: { ...list, term, version: 0 },
      log: [...log, { term, leaderId: id, isWrite: false }],
    });
    yield { event: `box ${id} leads term ${term}`, state: withSaver(elected, id, role, id) };
  }

  // Writes.

  private *write(state: State, id: number, role: Leader): Steps {
    const { term, log, syncedCount } = state.boxes[id];
    if (state.left.writes > 0) {
      const change = { log: [...log, { term, leaderId: id, isWrite: true }] };
      yield { event: `box ${id} runs a write`, state: withBox(spend(state, "writes"), id, change) };
    }
    if (syncedCount < log.length) {
      const acknowledged = role.acknowledged.with(id, log.length);
      const change = { syncedCount: log.length, role: { ...role, acknowledged } };
      yield { event: `box ${id} syncs`, state: withBox(state, id, change) };
    }
  }

  /** A follower receives any part of the log. It drops its own entries only from the first one that differs. */
  private *replicate(state: State, id: number, role: Leader): Steps {
    const { term, log } = state.boxes[id];
    for (const targetId of this.holders) {
      const target = state.boxes[targetId];
      const hasMovedOn =
        target.term > term && this.shortcut !== "a box acknowledges after its vote";
      if (targetId === id || hasMovedOn) continue;
      const sharedCount = commonCount(target.log, log);
      // A damaged copy is replaced as a whole, because the box may have acknowledged any of the entries.
      const countMin = target.isWhole ? this.countThatMatters(log, role, targetId) : log.length;
      for (let count = countMin; count <= log.length; count++) {
        const copy = count <= sharedCount ? target.log : log.slice(0, count);
        const syncs = this.shortcut !== "a copy is acknowledged before it is on disk";
        const copied = withBox(state, targetId, {
          term: Math.max(term, target.term),
          log: copy,
          syncedCount: syncs ? copy.length : Math.min(target.syncedCount, sharedCount),
          isWhole: true,
          role: follower,
        });
        const acknowledged = role.acknowledged.with(targetId, count);
        const next = withBox(copied, id, { role: { ...role, acknowledged } });
        yield { event: `box ${targetId} stores ${count} entries of box ${id}`, state: next };
      }
    }
  }

  /** The first entry is the same in all logs, so receiving only that one changes nothing. */
  private countThatMatters(log: Log, { acknowledged }: Leader, id: number): number {
    return Math.max(acknowledged[id] + 1, Math.min(2, log.length));
  }

  private *confirm(state: State, id: number, role: Leader): Steps {
    const box = state.boxes[id];
    const { storedMembers } = role;
    if (storedMembers === undefined) return;
    const counts = [];
    if (this.shortcut !== "a member is dropped before the voters have stored that")
      counts.push(heldCount(role, storedMembers));
    if (this.shortcut !== "a new member is not waited for until the voters have stored it")
      counts.push(heldCount(role, box.list.members));
    const count = Math.min(...counts);
    const needsOwnTerm = this.shortcut !== "entries of an earlier term are confirmed by themselves";
    if (count <= role.confirmedCount || (needsOwnTerm && count < startCount(box))) return;
    const next = withBox(state, id, { role: { ...role, confirmedCount: count } });
    yield {
      event: `box ${id} confirms ${count} entries`,
      state: withConfirmed(next, box.log.slice(0, count)),
    };
  }

  // Lists.

  private *changeList(state: State, id: number, role: Leader): Steps {
    const box = state.boxes[id];
    if (state.left.changes === 0 || !isStored(box.list, role.savedBy)) return;
    if (this.shape.doMembersVote && role.confirmedCount === 0) return;
    // An earlier leader may have confirmed any entry with which this one began.
    const neededCount = Math.max(role.confirmedCount, startCount(box));
    for (const list of this.listsAfter(box.list, id)) {
      const hasData = heldCount(role, list.members) >= neededCount;
      if (!hasData && this.shortcut !== "the members change before they have the data") continue;
      const changed = withBox(spend(state, "changes"), id, { list });
      yield {
        event: `box ${id} proposes the voters ${list.voters} and the members ${list.members}`,
        state: withSaver(changed, id, { ...role, savedBy: [] }, id),
      };
    }
  }

  private *listsAfter(list: List, leaderId: number): Iterable<List> {
    const next = { ...list, version: list.version + 1 };
    for (const id of this.holders) {
      if (id === leaderId && list.members.includes(id)) continue;
      const members = toggled(list.members, id);
      if (members.length === 0) continue;
      yield { ...next, members, voters: this.shape.doMembersVote ? members : list.voters };
    }
    if (!this.shape.isGrowing) return;
    for (const id of this.ids) {
      const voters = toggled(list.voters, id);
      if (voters.length > 0) yield { ...next, voters };
    }
    const isOnlyVoter = String(list.voters) === String(leaderId);
    if (isOnlyVoter || this.shortcut === "two voters are added at once")
      yield { ...next, voters: this.ids };
  }

  private *saveList(state: State, id: number, role: Leader): Steps {
    const { term, list } = state.boxes[id];
    for (const [targetId, target] of state.boxes.entries()) {
      if (role.savedBy.includes(targetId) || target.term > term) continue;
      const saved = withBox(state, targetId, { term, list, role: follower });
      yield {
        event: `box ${targetId} saves the list of box ${id}`,
        state: withSaver(saved, id, role, targetId),
      };
    }
  }
}

function toggled(ids: readonly number[], id: number): readonly number[] {
  return ids.includes(id) ? ids.filter((each) => each !== id) : withId(ids, id);
}

function isStored({ voters }: List, savedBy: readonly number[]): boolean {
  return isMajority(voters, (id) => savedBy.includes(id));
}

/** Tells the leader that one more box has saved its list. */
function withSaver(state: State, id: number, role: Leader, saverId: number): State {
  const { list } = state.boxes[id];
  const savedBy = withId(role.savedBy, saverId);
  const storedMembers = isStored(list, savedBy) ? list.members : role.storedMembers;
  return withBox(state, id, { role: { ...role, savedBy, storedMembers } });
}

/** Returns the number of a leader's entries up to and including the start of its term. */
function startCount({ term, log }: Box): number {
  return log.findIndex((entry) => entry.term === term) + 1;
}

/** Returns the number of entries that a majority of these members has acknowledged. */
function heldCount({ acknowledged }: Leader, members: readonly number[]): number {
  const counts = members.map((id) => acknowledged[id]).sort((left, right) => right - left);
  return counts[majorityOf(members.length) - 1];
}

/** Of two confirmed logs, one must continue the other. Where they part, the writes of one of them are lost. */
function withConfirmed(state: State, log: Log): State {
  const sharedCount = commonCount(log, state.confirmed);
  if (sharedCount === log.length) return state;
  if (sharedCount === state.confirmed.length) return { ...state, confirmed: log };
  const [earlier, later] = [state.confirmed, log].sort(
    (left, right) => left.at(-1).term - right.at(-1).term,
  );
  const hasLostWrite = earlier.slice(sharedCount).some(({ isWrite }) => isWrite);
  return { ...state, confirmed: later, hasParted: true, hasLostWrite };
}
