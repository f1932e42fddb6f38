/**
 * The state machine of one node in durable mode: Raft's leader election and commitment, following `rules.ts`. `mode.ts`
 * connects it to the cluster.
 *
 * It differs from Raft in three ways.
 * - It has no timers. The cluster detects failures and chooses a primary. Only that primary campaigns, and a follower
 *   votes only for its own primary.
 * - It has no requests. Each node repeats its `Status` in the cluster's pings, which may be lost, late or repeated. A
 *   candidate's status is its request for votes, a follower's status is its vote, and a leader's status is its
 *   heartbeat.
 * - The candidate, rather than the voter, compares their data. A voter reports its position, and its vote counts only
 *   if the candidate is up to date.
 *
 * `heldTerm` and `isPatient` add protection against disks that lose synced data. `acceptsLoss` lets an operator recover
 * when the majority is lost.
 *
 * An election:
 *   1. The primary is a *pre-candidate* until enough nodes support it and could vote for it.
 *   2. As a *candidate* it starts a new term, and votes for itself.
 *   3. Each *follower* that sees this term saves its vote, and stops acknowledging the old leader's stream.
 *   4. With enough votes the candidate becomes the *leader*. Its term begins at its current offset.
 *   5. The followers see that offset, replicate the stream, and acknowledge it. The commit offset follows their
 *      majority, as soon as the voters have stored the member list of this term.
 *
 * The caller must save `hardState` after `step`, before it sends `status` or uses `acknowledged`.
 */

import { assert } from "../../base/assert.ts";
import type { DurablePlan } from "../../base/redis/votes.ts";
import { isMajority, majorityOf } from "../../base/redis/votes.ts";
import { listedVotersMax } from "../limits.ts";
import type { Holding } from "./holding.ts";
import { LoneStart } from "./lone-start.ts";
import { nextRoster, type Roster, rosterOf, votersOf } from "./members.ts";
import { hasMoreData, type LeaderStream, rules } from "./rules.ts";
import {
  canLead,
  compareMembers,
  type HardState,
  holdingOf,
  isStarting,
  type LeaseStatus,
  type Members,
  noPosition,
  type Position,
  type Status,
} from "./status.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/**
 * The facts about the cluster and this node that `step` takes as input. A wrong view of the cluster can block an
 * election, but cannot lose a write.
 */
export interface View {
  /** This node is the primary of the shard. */
  readonly isPrimary: boolean;
  /** The slots for the shard's first list. Undefined if it has them all. */
  readonly firstHolding?: Holding | undefined;
  /** True if the shard has no data that is needed (`shards.ts`), so that a candidate need not have any. */
  readonly isVacant?: boolean;
  /** See `Status.primaryId`. */
  readonly primaryId: string;
  /** This node's replication offset. */
  readonly offset: number;
  /**
   * The position at which this node's append-only file ends, if no write has arrived since. The node would report that
   * position after a restart, so it is also safe to vote with it.
   */
  readonly lastMarker?: Position | undefined;
  readonly isLoading: boolean;
  readonly wantsToLeave: boolean;
  /**
   * True shortly after a start, when this node's disk may have lost synced data. As a candidate, the node then needs
   * the votes of all members that are up, not just a majority.
   */
  readonly isPatient: boolean;
  /** True while this node has promised its leader to take no part in a later term (`read-lease.ts`). */
  readonly isBound?: boolean;
  readonly plan: DurablePlan;
  /** On a leader: true if the commit has been waiting for so long that a member which holds it up should be dropped. */
  readonly isStalled: boolean;
  /** On a leader: true if it is about to be replaced, and so must not drop the member that is to take over. */
  readonly needsSuccessor?: boolean;
  /** On a leader: the commit offset of a moment ago. A follower that has reached it may become a member. */
  readonly recentOffset: number;
  isDown(id: string): boolean;
}

type Peers = readonly (readonly [id: string, Status])[];

