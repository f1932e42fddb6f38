/**
 * One node in the durable mode, by the rules of `rules.ts`. Nodes exchange only their standings, which may be lost, late
 * or repeated. The caller saves `ledger` after `step`, before it shows `standing` or uses `acknowledged`.
 */

import { assert } from "../../base/assert.ts";
import { majorityOf } from "../../base/votes.ts";
import { listedVotersMax, listedVotersMin } from "../limits.ts";
import { isMajority, type Mandate, rules } from "./rules.ts";
import {
  compareMembers,
  isStarting,
  type Ledger,
  noPosition,
  type Position,
  type Standing,
} from "./standing.ts";

/** What the cluster knows. Only progress depends on it. */
export interface View {
  /** This node is the primary of the only shard. */
  readonly isPrimary: boolean;
  /** "" unless it is a replica. */
  readonly primaryId: string;
  /** Of its own stream. */
  readonly offset: number;
  readonly isLoading: boolean;
  readonly wantsToLeave: boolean;
  /** It has just started. It may have lost more than a disk should, so it waits for all members that may answer. */
  readonly isPatient: boolean;
  isDown(id: string): boolean;
}

export class DurableCore {
  /** The last standing of each other node since our start. */
  readonly peers = new Map<string, Standing>();
  /** The stream that we lead or may follow. */
  mandate: Mandate | null = null;
  isLeader = false;
  /** The offset up to which a leader's stream is confirmed; -1: nothing is. */
  confirmed = -1;
  /** An operator has decided that our data counts, whatever it lacks. That ends when no loss is needed any more. */
  acceptsLoss = false;
  /** That of our data; null until the files are loaded. */
  position: Position | null = null;
  /** False when the data of that position is only in the files. */
  hasData = true;
  private synced = noPosition;
  /** The term for which this process asks, or in which it leads. */
  private claimedTerm = 0;
  /** What the followers have acknowledged in our term, and those of them that are still connected. */
  private readonly offsets = new Map<string, number>();
  private readonly linked = new Set<string>();
  private view: View | undefined;
  private readonly offsetOf = (id: string): number =>
    id === this.id ? this.acknowledged(this.claimedTerm) : (this.offsets.get(id) ?? -1);

  constructor(
    readonly id: string,
    public ledger: Ledger,
  ) {}

  get ids(): readonly string[] {
    return this.ledger.members.ids;
  }

  get standing(): Standing {
    const { ledger, position, view } = this;
    // Otherwise it may have acknowledged more than it has. It supports nobody until a leader has given it the data.
    const isWhole = position !== null && position.term >= ledger.heldTerm;
    return {
      ...ledger,
      position: isWhole ? position : null,
      hasData: (this.hasData || !isWhole) && view?.isLoading === false,
      primaryId: view?.primaryId ?? "",
      start: this.isLeader ? (this.mandate?.start ?? null) : null,
      wantsToLeave: view?.wantsToLeave === true,
    };
  }

  /** A broken transfer has emptied its memory. As a primary it would replace its good files by empty ones. */
  get needsReload(): boolean {
    return !this.hasData && this.standing.position !== null;
  }

  // The data. These calls are frequent, and change nothing that must be saved.

  onLoaded(position: Position): void {
    assert(position.term <= this.ledger.term, "a term is promised before its data is stored");
    this.position = position;
    this.hasData = true;
  }

  onEmptied(): void {
    this.position = this.synced = noPosition;
  }

  /** The data has this stream up to this offset. */
  reach(stream: Mandate, offset: number): void {
    if (this.position !== null) this.position = rules.reached(this.position, stream, offset);
  }

  /** Returns true if `step` must follow before that can be acknowledged. */
  onSynced(position: Position): boolean {
    this.synced = position;
    this.count();
    return position.term > this.ledger.heldTerm;
  }

