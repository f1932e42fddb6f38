/**
 * Holds back the writes of a primary in a site while an extra replica gives way (`src/keeper/memory-plan.ts`). Clients
 * then see a short delay instead of an error or an eviction.
 */
import { siteWriteHoldMsMax } from "../../base/limits.ts";
import type { Pauses } from "../clients/pauses.ts";

/** After a hold has run out, the next one is possible once the data has fallen to this part of the threshold. */
const resetPart = 0.9;

export class WriteHold {
  /** True if no replica has given way in time, as while the keeper is paused. The threshold then acts as the limit. */
  hasRunOut = false;
  private endMs: number | undefined;

  constructor(private readonly pauses: Pick<Pauses, "begin" | "end">) {}

  /** `holdBytes` is the size above which writes must wait, or undefined if there is none. */
  check(usedBytes: number, holdBytes: number | undefined, nowMs: number): void {
    const mostBytes = (holdBytes ?? Number.POSITIVE_INFINITY) * (this.hasRunOut ? resetPart : 1);
    if (usedBytes <= mostBytes) {
      if (this.endMs === undefined) return;
      this.endMs = undefined;
      this.hasRunOut = false;
      this.pauses.end("extra-replica");
    } else if (this.endMs === undefined) {
      this.endMs = nowMs + siteWriteHoldMsMax;
      this.pauses.begin("extra-replica", "write", this.endMs);
    } else this.hasRunOut = nowMs >= this.endMs;
  }
}
