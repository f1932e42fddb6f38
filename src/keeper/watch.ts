/**
 * Tracks the site across rounds, to find which waits have lasted too long and which boxes keep failing. The keeper's
 * rules rely on this, because they have no clock themselves.
 */
import { stalledOwner } from "./durable.ts";
import {
  absenceTimeouts,
  doubtTimeouts,
  retryDoublingsMax,
  steadyTimeouts,
  takeoverTimeouts,
  transferTimeouts,
} from "./limits.ts";
import { CUT, ELECTION, nodeKey, type Survey } from "./survey.ts";

interface Wait {
  readonly sinceMs: number;
  /** When the node was last seen receiving or loading data. */
  busyMs: number;
}

interface Career {
  /** The IDs of the primaries that the box had when it last answered. */
  ownerIds: readonly string[];
  isFallen: boolean;
  /**
   * The number of consecutive failures of the box, each of which came soon after it had recovered from the previous
   * one.
   */
  falls: number;
  returnedMs: number;
}

export class Watch {
  /**
   * The waits that have timed out. The set holds the `nodeKey` of each stuck node, and may hold the special keys
   * `ELECTION` and `CUT`.
   */
  overdue: ReadonlySet<string> = new Set();
  /** The IDs of the boxes that have failed repeatedly, and must stay up for longer before they get a primary back. */
  doubtedIds: readonly string[] = [];
  private waits = new Map<string, Wait>();
  private readonly careers = new Map<string, Career>();

  constructor(private readonly timeoutMs: number) {}

  /** True while a timeout is running, so that `overdue` or `doubtedIds` may change even if no report does. */
  get isWaiting(): boolean {
    return this.waits.size > 0 || this.doubtedIds.length > 0;
  }

  /**
   * Updates the timeouts and the failure history after a round. `failedIds` lists the nodes that failed while they were
   * primaries, without handing over first.
   */
  observe(survey: Survey, failedIds: readonly string[], nowMs: number): void {
    this.timeWaits(survey, nowMs);
    // Count failures only while this box reaches a majority. If it is cut off itself, all other boxes seem to have
    // failed.
    if (survey.isMajority()) this.followBoxes(survey, failedIds, nowMs);
    this.doubtedIds = [...this.careers]
      .filter(([, career]) => this.isDoubted(career, nowMs))
      .map(([id]) => id);
  }

  private timeWaits(survey: Survey, nowMs: number): void {
    const { timeoutMs, waits: earlier, overdue: wereOverdue } = this;
    const overdue = new Set<string>();
    this.waits = new Map();
    const note = (key: string, isBusy: boolean, timeouts = absenceTimeouts): void => {
      const wait = earlier.get(key) ?? { sinceMs: nowMs, busyMs: nowMs };
      if (isBusy) wait.busyMs = nowMs;
      this.waits.set(key, wait);
      const isStill = nowMs - wait.busyMs >= timeouts * timeoutMs;
      const isEndless = nowMs - wait.sinceMs >= transferTimeouts * timeoutMs;
      if (isStill || isEndless || wereOverdue.has(key)) overdue.add(key);
    };
    // Do not time out the replicas of a durable primary that cannot confirm writes, because a replacement replica would
    // not get its data any sooner.
    const stalled = stalledOwner(survey);
    const sources = survey.nodes.filter((node) => node !== stalled);
    for (const node of sources.flatMap(({ id }) => survey.followersOf(id))) {
      if (!node.isSynchronized) note(nodeKey(node.box, node.port), node.isTransferring === true);
    }
    for (const box of survey.boxes) {
      for (const { port, reason } of box.report.absent) {
        if (reason !== "down") note(nodeKey(box, port), reason === "loading");
      }
    }
    const isVacant = survey.lostOwnerIds.length > survey.unattendedIds.length;
    if (isVacant && survey.isMajority()) note(ELECTION, false, takeoverTimeouts);
    if (survey.cuts.length > 0) note(CUT, false, 1);
    this.overdue = overdue;
  }

  private followBoxes(survey: Survey, failedIds: readonly string[], nowMs: number): void {
    const { careers } = this;
    const fall = (career: Career, hasLostPrimary: boolean): void => {
      if (career.isFallen || !(hasLostPrimary || this.isDoubted(career, nowMs))) return;
      const isSoon = nowMs - career.returnedMs < doubtTimeouts * this.timeoutMs;
      career.falls = isSoon ? career.falls + 1 : 1;
      career.isFallen = true;
    };
    for (const { member } of survey.awaited) {
      const career = careers.get(member.id);
      if (career !== undefined)
        fall(
          career,
          career.ownerIds.some((id) => failedIds.includes(id)),
        );
    }
    for (const box of survey.boxes) {
      const ownerIds = survey.owners.filter((node) => node.box === box).map(({ id }) => id);
      const career = careers.get(box.member.id) ?? {
        ownerIds,
        isFallen: false,
        falls: 0,
        returnedMs: 0,
      };
      careers.set(box.member.id, career);
      career.ownerIds = ownerIds;
      if (box.report.diskTrouble !== undefined) fall(career, ownerIds.length > 0);
      else if (career.isFallen) Object.assign(career, { isFallen: false, returnedMs: nowMs });
    }
  }

  /**
   * Returns true if a box that has failed repeatedly must still wait to get a primary back. After its first failure
   * only the usual delay applies, and each further failure doubles the delay.
   */
  private isDoubted({ falls, isFallen, returnedMs }: Career, nowMs: number): boolean {
    if (falls < 2) return false;
    const timeouts = steadyTimeouts * 2 ** Math.min(falls - 1, retryDoublingsMax);
    return isFallen || nowMs - returnedMs < timeouts * this.timeoutMs;
  }
}