export class DurableCore {
  role: Role = "follower";
  /** The last status of each other node since our start. */
  readonly peers = new Map<string, Status>();
  /** The stream of the current term's leader, which may be this node. Null while no leader is known. */
  stream: LeaderStream | null = null;
  /** On a leader: the offset up to which its replication stream is committed, or -1 if nothing is committed yet. */
  commitOffset = -1;
  /**
   * Set by CLUSTER FAILOVER LOSE-DATA, which lets this node be elected without comparing data. It is cleared when the
   * node wins, or when enough nodes are back for an election without a loss.
   */
  acceptsLoss = false;
  /**
   * The lowest term for an election under `acceptsLoss`. It is far above the terms that the lost members can have
   * reached, so neither their data nor their member lists count as newer when they return.
   */
  lossTermMin = 0;
  /** The lowest term for any election of this node. */
  termFloor = 0;
  /** The term and offset that our data has reached; null until the files are loaded. */
  position: Position | null = null;
  /** False if the data up to `position` is only in this node's files, and not in its memory. */
  hasData = true;
  /** Set by `read-lease.ts`, for the status. */
  lease: LeaseStatus | undefined;
  readonly loneStart = new LoneStart();
  private synced = noPosition;
  /** On a leader: what each follower has acknowledged in this term, and which of them are still connected. */
  private readonly matchOffsets = new Map<string, number>();
  private readonly linked = new Set<string>();
  /**
   * On a leader: its last list that the voters have stored. Undefined until they have stored the first list of this
   * term.
   */
  private stored: Members | undefined;
  /**
   * On a leader: the members of the list that it wants to make next. Writes already wait for their majority, too.
   * Otherwise a follower that is always one write behind would never have all committed data, as rule 7 demands.
   */
  private nextIds: readonly string[] | undefined;
  private view: View | undefined;
  private readonly matchOffset = (id: string): number =>
    id === this.id ? this.acknowledged(this.hardState.term) : (this.matchOffsets.get(id) ?? -1);

  constructor(
    readonly id: string,
    public hardState: HardState,
  ) {}

  get shard(): number {
    return this.hardState.shard ?? 0;
  }

  get holding(): Holding {
    return holdingOf(this.hardState.members);
  }

  get isLeader(): boolean {
    return this.role === "leader";
  }

  /** The IDs of the nodes whose copies count. Empty until the first leader has created a member list. */
  get memberIds(): readonly string[] {
    return this.hardState.members.ids;
  }

  get voterIds(): readonly string[] {
    return votersOf(this.hardState.members);
  }

  /** True on a leader whose latest list the voters have stored. */
  get isListStored(): boolean {
    return this.stored === this.hardState.members;
  }

  /** True if a majority of the voters has shown that it has saved the latest list in that list's own term. */
  get isStoredByVoters(): boolean {
    const { members } = this.hardState;
    const hasSaved = (id: string): boolean => {
      const it = id === this.id ? this.hardState : this.peers.get(id);
      return it?.term === members.term && compareMembers(it.members, members) === 0;
    };
    return members.ids.length > 0 && isMajority(this.voterIds, hasSaved);
  }

  get mayChangeHolding(): boolean {
    return this.isLeader && this.isListStored;
  }

  /** True on a leader that is the only member. No other node can be elected without its vote (rule 6). */
  get isOnlyMember(): boolean {
    return this.isListStored && this.memberIds.length === 1 && this.memberIds[0] === this.id;
  }

  /** True on a leader whose list is about to change, which happens only in `step`. */
  get isChanging(): boolean {
    if (!this.isLeader) return false;
    const hasNewcomer = this.linked.values().some((id) => !this.memberIds.includes(id));
    return hasNewcomer || !this.isListStored || this.nextIds !== undefined;
  }

  get status(): Status {
    const { hardState, position, view } = this;
    // Files whose term is below `heldTerm` have lost writes that this node may have acknowledged. The node then reports
    // no position, so its vote does not count until a leader has sent it the data.
    const isWhole = position !== null && position.term >= hardState.heldTerm;
    const { reported } = this.loneStart;
    const marker = view?.lastMarker;
    const isQuiet = isWhole && marker?.term === position.term && marker.offset < position.offset;
    return {
      ...hardState,
      position: isWhole ? (reported ?? position) : null,
      quietFrom: isQuiet && reported === undefined ? marker.offset : undefined,
      hasData: (this.hasData || !isWhole) && view?.isLoading === false,
      primaryId: view?.primaryId ?? "",
      start: this.isLeader ? (this.stream?.start ?? null) : null,
      wantsToLeave: view?.wantsToLeave === true,
      lease: this.lease,
    };
  }

