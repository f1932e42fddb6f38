/** Decides for how long a command repeats a request that the box refuses for a reason that may pass. */
import type { BoxState } from "../../box/control-socket.ts";
import { boxLinkTimes } from "../../box/peers/limits.ts";
import type { OperatorRequest } from "../../keeper/effects.ts";

/** This is far more than the time for which a box listens, so it only ends the wait for a box that is stuck. */
const FOUND_WITHIN_MS = 60_000;

export class Patience {
  private deadlineMs: number | undefined;
  private silentSinceMs: number | undefined;

  constructor(private readonly kind: OperatorRequest["kind"]) {}

  /** Must be called after each refusal. Returns true if the request should be repeated. */
  lasts(state: BoxState, nowMs: number): boolean {
    if (this.kind === "found") return this.mayFoundSoon(state, nowMs);
    // The slots of a box that has just fallen silent need a moment to reach its replicas.
    const { settlesInMs = 0 } = state;
    this.deadlineMs ??= nowMs + settlesInMs;
    return this.kind === "dismiss" && settlesInMs > 0 && nowMs < this.deadlineMs;
  }

  /** A box must listen for a while first, and any of its calls may be late, even the one to itself. */
  private mayFoundSoon({ mayFound, isAnswered, boxes }: BoxState, nowMs: number): boolean {
    this.deadlineMs ??= nowMs + FOUND_WITHIN_MS;
    this.silentSinceMs = isAnswered ? undefined : (this.silentSinceMs ?? nowMs);
    if (boxes.length > 0 || nowMs >= this.deadlineMs) return false;
    return mayFound === true || nowMs - (this.silentSinceMs ?? -Infinity) < boxLinkTimes.proofMs;
  }
}
