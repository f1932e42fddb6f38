/**
 * The read lease of a durable leader in a site, with which a fresh read needs no round trip
 * (`cluster-durable-reads lease`). `mode.ts` keeps it up to date, and the shell asks it about each read.
 *
 * The rule: **a member that has acknowledged a leader's stream takes no part in a later term for `readPromiseMs`**. It
 * neither votes nor campaigns. So a round trip (`rules.ts`) also proves that no later term can begin for that long, and
 * the leader relies on it for the shorter `readLeaseMs`, counted from before the round trip began.
 *
 * Why that is safe: a successor confirms nothing before it has won a term, and each election needs a member of the
 * majority that has acknowledged. This holds however the cluster has chosen the successor: after a FAIL, a reported
 * death or a silent box, or by any form of CLUSTER FAILOVER. The site's write lease (`failover/lease.ts`) would not be
 * enough, because several of these do not wait for it. Only LOSE-DATA can do without that majority, and then not even a
 * round trip makes a read fresh.
 *
 * 1. The leader's directive decides, or else its box's plan. Its status has a number, the round, which grows whenever
 *    it starts or stops using leases, and is odd while it uses them. A member keeps the promise while the highest round
 *    that it has seen is odd, and repeats that round in its own status. Only members that have repeated the current
 *    round count towards a lease. So a late status does no harm, and a release that knows no leases is never relied on.
 * 2. A node that restarts has forgotten its acknowledgements, so it assumes one at the moment of its start.
 * 3. A promise ends early when the leader shows that it has given up its term, which it can never lead again. So a
 *    planned failover does not wait.
 * 4. A lease ends with any change of the term or the members, because other majorities then apply.
 * 5. The steady clock stands still during a suspend, but the wall clock does not. So a lease ends when they disagree.
 */
import type { DurablePlan } from "../../base/redis/votes.ts";
import { isMajority } from "../../base/redis/votes.ts";
import { readLeaseClockErrorMsMax, readLeaseMs, readPromiseMs } from "../limits.ts";
import type { ClusterOptions } from "../options.ts";
import type { DurableCore } from "./core.ts";
import type { HardState } from "./status.ts";

/** The part of the cluster's context that the lease uses. */
interface LeaseContext {
  readonly nowMs: number;
  /** Null outside of a site. */
  readonly site: object | null;
  readonly options: ClusterOptions;
}

/** A round trip to the members: the offset that completes it, and both clocks just before it began. */
interface RoundTrip {
  readonly offset: number;
  readonly steadyMs: number;
  readonly systemMs: number;
}

const usesLeases = (round: number): boolean => round % 2 === 1;

/** Both sides of the lease: the one that this node holds as the leader, and the promise that it gives as a follower. */
export class ReadLease {
  /** The hard state at the last `update`. The fields below belong to its term. */
  private hardState: HardState | undefined;
  private leaderId = "";
  /** Undefined until this process has heard the leader itself, or is the leader. */
  private round: number | undefined;
  private acknowledgedMs = Number.NEGATIVE_INFINITY;
  /** On the leader: the round trip that gives the lease, and the one that will renew it. */
  private completed: RoundTrip | undefined;
  private pending: RoundTrip | undefined;

  constructor(private readonly core: DurableCore) {}

  /** Must be called before and after each step of the core, so that its status never shows another term's round. */
  update({ site, options, nowMs }: LeaseContext, plan?: DurablePlan): void {
    const { core, hardState: before, round } = this;
    const { hardState } = core;
    this.hardState = hardState;
    if (hardState.term !== before?.term) {
      this.leaderId = "";
      this.round = undefined;
      // Rule 2. A term that began in this process has not been acknowledged yet.
      const isRestart = before === undefined && hardState.term > 0;
      this.acknowledgedMs = isRestart ? nowMs : Number.NEGATIVE_INFINITY;
    }
    if (core.isLeader)
      this.lead(site !== null && (options.hasLeaseReads ?? plan?.hasLeaseReads) === true);
    else this.follow();
    // Rule 4.
    if (hardState !== before || this.round !== round) this.completed = this.pending = undefined;
    // A node outside of a site does not keep rule 2, so it must not be relied on.
    core.lease =
      site === null || this.round === undefined
        ? undefined
        : { leaderId: this.leaderId, round: this.round };
  }

