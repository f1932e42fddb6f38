/**
 * The turn is a site-wide lock, which lets only one keeper change the cluster at a time. A box holds it while a
 * majority of the boxes backs it, and each box backs at most one. Any two majorities overlap, so two boxes cannot hold
 * the turn at once.
 *
 * A backing is a lease that expires, so that a dead box does not block the site. A box that is only cut off, or whose
 * backers restart, may therefore lose the turn while it is still performing its step. The nodes' own rules for
 * failovers and slot migrations keep that safe.
 */
import type { BoxReport } from "./report.ts";

export class Backing {
  /** The run ID of the box that this box currently votes for as the holder of the site-wide lock. */
  runId: string | undefined;
  private untilMs = 0;

  constructor(private readonly lengthMs: number) {}

  /**
   * Grants, renews or releases this box's vote for the site-wide lock, depending on whether the reporting box wants the
   * lock. The report may be this box's own.
   */
  hear({ runId, wantsTurn }: Pick<BoxReport, "runId" | "wantsTurn">, nowMs: number): void {
    if (nowMs >= this.untilMs || this.runId === runId) this.runId = undefined;
    if (!wantsTurn || this.runId !== undefined) return;
    this.runId = runId;
    this.untilMs = nowMs + this.lengthMs;
  }
}
