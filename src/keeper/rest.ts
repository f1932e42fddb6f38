/**
 * Decides when a box may "rest", which means that it stops its full rounds and only exchanges heartbeats, and when it
 * must resume the rounds.
 *
 * The result of a round depends only on the reports and the time. So while no report changes and no deadline is due,
 * another round would find nothing new. A heartbeat says "at this time, my last report was still true", and replaces
 * that report.
 *
 *   1. A box rests only after a round in which the keeper had nothing to do, and only if all boxes and its own nodes
 *      support heartbeats. Nothing may have changed for `restAfterMs`, which ensures that every box has received its
 *      report, and that its nodes have received their instructions.
 *   2. A box sends a heartbeat only after a check has found nothing new. Otherwise it either stops sending or makes a
 *      full call, and both wake the other boxes. So a rest can end even if no message arrives.
 *   3. A heartbeat counts from the time at which it was sent, however long it has waited in the network or in a socket.
 *      The health status is extended only as far as the oldest heartbeat allows.
 *   4. The rest ends when a heartbeat is late, a node's change counter increases, a clock jumps, or a deadline of the
 *      keeper is due. It lasts at most `restMsMax`, in case some change cannot be noticed in any other way.
 *   5. An incoming call ends the rest if it brings a changed report, or if this box's last round is more than one
 *      period old. The caller may have missed our heartbeats, and only a call of our own shows whether our link to it
 *      works.
 */
import {
  clockJumpMs,
  heartbeatCreditMs,
  heartbeatLateMs,
  heartbeatNoticedMs,
  restAfterMs,
  restMsMax,
} from "./limits.ts";
import { type Answer, type BoxReport, essenceOf, type Observation } from "./report.ts";

/** The result of a round that has left the keeper with nothing to do. */
export interface QuietRound {
  readonly own: BoxReport;
  readonly observation: Observation;
  readonly answers: readonly Answer[];
  /** The site's agreed time minus the keeper's monotonic time (`nowMs`). */
  readonly siteOffsetMs: number;
  /** The keeper's next deadline. */
  readonly dueMs: number;
}

/** What a resting box reads on its own machine before each heartbeat. */
export interface Pulse {
  /**
   * The sum of the local nodes' change counters. The counters only increase, so two changes cannot cancel each other
   * out.
   */
  readonly changeCount: number;
  /** The oldest of the local nodes' latest heartbeats: the time at which that node last checked its own state. */
  readonly nodesHeardMs: number;
  readonly wallOffsetMs: number;
}

export type WakeReason = "late node" | "changed node" | "clock" | "late box" | "deadline" | "news";

interface Peer {
  readonly runId: string;
  readonly essence: string;
  /** The peer's wall-clock time minus our monotonic time (`nowMs`), measured from its last answer. */
  readonly wallOffsetMs: number;
  heardMs: number;
}

export class Rest {
  /** The time up to which heartbeats from all boxes and all local nodes have confirmed the result of the last round. */
  confirmedMs = Number.NEGATIVE_INFINITY;
  /** The time up to which the state of the local nodes is confirmed, regardless of the other boxes' heartbeats. */
  nodesConfirmedMs = Number.NEGATIVE_INFINITY;
  /** When `check` must be called next. */
  checkMs = 0;
  /**
   * The time at which the current heartbeat-only rest ends at the latest. Undefined while the box is running full
   * rounds.
   */
  private untilMs: number | undefined;
  private peers: readonly Peer[] = [];
  private roundMs = 0;
  private changeCount = 0;
  private wallOffsetMs = 0;
  /** A fingerprint of the site's state, which every round since `sinceMs` has found unchanged. */
  private steady:
    | { readonly facts: string; readonly siteOffsetMs: number; readonly sinceMs: number }
    | undefined;

  /** `periodMs` is the time between two heartbeats, which is the pause between the rounds that they replace. */
  constructor(readonly periodMs: number) {}

  get isResting(): boolean {
    return this.untilMs !== undefined;
  }

  /**
   * Called after each round. Switches to heartbeats if the site has been unchanged for long enough (rule 1 above).
   * `round` is undefined if the keeper has work to do, or is waiting for something.
   */
  onRound(round: QuietRound | undefined, nowMs: number): void {
    const peers = round && peersOf(round, nowMs);
    this.untilMs = undefined;
    this.peers = peers ?? [];
    if (round === undefined || peers === undefined) {
      this.onChange();
      return;
    }
    const { own, observation, siteOffsetMs, dueMs } = round;
    this.roundMs = nowMs;
    this.checkMs = nowMs + this.periodMs;
    this.changeCount = observation.changeCount ?? 0;
    this.wallOffsetMs = observation.wallOffsetMs ?? 0;
    const facts = [
      observation.changeCount,
      essenceOf(own),
      ...peers.map(({ essence }) => essence),
    ].join();
    if (facts !== this.steady?.facts || isJump(siteOffsetMs - this.steady.siteOffsetMs))
      this.steady = { facts, siteOffsetMs, sinceMs: nowMs };
    if (nowMs - this.steady.sinceMs >= restAfterMs && dueMs > this.checkMs)
      this.untilMs = Math.min(dueMs, nowMs + restMsMax);
  }