  /**
   * True if an interrupted full synchronization has emptied this node's memory while its files are still good. It must
   * not become the primary then, because it would overwrite those files with empty ones.
   */
  get needsReload(): boolean {
    return !this.hasData && this.status.position !== null;
  }

  // Progress of the data. The following methods are called often, and do not change the hard state.

  onLoaded(position: Position): void {
    assert(position.term <= this.hardState.term, "a term is saved before its data is stored");
    // Without a held term, this node has acknowledged nothing. A position is then left over from before the mode was
    // last turned off, and must not outrank the present ones.
    const isFirstLoad = this.position === null;
    this.position = this.hardState.heldTerm === 0 ? noPosition : position;
    if (isFirstLoad && this.position.term > 0)
      this.loneStart.begin(this.position, this.hardState.term);
    this.hasData = true;
  }

  onEmptied(): void {
    this.position = this.synced = noPosition;
    this.loneStart.end();
  }

  /** Records that this node's data now includes the given leader's stream up to `offset`. */
  reach(stream: LeaderStream, offset: number): void {
    if (!this.isLeader && offset >= stream.start) this.loneStart.end();
    if (this.position !== null) this.position = rules.reached(this.position, stream, offset);
  }

  /**
   * Records that the data up to `position` is fsynced. Returns true if `step` must save a new `heldTerm` before that
   * position can be acknowledged.
   */
  onSynced(position: Position): boolean {
    this.synced = position;
    this.advanceCommit();
    return position.term > this.hardState.heldTerm;
  }

  /** Returns the offset to acknowledge to the leader of this term, or -1 if there is none. */
  acknowledged(streamTerm: number): number {
    const { synced, hardState } = this;
    if (synced.term > hardState.heldTerm) return -1;
    return rules.acknowledged(synced, hardState.term, streamTerm);
  }

  onAcknowledged(id: string, term: number, offset: number): void {
    if (!this.isLeader || term !== this.hardState.term || offset < 0) return;
    this.matchOffsets.set(id, offset);
    this.linked.add(id);
    this.advanceCommit();
  }

  onUnlinked(id: string): void {
    this.linked.delete(id);
  }

  /** Returns the members that are connected to this leader, and have its stream on disk up to this offset. */
  holders(offset: number): string[] {
    if (!this.isLeader) return [];
    return this.memberIds.filter(
      (id) => (id === this.id || this.linked.has(id)) && this.matchOffset(id) >= offset,
    );
  }

  get hasMajority(): boolean {
    if (this.stored === undefined) return false;
    return this.holders(0).length >= majorityOf(this.memberIds.length);
  }

  /** True if this node, or one that it reaches, can be elected without the loss of a committed write. */
  get mayElect(): boolean {
    const isWhole = (id: string): boolean => this.statusOf(id)?.position != null;
    return this.hasVoters && this.isOverlap(isWhole);
  }

  get hasVoters(): boolean {
    return isMajority(this.voterIds, (id) => this.statusOf(id) !== undefined);
  }

  /** Returns true if the members that this node reaches would vouch for a candidate's data, by rules 1 and 6. */
  wouldVouchFor(candidate: Status): boolean {
    return this.isOverlap((id) => vouches(this.statusOf(id), candidate));
  }

  private isOverlap(counts: (id: string) => boolean): boolean {
    return this.memberIds.filter(counts).length >= rules.overlapOf(this.memberIds.length);
  }

  /** Returns undefined for a node that is down. */
  private statusOf(id: string): Status | undefined {
    if (id === this.id) return this.status;
    return this.view?.isDown(id) ? undefined : this.peers.get(id);
  }

  private advanceCommit(): void {
    const { stored, nextIds, matchOffset } = this;
    // A write to a new slot must not be confirmed while a successor could be elected without that slot.
    if (stored === undefined || stored.holding !== this.hardState.members.holding) return;
    let offset = nextIds ? rules.commitOffset(nextIds, matchOffset) : Number.POSITIVE_INFINITY;
    for (const ids of rules.countedLists(stored.ids, this.memberIds))
      offset = Math.min(offset, rules.commitOffset(ids, matchOffset));
    this.commitOffset = Math.max(this.commitOffset, offset);
  }

