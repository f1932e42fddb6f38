/** What only time can tell, because rules have no clock: which waits have lasted too long, and which boxes keep failing. */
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
  /** When data last flowed. */
  busyMs: number;
}

interface Career {
  /** Its primaries when it last answered. */
  ownerIds: readonly string[];
  isFallen: boolean;
  /** Falls in a row, each soon after the return before it. */
  falls: number;
  returnedMs: number;
}

export class Watch {
  /** The nodes, by `nodeKey`, for which the keeper waits no longer, and perhaps `ELECTION` and `CUT`. */
  overdue: ReadonlySet<string> = new Set();
  /** The boxes that get no primary back yet. */
  doubtedIds: readonly string[] = [];
  private waits = new Map<string, Wait>();
  private readonly careers = new Map<string, Career>();

  constructor(private readonly timeoutMs: number) {}

  /** True while the mere passing of time can change what it says. */
  get isWaiting(): boolean {
    return this.waits.size > 0 || this.doubtedIds.length > 0;
  }

  /** `failedIds` are the nodes that have failed as primaries, and did not hand over. */
  observe(survey: Survey, failedIds: readonly string[], nowMs: number): void {
    this.timeWaits(survey, nowMs);
    // To a box that is cut off, all others seem to fail.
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
    // No other node would get the data of such a primary sooner.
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

  /** After its first fall a box has only the usual wait. Each further one doubles it. */
  private isDoubted({ falls, isFallen, returnedMs }: Career, nowMs: number): boolean {
    if (falls < 2) return false;
    const timeouts = steadyTimeouts * 2 ** Math.min(falls - 1, retryDoublingsMax);
    return isFallen || nowMs - returnedMs < timeouts * this.timeoutMs;
  }
}