  /** Returns the offset to acknowledge to the leader of this term; -1: none. */
  acknowledged(streamTerm: number): number {
    const { synced, ledger } = this;
    return synced.term > ledger.heldTerm ? -1 : rules.acknowledged(synced, ledger.term, streamTerm);
  }

  onAcknowledged(id: string, term: number, offset: number): void {
    if (!this.isLeader || term !== this.claimedTerm || offset < 0) return;
    this.offsets.set(id, offset);
    this.linked.add(id);
    this.count();
  }

  onUnlinked(id: string): void {
    this.linked.delete(id);
  }

  /** Returns the members that are connected to this leader, and have its stream on disk up to this offset. */
  holders(offset: number): string[] {
    if (!this.isLeader) return [];
    return this.ids.filter(
      (id) => (id === this.id || this.linked.has(id)) && this.offsetOf(id) >= offset,
    );
  }

  get hasMajority(): boolean {
    return this.holders(0).length >= majorityOf(this.ids.length);
  }

  /** True if the majority of the members answers with its data. One of them has all confirmed writes. */
  get hasWholeMajority(): boolean {
    const standingOf = (id: string): Standing | undefined =>
      id === this.id ? this.standing : this.view?.isDown(id) ? undefined : this.peers.get(id);
    return isMajority(this.ids, (id) => standingOf(id)?.position != null);
  }

  private count(): void {
    if (!this.isLeader) return;
    this.confirmed = Math.max(this.confirmed, rules.confirmed(this.ids, this.offsetOf));
  }

  // Terms and members.

  step(view: View): void {
    const before = this.ledger;
    this.view = view;
    if (this.synced.term > before.heldTerm) this.save({ heldTerm: this.synced.term });
    // Whoever has a later list has it from a leader. So no candidate counts its promises by an older one than a promiser's.
    for (const { members } of this.peers.values()) {
      if (compareMembers(members, this.ledger.members) > 0) this.save({ members });
    }
    if (view.isPrimary) this.lead(view);
    else {
      this.resign();
      this.acceptsLoss = false;
      this.follow(view);
    }
    this.count();
    const { term, leaderId, members } = this.ledger;
    const isKept = term === before.term && leaderId === before.leaderId;
    assert(term > before.term || isKept, "a term is promised once");
    assert(compareMembers(members, before.members) >= 0, "no list is taken back");
    assert((this.mandate?.term ?? term) === term, "only the promised term has a stream");
    assert(!this.isLeader || members.term === term, "a leader counts by a list of its own");
  }

  private save(change: Partial<Ledger>): void {
    this.ledger = { ...this.ledger, ...change };
  }

  private resign(): void {
    if (this.isLeader) this.mandate = null;
    this.isLeader = false;
    this.claimedTerm = 0;
    this.confirmed = -1;
    this.offsets.clear();
    this.linked.clear();
  }

  /** A promise ends the stream, so it waits for the end of a load. */
  private follow({ primaryId, isLoading }: View): void {
    const primary = this.peers.get(primaryId);
    if (primary?.leaderId !== primaryId || isLoading) return;
    const { term, start } = primary;
    if (term > this.ledger.term) {
      this.save({ term, leaderId: primaryId });
      this.mandate = null;
    }
    // We may have promised this term to another node, which has not won it.
    if (term === this.ledger.term && start !== null) this.mandate ??= { term, start };
  }

