/**
 * Only one box takes a step at a time: it needs the backing of the majority, and each box backs one at most. Any two
 * majorities share a box, so two boxes cannot both have the turn.
 *
 * A backing runs out, so that a dead box does not block the site. A box that is only cut off, or whose backers restart,
 * may then still be taking its step; the nodes' own rules for failovers and moves keep that safe.
 */
import type { BoxReport } from "./report.ts";

export class Backing {
  /** The run of the box that this one backs. */
  runId: string | undefined;
  private untilMs = 0;

  constructor(private readonly lengthMs: number) {}

  /** Takes note of whether a box, which may be this one, wants the turn. */
  hear({ runId, wantsTurn }: Pick<BoxReport, "runId" | "wantsTurn">, nowMs: number): void {
    if (nowMs >= this.untilMs || this.runId === runId) this.runId = undefined;
    if (!wantsTurn || this.runId !== undefined) return;
    this.runId = runId;
    this.untilMs = nowMs + this.lengthMs;
  }
}