  // Elections.

  /**
   * Advances elections, membership changes and the commit offset as far as the view and the peers' statuses allow. One
   * call may pass through several roles.
   */
  step(view: View): void {
    const before = this.hardState;
    this.view = view;
    if (this.synced.term > before.heldTerm) this.save({ heldTerm: this.synced.term });
    this.adoptList();
    if (view.isPrimary) this.stepPrimary(view);
    else this.stepFollower(view);
    this.advanceCommit();
    const { term, votedFor, members } = this.hardState;
    const isKept = term === before.term && votedFor === before.votedFor;
    assert(term > before.term || isKept, "a node votes once in a term");
    assert(compareMembers(members, before.members) >= 0, "no list is taken back");
    assert((this.stream?.term ?? term) === term, "only the current term has a stream");
    assert(!this.isLeader || members.term === term, "a leader counts by a list of its own");
  }

  /**
   * Only leaders create member lists, so a node adopts any newer one. A candidate then counts votes against a list that
   * is at least as new as each voter's.
   */
  adoptList(): void {
    for (const { members } of this.peers.values()) {
      if (compareMembers(members, this.hardState.members) > 0) this.save({ members });
    }
  }

  private get termMin(): number {
    return Math.max(this.termFloor, this.acceptsLoss ? this.lossTermMin : 0);
  }

  private save(change: Partial<HardState>): void {
    this.hardState = { ...this.hardState, ...change };
  }

  /** Ends a campaign or a leadership. */
  private stepDown(role: "follower" | "preCandidate"): void {
    if (this.isLeader) this.stream = null;
    this.role = role;
    this.commitOffset = -1;
    this.matchOffsets.clear();
    this.linked.clear();
    this.stored = this.nextIds = undefined;
  }

  /** A follower votes only for its own primary, and only after that primary has voted for itself. */
  private stepFollower({ primaryId, isLoading, isBound }: View): void {
    this.stepDown("follower");
    this.acceptsLoss = false;
    const primary = this.peers.get(primaryId);
    // Do not vote while loading. A vote closes the old leader's stream, which would abort a load from that stream.
    if (primary?.votedFor !== primaryId || isLoading) return;
    const { term, start } = primary;
    if (term > this.hardState.term && !isBound) {
      this.save({ term, votedFor: primaryId });
      this.stream = null;
    }
    // Follow the winner of the term, even if our vote went to another candidate.
    if (term === this.hardState.term && start !== null) this.stream ??= { term, start };
  }

  private stepPrimary(view: View): void {
    if (this.isLeader && this.stream !== null) this.reach(this.stream, view.offset);
    if (this.acceptsLoss && this.mayElect) this.acceptsLoss = false;
    const followers = [...this.peers].filter(([, { primaryId }]) => primaryId === this.id);
    const { members } = this.hardState;
    const seenTerm = Math.max(members.term, ...followers.map(([, { term }]) => term));
    this.stepLoneStart(view, followers);
    if (this.needsNewTerm(followers, seenTerm)) this.stepDown("preCandidate");
    if (!view.isLoading && this.position !== null) {
      if (this.role === "preCandidate") this.stepPreCandidate(view, followers, seenTerm);
      if (this.role === "candidate") this.stepCandidate(view, followers);
    }
    if (this.isLeader && this.stream !== null) this.reviseMembers(view, this.stream);
  }

  private stepLoneStart(view: View, followers: Peers): void {
    const isAlone =
      String(this.voterIds) === this.id && this.hardState.members.holding === undefined;
    if (this.acceptsLoss || (this.isLeader && !isAlone)) this.loneStart.end();
    if (!this.isLeader) return;
    // A copy that is down cannot take over. We would give way to it, and elect ourselves again, in every step.
    const reachable = followers.filter(([id]) => !view.isDown(id));
    this.loneStart.compare(reachable.map(([, status]) => status));
  }

