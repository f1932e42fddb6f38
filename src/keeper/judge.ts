/**
 * Delays the step that `decide.ts` has chosen until the site has been stable for long enough, and produces the keeper's
 * status text.
 */
import type { Health } from "../health/site.ts";
import { decide, restart } from "./decide.ts";
import { stalledOwner } from "./durable.ts";
import type { Outlook } from "./effects.ts";
import { ailingBoxes } from "./fitness.ts";
import { absenceTimeouts, electionTimeouts, steadyTimeouts, unsteadyWaitsMax } from "./limits.ts";
import { nodeKey, type Survey } from "./survey.ts";
import { idle, keyOf, type Task } from "./verdict.ts";

export interface Judgement {
  readonly outlook: Outlook;
  readonly due?: Task | undefined;
}

export const CANNOT_HELP = "no automatic repair is pending";

export class Judge {
  /** How much longer a failover may explain why some slots are not served, after a box has appeared or disappeared. */
  settlesInMs = 0;
  /**
   * A fingerprint of which boxes answer, their problems and the nodes that are down, with the time at which it last
   * changed.
   */
  private steady = { presence: "", sinceMs: 0 };
  /** How long each box, node, disk or link that is missing now has been missing while this box reached a majority. */
  private absentMs = new Map<string, number>();
  /** The time of the previous round, if this box reached a majority in it. */
  private majorityMs: number | undefined;
  /** The key of the planned next step, and the time since which that step has been planned. */
  private next: { readonly key: string; readonly sinceMs: number } | undefined;
  /**
   * The names of nodes that have `cluster-keeper-paused` set, by the ID of their box. An entry stays while that box is
   * unreachable.
   */
  private readonly pausers = new Map<string, string>();

  constructor(private readonly nodeTimeoutMs: number) {}

  get isPaused(): boolean {
    return this.pausers.size > 0;
  }

  judge(survey: Survey, health: Health, nowMs: number): Judgement {
    this.observe(survey, nowMs);
    this.timeAbsences(survey, nowMs);
    const { next: last } = this;
    this.next = undefined;
    const { wasWhole } = survey.site;
    const say = (state: Outlook["state"], ...parts: string[]): Judgement => {
      const text = [...survey.absences(), ...parts].join("; ");
      return { outlook: { state: wasWhole || state === "paused" ? state : "forming", text } };
    };
    const doing = survey.boxes.find(({ report }) => report.doing !== undefined)?.report.doing;
    // A running step changes what the boxes report, so do not choose the next step until it has finished.
    if (doing !== undefined) return say("working", `now: ${doing}`);

    // Pausing the keeper does not block a restart, because that is the operator's request and not the keeper's
    // decision.
    const verdict = this.isPaused ? (restart(survey) ?? idle) : decide(survey);
    if (verdict.kind === "idle") {
      const [pauser] = this.pausers.values();
      if (this.isPaused) return say("paused", `paused by cluster-keeper-paused on ${pauser}`);
      if (!survey.isComplete) return say("waiting");
      if (ailingBoxes(survey).length > 0) return say("waiting", health.reason);
      return health.level === "healthy"
        ? say("healthy", "nothing to do", ...survey.differences())
        : say("idle", CANNOT_HELP, ...survey.differences());
    }
    if (verdict.kind === "wait") return say("waiting", verdict.text);

    // After a box or node has appeared or disappeared, delay the step so that the cluster's automatic failover can act
    // first. A site that is being created has no failover to wait for.
    const { box, text, isUrgent, action } = verdict;
    const mayReturn = verdict.isForAbsence && !this.areAbsencesLasting;
    const isFounding = !wasWhole && action.kind === "replicate";
    const timeouts = mayReturn ? absenceTimeouts : isFounding || isUrgent ? 0 : steadyTimeouts;
    const waitMs = timeouts * this.nodeTimeoutMs;
    const key = keyOf(verdict);
    this.next = last?.key === key ? last : { key, sinceMs: nowMs };
    const isOverdue = nowMs - this.next.sinceMs >= unsteadyWaitsMax * waitMs;
    if (nowMs - this.steady.sinceMs < waitMs && !isOverdue) {
      const later = `next, after ${waitMs / 1000} s without a change: ${text}`;
      return say(mayReturn ? "waiting" : "working", later);
    }
    const { problem } = box.report;
    const said = problem === undefined ? say("working", `next: ${text}`) : say("waiting", problem);
    return { ...said, due: verdict };
  }

  /**
   * True if everything that is missing has been missing for too long to be a restart. Each absence has its own timer.
   * Otherwise a slow node that misses one poll per minute would keep a dead box's replicas from ever being replaced.
   */
  private get areAbsencesLasting(): boolean {
    const lastingMs = absenceTimeouts * this.nodeTimeoutMs;
    return this.absentMs.size > 0 && this.absentMs.values().every((ms) => ms >= lastingMs);
  }

  private timeAbsences(survey: Survey, nowMs: number): void {
    const { absentMs: earlier, majorityMs = nowMs } = this;
    this.absentMs = new Map();
    // A silent box does not report its nodes and its disk, so their timers keep running.
    const unreported = earlier
      .keys()
      .filter((key) => survey.silent.some(({ member }) => key.startsWith(`${member.id} `)));
    for (const key of [...absencesOf(survey), ...unreported]) {
      const earlierMs = earlier.get(key);
      this.absentMs.set(key, earlierMs === undefined ? 0 : earlierMs + nowMs - majorityMs);
    }
    this.majorityMs = survey.isMajority() ? nowMs : undefined;
  }

  private observe(survey: Survey, nowMs: number): void {
    const { boxes, silent, nodes, unserved, cuts } = survey;
    const presence = boxes
      .flatMap(({ report }) => [
        report.runId,
        report.diskTrouble !== undefined,
        report.clockTrouble !== undefined,
        cuts.length,
        ...report.absent.flatMap(({ port, reason }) => (reason === "down" ? port : [])),
      ])
      .join();
    if (presence !== this.steady.presence) this.steady = { presence, sinceMs: nowMs };
    const settledMs = this.steady.sinceMs + electionTimeouts * this.nodeTimeoutMs;
    const isServing = unserved.length === 0 && stalledOwner(survey) === undefined;
    this.settlesInMs = isServing ? 0 : Math.max(0, settledMs - nowMs);
    const isUnknown = (id: string): boolean =>
      silent.some(({ member }) => member.id === id) ||
      boxes.some(({ report }) => report.id === id && report.absent.length > 0);
    // If the operator has cleared the pause on all reachable nodes, forget it for unreachable boxes too. A box that
    // died while paused must not keep the others from resuming.
    const isResumed = [...this.pausers.keys()].some((id) => !isUnknown(id));
    if (isResumed && !nodes.some(({ isPaused }) => isPaused)) this.pausers.clear();
    for (const id of this.pausers.keys()) if (!isUnknown(id)) this.pausers.delete(id);
    for (const { isPaused, box, shown } of nodes) {
      if (isPaused) this.pausers.set(box.member.id, shown);
    }
  }
}

/** Returns a key for each box, node, disk and link that does not work. */
function absencesOf({ boxes, silent, cuts }: Survey): string[] {
  const badDisks = boxes.filter(({ report }) => report.diskTrouble !== undefined);
  return [
    ...silent.map(({ member }) => member.id),
    ...boxes.flatMap((box) => box.report.absent.map(({ port }) => nodeKey(box, port))),
    ...badDisks.map(({ member }) => `${member.id} disk`),
    ...cuts.map((cut) => cut.map(({ id }) => id).join()),
  ];
}
