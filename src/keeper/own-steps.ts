/** Tracks the step that this box requests or performs for its keeper, and delays the retries of a step that failed. */
import { assert } from "../base/assert.ts";
import type { KeeperEffect } from "./effects.ts";
import { busyPauseMs, retryDoublingsMax, steadyTimeouts } from "./limits.ts";
import type { Membership } from "./membership.ts";
import type { BoxReport, Observation } from "./report.ts";
import type { Survey } from "./survey.ts";
import { keyOf, type Task } from "./verdict.ts";

/** The step that failed last, how many times in a row it has failed, and when it may be retried. */
interface Failure {
  readonly key: string;
  readonly text: string;
  readonly count: number;
  readonly retryMs: number;
}

export class OwnSteps {
  wantsRestart = false;
  /** The key of the step for which this box is requesting the turn (the site-wide lock). */
  private asked: string | undefined;
  private doing: Task | undefined;
  private failure: Failure | undefined;

  constructor(
    private readonly runId: string,
    private readonly nodeTimeoutMs: number,
  ) {}

  get isAsking(): boolean {
    return this.asked !== undefined;
  }

  get report(): Pick<BoxReport, "wantsRestart" | "wantsTurn" | "doing" | "problem"> {
    return {
      wantsRestart: this.wantsRestart,
      wantsTurn: (this.asked ?? this.doing) !== undefined,
      doing: this.doing?.text,
      problem: this.failure?.text,
    };
  }

  stopAsking(): void {
    this.asked = undefined;
  }

  forgetFailure(): void {
    this.failure = undefined;
  }

  finish(membership: Membership, ended: Observation["ended"], nowMs: number): KeeperEffect[] {
    const { doing, failure } = this;
    if (doing === undefined || ended === undefined) return [];
    const { problem } = ended;
    if (doing.action.kind === "restart") this.wantsRestart = false;
    this.doing = undefined;
    this.failure = undefined;
    if (problem === undefined) {
      if (doing.action.kind === "removeNode") membership.addNodes(-1);
      return [];
    }
    const count = failure?.count ?? 0;
    const waitMs = membership.site.wasWhole ? this.nodeTimeoutMs * steadyTimeouts : busyPauseMs;
    const text = `could not ${doing.text}: ${problem}`;
    this.failure = {
      key: keyOf(doing),
      text,
      count: count + 1,
      retryMs: nowMs + waitMs * 2 ** Math.min(count, retryDoublingsMax),
    };
    return [{ kind: "log", text: `The keeper ${text}` }];
  }

  /**
   * If this box must perform the task, requests the turn (the site-wide lock). Starts the task once a majority of the
   * boxes has granted the request made in the previous round.
   */
  take(
    membership: Membership,
    task: Task | undefined,
    survey: Survey,
    nowMs: number,
  ): KeeperEffect[] {
    const { runId, asked } = this;
    this.asked = undefined;
    if (task === undefined) return [];
    assert(this.doing === undefined, "no step is due while one runs");
    const { action, text, box } = task;
    const key = keyOf(task);
    // The retry delay applies only to the step that failed. A different step may be urgent, and does not wait for it.
    if (key !== this.failure?.key) this.failure = undefined;
    if (box.report.runId !== runId || nowMs < (this.failure?.retryMs ?? 0)) return [];
    const backers = survey.boxes.filter(({ report }) => report.backs === runId);
    // Act only if two consecutive rounds choose the same step. That confirms the step against reports made after this
    // box requested the site-wide lock.
    if (key !== asked || !survey.isMajority(backers)) {
      // Boxes that request the site-wide lock at the same time could split the votes for ever, so each yields to a box
      // with a lower run ID.
      const yields = survey.boxes.some(({ report }) => report.wantsTurn && report.runId < runId);
      if (!yields) this.asked = key;
      return [];
    }
    const log = { kind: "log", text: `Keeper: ${text}.` } as const;
    if (action.kind === "addNode") membership.addNodes(1);
    else if (action.kind === "dismiss") membership.setState(action.memberId, "gone");
    else if (action.kind === "depart") membership.setState(membership.own.id, "gone");
    else {
      this.doing = task;
      return [log, { kind: "begin", step: action }];
    }
    return [log];
  }
}
