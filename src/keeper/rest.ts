/**
 * Decides when a box may stop its rounds and only exchange heartbeats, and what ends that rest.
 *
 * A round is a function of the reports and of the time. So while no report changes and no deadline is due, it would find
 * what the last one found. A heartbeat says "at this time, my report was still true", and stands in for that report.
 *
 *   1. A box rests only after a round in which the keeper had nothing to do, and only if all boxes and its own nodes have
 *      heartbeats. Nothing may have changed for `restAfterMs`, so every box has its report, and its nodes have their orders.
 *   2. It sends a heartbeat only after a check has found nothing new. A box that is in doubt therefore falls silent or
 *      calls, and either wakes the others. No message needs to arrive for a rest to end.
 *   3. A heartbeat counts from the time at which it was sent, however long it has waited in the network or in a socket.
 *      The verdict is renewed only as far as the oldest heartbeat allows.
 *   4. The rest ends when a heartbeat is late, a node counts a change, a clock jumps, or a deadline of the keeper is due.
 *      It lasts at most `restMsMax`, in case some fact has no other way to be noticed.
 *   5. A call ends the rest if it brings a changed report, or if this box's last round is more than one period old. The
 *      caller may have missed our heartbeats, and only a call of our own shows whether our link to it works.
 */
import {
  clockJumpMs,
  heartbeatCreditMs,
  heartbeatLateMs,
  heartbeatNoticedMs,
  restAfterMs,
  restMsMax,
} from "./limits.ts";
import { type Answer, type BoxReport, essenceOf, type Look } from "./report.ts";

/** The result of a round that has left the keeper with nothing to do. */
export interface QuietRound {
  readonly own: BoxReport;
  readonly look: Look;
  readonly answers: readonly Answer[];
  /** The site's time minus `nowMs`. */
  readonly siteOffsetMs: number;
  /** The keeper's next deadline. */
  readonly dueMs: number;
}

/** What a resting box reads on its own machine before each heartbeat. */
export interface Pulse {
  /** The sum of the nodes' counts of changes. A count only grows, so no change hides another. */
  readonly changeCount: number;
  /** When the node that has been silent longest last checked its facts. */
  readonly nodesHeardMs: number;
  readonly wallOffsetMs: number;
}

export type WakeReason = "late node" | "changed node" | "clock" | "late box" | "deadline" | "news";

interface Peer {
  readonly runId: string;
  readonly essence: string;
  /** That box's clock minus our `nowMs`, from its last answer. */
  readonly wallOffsetMs: number;
  heardMs: number;
}

export class Rest {
  /** The heartbeats of all boxes and of this box's nodes count like a round at this time. */
  confirmedMs = Number.NEGATIVE_INFINITY;
  /** The heartbeats of this box's nodes alone count like a round at this time. */
  nodesConfirmedMs = Number.NEGATIVE_INFINITY;
  /** When `check` must be called next. */
  checkMs = 0;
  /** Undefined while the box makes rounds. */
  private untilMs: number | undefined;
  private peers: readonly Peer[] = [];
  private roundMs = 0;
  private changeCount = 0;
  private wallOffsetMs = 0;
  /** What all rounds have found since `sinceMs`. */
  private steady:
    | { readonly facts: string; readonly siteOffsetMs: number; readonly sinceMs: number }
    | undefined;

  /** `periodMs` is the time between two heartbeats, which is the pause between the rounds that they replace. */
  constructor(readonly periodMs: number) {}

  get isResting(): boolean {
    return this.untilMs !== undefined;
  }

  /** Begins a rest if rule 1 allows it. `round` is undefined if the keeper has work, or waits for something. */
  onRound(round: QuietRound | undefined, nowMs: number): void {
    const peers = round && peersOf(round, nowMs);
    this.untilMs = undefined;
    this.peers = peers ?? [];
    if (round === undefined || peers === undefined) {
      this.onChange();
      return;
    }
    const { own, look, siteOffsetMs, dueMs } = round;
    this.roundMs = nowMs;
    this.checkMs = nowMs + this.periodMs;
    this.changeCount = look.changeCount ?? 0;
    this.wallOffsetMs = look.wallOffsetMs ?? 0;
    const facts = [look.changeCount, essenceOf(own), ...peers.map(({ essence }) => essence)].join();
    if (facts !== this.steady?.facts || isJump(siteOffsetMs - this.steady.siteOffsetMs))
      this.steady = { facts, siteOffsetMs, sinceMs: nowMs };
    if (nowMs - this.steady.sinceMs >= restAfterMs && dueMs > this.checkMs)
      this.untilMs = Math.min(dueMs, nowMs + restMsMax);
  }

  /** Ends the rest. If the next round finds nothing new, another rest follows it. */
  end(): void {
    this.untilMs = undefined;
  }

  /** The box has looked at its nodes after a rest. It answers calls with these facts before its round has ended. */
  onFirstLook(nowMs: number): void {
    this.nodesConfirmedMs = nowMs;
  }

  /** Applies rule 5 to the call of another box. A call that brings nothing new also counts as a heartbeat. */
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

  /** Returns why the rest has ended. If it goes on, the box must send its heartbeats now. */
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

/** Returns undefined unless this box and all that have answered can rest, and call the site healthy. */
function peersOf({ own, answers }: QuietRound, nowMs: number): Peer[] | undefined {
  const others = answers.flatMap((answer) =>
    "report" in answer && answer.report.runId !== own.runId ? answer : [],
  );
  const isReady = ({ hasHeartbeats, level, site }: BoxReport): boolean =>
    hasHeartbeats === true && level === "healthy" && site?.id === own.site?.id;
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