  private lead(view: View): void {
    if (this.isLeader && this.mandate !== null) this.reach(this.mandate, view.offset);
    if (this.acceptsLoss && this.hasWholeMajority) this.acceptsLoss = false;
    const followers = [...this.peers].filter(([, { primaryId }]) => primaryId === this.id);
    const { members } = this.ledger;
    const highest = Math.max(members.term, ...followers.map(([, { term }]) => term));
    const isTaken =
      !this.isLeader &&
      (members.term === this.claimedTerm ||
        followers.some(([, peer]) => peer.term === this.claimedTerm && peer.leaderId !== this.id));
    if (highest > this.claimedTerm || isTaken || (this.acceptsLoss && this.isLeader)) this.resign();
    if (this.isLeader) {
      this.reviseMembers(view);
      return;
    }
    if (view.isLoading || this.position === null) return;
    const willing = followers.filter(([id]) => !view.isDown(id));
    // A primary that was replaced would only disturb the leader with a new term.
    if (this.claimedTerm === 0 && this.electorate(new Map(willing), view) !== null) {
      this.claimedTerm = Math.max(highest, this.ledger.term) + 1;
      this.save({ term: this.claimedTerm, leaderId: this.id });
      this.mandate = null;
    }
    const promisers = followers.filter(
      ([, { term, leaderId }]) => term === this.claimedTerm && leaderId === this.id,
    );
    const ids = this.claimedTerm === 0 ? null : this.electorate(new Map(promisers), view);
    if (ids !== null) this.beginTerm(ids, view.offset);
  }

  /** Returns the members if these nodes can make us the leader; else null. */
  private electorate(voters: ReadonlyMap<string, Standing>, view: View): readonly string[] | null {
    const { ids, id: ownId } = this;
    if (ids.length === 0 || this.acceptsLoss) {
      // A member that still loads its files may make the loss needless.
      const members = [...this.peers].filter(([id]) => ids.includes(id) && !view.isDown(id));
      if (members.some(([, peer]) => isStarting(peer))) return null;
      if (isMajority(ids, (id) => id === ownId || voters.has(id))) return ids;
      const first = [ownId, ...voters.keys()].slice(0, listedVotersMin);
      return first.length === listedVotersMin ? first : null;
    }
    const { position, hasData } = this.standing;
    if (position === null || !hasData) return null;
    const isFor = (id: string): boolean => {
      const other = voters.get(id)?.position;
      return id === ownId || (other != null && rules.supports(other, position));
    };
    if (view.isPatient && !ids.every((id) => isFor(id) || view.isDown(id))) return null;
    return isMajority(ids, isFor) ? ids : null;
  }

  private beginTerm(ids: readonly string[], start: number): void {
    const term = this.claimedTerm;
    this.mandate = { term, start };
    this.position = { term, offset: start };
    this.isLeader = this.hasData = true;
    this.acceptsLoss = false;
    // Under its new term, this list beats any that an earlier leader has shown to only a few.
    this.setMembers(ids);
  }

  private setMembers(ids: readonly string[]): void {
    assert(ids.length >= listedVotersMin, "a majority survives the loss of any one member");
    const version = this.ledger.members.version + 1;
    this.save({ members: { term: this.claimedTerm, version, ids } });
  }

  private reviseMembers(view: View): void {
    const { ids, peers, confirmed, ledger } = this;
    const hasList = (id: string): boolean => {
      const other = id === this.id ? ledger : peers.get(id);
      return other?.term === ledger.term && compareMembers(other.members, ledger.members) === 0;
    };
    const hasAll = (id: string): boolean => confirmed >= 0 && this.offsetOf(id) >= confirmed;
    if (!rules.mayChange(isMajority(ids, hasList), isMajority(ids, hasAll))) return;
    const stays = (id: string): boolean => {
      const peer = peers.get(id);
      const hasLeft = peer !== undefined && (peer.wantsToLeave || peer.primaryId === "");
      return id === this.id || !(view.isDown(id) || hasLeft);
    };
    const newcomer = [this.id, ...this.linked].find((id) => !ids.includes(id) && stays(id));
    // One more member would only raise the majority that is missing.
    const mayGrow = ids.length < listedVotersMax && this.hasMajority;
    if (newcomer !== undefined && mayGrow) {
      this.setMembers([...ids, newcomer]);
      return;
    }
    const leaver = ids.find((id) => view.isDown(id) && !stays(id)) ?? ids.find((id) => !stays(id));
    if (leaver !== undefined && ids.length > listedVotersMin)
      this.setMembers(ids.filter((id) => id !== leaver));
  }
}
