/** Says what the site awaits, and lets a step become due when the site has been steady for long enough. */
import type { Health } from "../resp/keeper-info.ts";
import { decide, restart } from "./decide.ts";
import type { Outlook } from "./effects.ts";
import { ailingBoxes } from "./fitness.ts";
import { absenceTimeouts, electionTimeouts, steadyTimeouts, unsteadyWaitsMax } from "./limits.ts";
import type { Survey } from "./survey.ts";
import { idle, keyOf, type Task } from "./verdict.ts";

export interface Judgement {
  readonly outlook: Outlook;
  readonly due?: Task | undefined;
}

export class Judge {
  /** How much longer slots without a primary may just be changing hands, because a box has come or gone. */
  settlesInMs = 0;
  /** The boxes that answer, their troubles, the nodes that are down, and since when that is so. */
  private steady = { presence: "", sinceMs: 0 };
  /** The next step, and since when it is that. */
  private next: { readonly key: string; readonly sinceMs: number } | undefined;
  /** A node that pauses the keeper, by the ID of its box. It still does while that box is silent. */
  private readonly pausers = new Map<string, string>();

  constructor(private readonly nodeTimeoutMs: number) {}

  get isPaused(): boolean {
    return this.pausers.size > 0;
  }

  judge(survey: Survey, health: Health, nowMs: number): Judgement {
    this.observe(survey, nowMs);
    const { next: last } = this;
    this.next = undefined;
    const { wasWhole } = survey.site;
    const say = (state: Outlook["state"], ...parts: string[]): Judgement => {
      const text = [...survey.absences(), ...parts].join("; ");
      return { outlook: { state: wasWhole || state === "paused" ? state : "forming", text } };
    };
    const doing = survey.boxes.find(({ report }) => report.doing !== undefined)?.report.doing;
    // A step that runs changes what the reports show, so the next is not chosen before its end.
    if (doing !== undefined) return say("working", `now: ${doing}`);

    // An operator's restart is no decision of the keeper, so a pause does not hold it up.
    const verdict = this.isPaused ? (restart(survey) ?? idle) : decide(survey);
    if (verdict.kind === "idle") {
      const [pauser] = this.pausers.values();
      if (this.isPaused) return say("paused", `paused by cluster-keeper-paused on ${pauser}`);
      if (!survey.isComplete) return say("waiting");
      if (ailingBoxes(survey).length > 0) return say("waiting", health.reason);
      const state = health.level === "healthy" ? "healthy" : "idle";
      return say(state, "nothing to do", ...survey.differences());
    }
    if (verdict.kind === "wait") return say("waiting", verdict.text);

    // After a box or a node has come or gone, the nodes' own failover goes first. A new site has none to wait for.
    const { box, text, isForAbsence, isUrgent, action } = verdict;
    const isFounding = !wasWhole && action.kind === "replicate";
    const timeouts = isForAbsence ? absenceTimeouts : isFounding || isUrgent ? 0 : steadyTimeouts;
    const waitMs = timeouts * this.nodeTimeoutMs;
    const key = keyOf(verdict);
    this.next = last?.key === key ? last : { key, sinceMs: nowMs };
    const isOverdue = nowMs - this.next.sinceMs >= unsteadyWaitsMax * waitMs;
    if (nowMs - this.steady.sinceMs < waitMs && !isOverdue) {
      const later = `next, after ${waitMs / 1000} s without a change: ${text}`;
      return say(isForAbsence ? "waiting" : "working", later);
    }
    const { problem } = box.report;
    const said = problem === undefined ? say("working", `next: ${text}`) : say("waiting", problem);
    return { ...said, due: verdict };
  }

  private observe({ boxes, silent, nodes, unserved, cuts }: Survey, nowMs: number): void {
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
    this.settlesInMs = unserved.length === 0 ? 0 : Math.max(0, settledMs - nowMs);
    const isUnknown = (id: string): boolean =>
      silent.some(({ member }) => member.id === id) ||
      boxes.some(({ report }) => report.id === id && report.absent.length > 0);
    // Where the pause was set on all nodes, a box that has died since must not keep the others from resuming.
    const isResumed = [...this.pausers.keys()].some((id) => !isUnknown(id));
    if (isResumed && !nodes.some(({ isPaused }) => isPaused)) this.pausers.clear();
    for (const id of this.pausers.keys()) if (!isUnknown(id)) this.pausers.delete(id);
    for (const { isPaused, box, shown } of nodes) {
      if (isPaused) this.pausers.set(box.member.id, shown);
    }
  }
}