  /**
   * Returns true if this primary must campaign for a new term. `seenTerm` is the highest term among our followers and
   * the member list.
   */
  private needsNewTerm(followers: Peers, seenTerm: number): boolean {
    const { term, members } = this.hardState;
    switch (this.role) {
      case "follower":
      case "preCandidate":
        return true;
      case "candidate": {
        // Start over if another node has won this term, or if one of our followers has voted for another node in it.
        const isSplit = followers.some(([, it]) => it.term === term && it.votedFor !== this.id);
        return seenTerm > term || members.term === term || isSplit || term < this.termMin;
      }
      case "leader":
        // After LOSE-DATA, even a leader needs a new term with a new member list, to drop members without the consent
        // of their majority. And a follower can be ahead of its leader only if the leader's disk was set back to before
        // this term. The next election then lets that follower take over.
        return seenTerm > term || this.acceptsLoss || this.isOutrun(followers);
    }
  }

  private isOutrun(followers: Peers): boolean {
    const own = this.status;
    return followers.some(([, follower]) => hasMoreData(follower, own));
  }

  /** Raft's pre-vote: a primary that was replaced, and cannot win, must not disturb the leader with a higher term. */
  private stepPreCandidate(view: View, followers: Peers, seenTerm: number): void {
    const willing = followers.filter(([id]) => !view.isDown(id));
    if (view.isBound || this.tally(new Map(willing), view) === null) return;
    this.role = "candidate";
    const term = Math.max(seenTerm + 1, this.hardState.term + 1, this.termMin);
    this.save({ term, votedFor: this.id });
    this.stream = null;
  }

  private stepCandidate(view: View, followers: Peers): void {
    const { term } = this.hardState;
    const votes = followers.filter(([, it]) => it.term === term && it.votedFor === this.id);
    const roster = this.tally(new Map(votes), view);
    if (roster === null) return;
    this.role = "leader";
    this.loneStart.onElected();
    this.stream = { term, start: view.offset };
    this.position = { term, offset: view.offset };
    this.hasData = true;
    this.acceptsLoss = false;
    // Reissue the member list under the new term, so that it supersedes any list that an earlier leader sent to only a
    // minority.
    const { ids, holding } = this.hardState.members;
    this.setMembers(roster, ids.length === 0 ? view.firstHolding : holding);
  }

  /** Counts the given votes and our own. Returns the list for our term if we are elected, otherwise null. */
  private tally(votes: ReadonlyMap<string, Status>, view: View): Roster | null {
    const { memberIds: ids, status: own } = this;
    if (view.isVacant && !this.acceptsLoss) return this.tallyVacant(votes, view);
    if (ids.length === 0 || this.acceptsLoss) return this.tallyWithoutData(votes, view);
    if (!canLead(own)) return null;
    const hasVoted = (id: string): boolean => id === this.id || votes.has(id);
    const isFor = (id: string): boolean => id === this.id || vouches(votes.get(id), own);
    if (view.isPatient && !ids.every((id) => hasVoted(id) || view.isDown(id))) return null;
    // The rules trust our disk. If it was set back, a follower may have confirmed writes that we would overwrite. So
    // one that has more data goes first, unless a second member vouches for ours.
    const isTrusted = !view.isPatient && ids.filter(isFor).length > 1;
    if (!isTrusted && votes.values().some((voter) => hasMoreData(voter, own))) return null;
    const isElected = isMajority(this.voterIds, hasVoted) && this.isOverlap(isFor);
    return isElected ? this.hardState.members : null;
  }

  /**
   * Counts votes without comparing data, for the first election and for one after LOSE-DATA. The voters of the plan
   * must agree. If one member is enough, this node becomes the only one, because the others lack its data. Otherwise
   * the members stay if a majority of them votes for us, or the first copies that vote replace them.
   */
  private tallyWithoutData(votes: ReadonlyMap<string, Status>, view: View): Roster | null {
    const { memberIds: ids } = this;
    const { membersMin } = view.plan;
    const voterIds = view.plan.voterIds?.slice(0, listedVotersMax);
    // Wait for members that are still loading their files. With their data, it may not be necessary to lose any writes.
    const members = [...this.peers].filter(([id]) => ids.includes(id) && !view.isDown(id));
    if (members.some(([, peer]) => isStarting(peer))) return null;
    if (voterIds && !isMajority(voterIds, (id) => id === this.id || votes.has(id))) return null;
    const copyIds = [this.id, ...votes.keys().filter((id) => !votes.get(id)?.wantsToLeave)];
    const mayStay = membersMin > 1 && ids.length >= membersMin;
    if (mayStay && isMajority(ids, (id) => copyIds.includes(id))) return rosterOf(ids, voterIds);
    return copyIds.length < membersMin ? null : rosterOf(copyIds.slice(0, membersMin), voterIds);
  }

