import { forwardGivenUpMs, forwardServedMs } from "../../base/limits.ts";
import type { Clock } from "../../node/clock.ts";
import type { Shards } from "../owners/shards.ts";
import type { Call } from "./call.ts";
import type { ReportingLink } from "./caller.ts";

export const beingMoved = "it is being moved";

/** Decides how long one client's commands keep waiting when the node that owns their keys is unavailable. */
export class Patience {
  private resentMs = 0;
  /**
   * The time at which a command last gave up waiting, keyed by the owner's ID, or by slot if the slot was migrating.
   */
  private readonly givenUpMs = new Map<string | number | null, number>();

  constructor(
    private readonly clock: Pick<Clock, "steadyMs">,
    private readonly shards: Shards,
  ) {}

  noteResent(): void {
    this.resentMs = this.clock.steadyMs();
  }

  /** Records that the call was refused. Returns true if it may be retried, and false if it must fail. */
  allowsRetry(call: Call, link: ReportingLink | undefined, reason: string): boolean {
    const { shards, givenUpMs } = this;
    const nowMs = this.clock.steadyMs();
    const wasBlocked = call.renew !== undefined && link?.hasOpened === true;
    if (call.dueMs === 0 || (wasBlocked && nowMs - this.resentMs > forwardServedMs)) {
      call.dueMs = nowMs + shards.patienceMs;
      call.refusals = 0;
    }
    call.refusals++;
    // After a recent timeout, further commands with the same cause fail at once. Otherwise a long pipeline would wait
    // the full timeout for each batch of commands.
    for (const [each, atMs] of givenUpMs)
      if (nowMs - atMs > forwardGivenUpMs) givenUpMs.delete(each);
    const cause = reason === beingMoved ? call.slot : shards.ownerOf(call.slot);
    // A slot that is being moved may still be served after a redirection or two.
    const isKnown = givenUpMs.has(cause) && (reason !== beingMoved || call.refusals > 2);
    if (nowMs <= call.dueMs && !isKnown) return !shards.isHopeless(call.slot) || isLed(call);
    givenUpMs.set(cause, nowMs);
    return false;
  }
}

/**
 * Returns true if the call has just been redirected by its first or second refusal. Such a redirection is worth
 * following, because it may be more up to date than what this node has learnt from the cluster bus.
 */
function isLed({ redirect, refusals }: Call): boolean {
  return redirect !== undefined && refusals <= 2;
}