  private lead(wantsLeases: boolean): void {
    const round = this.round ?? 0;
    this.leaderId = this.core.id;
    this.round = usesLeases(round) === wantsLeases ? round : round + 1;
  }

  private follow(): void {
    const { peers, hardState } = this.core;
    for (const [id, { term, start, lease }] of peers) {
      if (term !== hardState.term) continue;
      if (start === null) {
        // Another follower knows who has led this term, but its round may be outdated.
        this.leaderId ||= lease?.leaderId ?? "";
        continue;
      }
      this.leaderId = id;
      this.round = Math.max(this.round ?? 0, lease?.round ?? 0);
    }
  }

  // The follower's side.

  /** Must be called before an acknowledgement is sent to the leader. */
  noteAcknowledged(nowMs: number): void {
    this.acknowledgedMs = nowMs;
  }

  /** Returns true while this node must neither vote nor campaign in a later term. */
  isBound({ site, nowMs }: LeaseContext): boolean {
    if (nowMs - this.acknowledgedMs >= readPromiseMs || this.hasLeaderLeft) return false;
    return this.round === undefined ? site !== null : usesLeases(this.round);
  }

  /** Rule 3. If this node was the leader itself, it has promised nothing. */
  private get hasLeaderLeft(): boolean {
    const { id, peers, hardState } = this.core;
    const leader = peers.get(this.leaderId);
    if (leader === undefined) return this.leaderId === id;
    return (
      leader.term > hardState.term || (leader.term === hardState.term && leader.primaryId !== "")
    );
  }

  // The leader's side.

  /** True if this node leads, and answers reads under a lease whenever it has one. */
  get isInUse(): boolean {
    return this.core.isLeader && usesLeases(this.round ?? 0);
  }

  /**
   * Returns the offset that must be committed before the reply to a read may be sent, or -1 if the lease covers the
   * read. Only for a leader with `isInUse`. The clocks must be read after the data, so that a stall in between cannot
   * hide the end of the lease.
   *
   * `beginRoundTrip` returns an offset that no follower has been sent yet. It is also called in the second half of a
   * lease, to renew it while no read waits. A leader without clients therefore sends nothing.
   */
  readOffset(steadyMs: number, systemMs: number, beginRoundTrip: () => number): number {
    if (this.pending !== undefined && this.isPromised(this.pending.offset)) {
      this.completed = this.pending;
      this.pending = undefined;
    }
    const leftMs = remainingMs(this.completed, steadyMs, systemMs);
    if (leftMs > readLeaseMs / 2) return -1;
    if (leftMs <= 0) this.completed = undefined;
    const isRenewing = remainingMs(this.pending, steadyMs, systemMs) > 0;
    if (leftMs > 0 && isRenewing) return -1;
    const offset = beginRoundTrip();
    if (!isRenewing) this.pending = { offset, steadyMs, systemMs };
    return leftMs > 0 ? -1 : offset;
  }

  /** Returns true if the offset is committed, and a majority of the members has acknowledged it with a promise. */
  private isPromised(offset: number): boolean {
    const { core } = this;
    // Until the voters have stored a change of the members, a successor could be elected by the earlier list.
    if (core.commitOffset < offset || !core.isListStored) return false;
    const holders = core.holders(offset);
    // The leader needs no promise of its own, because its lease ends before it takes part in another term.
    const promises = (id: string): boolean =>
      id === core.id || (holders.includes(id) && this.hasRepeatedRound(id));
    return isMajority(core.memberIds, promises);
  }

  /** Rule 1. */
  private hasRepeatedRound(id: string): boolean {
    const { peers, hardState } = this.core;
    const peer = peers.get(id);
    return peer?.term === hardState.term && peer.lease?.round === this.round;
  }
}

/** Returns for how much longer this round trip gives a lease. The result is not positive if it gives none. */
function remainingMs(trip: RoundTrip | undefined, steadyMs: number, systemMs: number): number {
  if (trip === undefined) return 0;
  const ageMs = steadyMs - trip.steadyMs;
  // Rule 5.
  if (Math.abs(systemMs - trip.systemMs - ageMs) > readLeaseClockErrorMsMax) return 0;
  return readLeaseMs - ageMs;
}