  /** Ends the heartbeat-only rest. If the next round finds nothing new, the box rests again right away. */
  end(): void {
    this.untilMs = undefined;
  }

  /**
   * Records that the box has polled its nodes after a heartbeat-only rest. Its answers to other boxes then count as
   * fresh, even before the round has finished.
   */
  onFirstPoll(nowMs: number): void {
    this.nodesConfirmedMs = nowMs;
  }

  /**
   * Handles a call from another box. It ends the heartbeat-only rest if the caller's report has changed, or if our last
   * round is more than one period old (rule 5 above). Otherwise the call counts as a heartbeat.
   */
  onCall(caller: BoxReport, nowMs: number): void {
    const { runId, clock } = caller;
    const peer = this.peers.find((each) => each.runId === runId);
    if (peer === undefined || clock === undefined || peer.essence !== essenceOf(caller))
      this.onChange();
    else if (nowMs - this.roundMs > this.periodMs) this.end();
    else this.onHeartbeat(runId, clock.wallMs, nowMs);
  }

  /** `wallMs` is the time of sending, by the sender's clock. */
  onHeartbeat(runId: string, wallMs: number, nowMs: number): void {
    for (const peer of this.peers) {
      if (peer.runId !== runId) continue;
      const sentMs = wallMs - peer.wallOffsetMs;
      if (sentMs > nowMs + clockJumpMs) this.onChange();
      else if (sentMs > peer.heardMs) peer.heardMs = Math.min(sentMs, nowMs);
    }
  }

  /** Returns when that box sent its latest heartbeat, if this box watches its heartbeats. */
  heardMsOf(runId: string): number | undefined {
    return this.peers.find((each) => each.runId === runId)?.heardMs;
  }

  /**
   * Returns the reason why the box must resume full rounds. If it returns undefined, the box keeps resting, and must
   * send its heartbeats now.
   */
  check(pulse: Pulse, nowMs: number): WakeReason | undefined {
    const { untilMs, periodMs } = this;
    if (untilMs === undefined) return "news";
    const lateBeforeMs = nowMs - periodMs - heartbeatLateMs;
    let heardMs = pulse.nodesHeardMs;
    if (heardMs < lateBeforeMs) return this.wake("late node");
    if (pulse.changeCount !== this.changeCount) return this.wake("changed node");
    if (isJump(pulse.wallOffsetMs - this.wallOffsetMs)) return this.wake("clock");
    this.nodesConfirmedMs = Math.min(nowMs, heardMs + heartbeatCreditMs);
    for (const peer of this.peers) heardMs = Math.min(heardMs, peer.heardMs);
    if (heardMs < lateBeforeMs) return this.wake("late box");
    this.confirmedMs = Math.min(nowMs, heardMs + heartbeatCreditMs);
    this.checkMs = Math.min(nowMs, heardMs + heartbeatNoticedMs) + periodMs;
    if (nowMs < untilMs) return undefined;
    this.end();
    return "deadline";
  }

  private wake(reason: WakeReason): WakeReason {
    this.onChange();
    return reason;
  }

  private onChange(): void {
    this.steady = undefined;
    this.end();
  }
}

function isJump(differenceMs: number): boolean {
  return Math.abs(differenceMs) > clockJumpMs;
}

/**
 * Returns the boxes whose heartbeats must be watched. Returns undefined unless this box and all boxes that answered
 * support heartbeats and report the site as healthy.
 */
function peersOf({ own, answers }: QuietRound, nowMs: number): Peer[] | undefined {
  const others = answers.flatMap((answer) =>
    "report" in answer && answer.report.runId !== own.runId ? answer : [],
  );
  const isReady = ({ hasHeartbeats, level, site }: BoxReport): boolean =>
    hasHeartbeats && level === "healthy" && site?.id === own.site?.id;
  if (!isReady(own) || !others.every(({ report }) => isReady(report))) return undefined;
  const peers: Peer[] = [];
  for (const { report, receivedMs = nowMs } of others) {
    if (report.clock === undefined) return undefined;
    peers.push({
      runId: report.runId,
      essence: essenceOf(report),
      wallOffsetMs: report.clock.wallMs - receivedMs,
      heardMs: receivedMs,
    });
  }
  return peers;
}