  /** A new shard begins with its leader as the only member. It gets no slots before its replicas have joined. */
  private tallyVacant(votes: ReadonlyMap<string, Status>, { plan }: View): Roster | null {
    const voterIds =
      this.memberIds.length > 0 ? this.voterIds : (plan.voterIds ?? []).slice(0, listedVotersMax);
    const isElected = isMajority(voterIds, (id) => id === this.id || votes.has(id));
    return isElected ? rosterOf([this.id], voterIds) : null;
  }

  // Membership changes.

  /** Makes a new list with the same members. `step` must follow. */
  changeHolding(holding: Holding): void {
    assert(this.mayChangeHolding, "a list is changed only after the voters have stored the last");
    this.setMembers(this.hardState.members, holding);
  }

  private setMembers({ ids, voterIds }: Roster, holding = this.hardState.members.holding): void {
    assert(ids.length > 0, "a shard has a member");
    const { term, members } = this.hardState;
    const order = { term, version: members.version + 1 };
    this.save({
      members: { ...order, ids, ...(voterIds && { voterIds }), ...(holding && { holding }) },
    });
  }

  private reviseMembers(view: View, stream: LeaderStream): void {
    this.nextIds = undefined;
    if (!this.noteStored()) return;
    const next = this.proposeMembers(view);
    if (next === null) return;
    const heldOffset = rules.commitOffset(next.ids, this.matchOffset);
    // A member that also votes changes both majorities at once, so the present members must have committed first.
    const mustCommit = this.hardState.members.voterIds === undefined && this.commitOffset < 0;
    if (mustCommit || !rules.mayChangeMembers(heldOffset, this.commitOffset, stream)) {
      this.nextIds = next.ids;
      return;
    }
    this.setMembers(next);
    this.noteStored();
  }

  /** Returns true if a majority of the voters has saved our latest list in this term. Its members then count alone. */
  private noteStored(): boolean {
    if (this.isStoredByVoters) this.stored = this.hardState.members;
    return this.isListStored;
  }

  private proposeMembers(view: View): Roster | null {
    const { matchOffset, linked } = this;
    const stays = (id: string): boolean => {
      const peer = this.peers.get(id);
      // A former primary that still has its data is about to follow us.
      const isEmptied = peer?.primaryId === "" && !peer.position?.term;
      return id === this.id || !(view.isDown(id) || peer?.wantsToLeave || isEmptied);
    };
    // A member is not late if our own disk is no further. One whose link has closed is not waited for.
    const isLate = (id: string): boolean =>
      (view.isStalled && matchOffset(id) < matchOffset(this.id)) ||
      (!this.hasMajority && this.matchOffsets.has(id) && !linked.has(id));
    const followerIds = [...linked].filter((id) => matchOffset(id) >= view.recentOffset);
    return nextRoster(this.hardState.members, view.plan, {
      leaderId: this.id,
      currentIds: [this.id, ...followerIds].filter((id) => stays(id) && !isLate(id)),
      failingIds: this.memberIds
        .filter((id) => !stays(id) || (isLate(id) && !view.needsSuccessor))
        .sort(
          (left, right) =>
            Number(view.isDown(right)) - Number(view.isDown(left)) ||
            matchOffset(left) - matchOffset(right),
        ),
      answers: (id) => this.statusOf(id) !== undefined,
    });
  }
}

/** Returns true if this voter's data is whole, and the candidate has all of it. */
function vouches(voter: Status | undefined, candidate: Status): boolean {
  return voter?.position != null && !hasMoreData(voter, candidate);
}
