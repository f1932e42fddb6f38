/**
 * How to wait when no socket is ready: sleep, or stay awake because the next request will probably arrive within a few
 * microseconds. A wake-up costs both sides more than that: a context switch here, and on the sender's side an interrupt
 * to another processor, which is expensive on virtual machines.
 *
 * With many clients, the loop takes a brief "nap" that incoming requests do not interrupt. Several requests arrive
 * meanwhile, and no client pays for a wake-up. After several unsuccessful naps, the loop goes straight to sleep, and
 * only occasionally tries a nap again. With few clients it always sleeps: polling would answer sooner, but take more
 * processor time.
 */

/** From this number of clients active within a millisecond on, a nap collects several requests. */
const manyClients = 12;
/**
 * Approximate time to serve one client. A nap as long as the requests of the other clients take leaves no processor
 * idle.
 */
const napMicrosecondsPerClient = 1.2;
const napMicrosecondsMax = 60;
const successScoreMax = 16;
/** A failed attempt counts as much as this many successful ones. */
const failureCost = 2;
/** While staying awake does not pay, one wait in this many tests it again. */
const probeEvery = 32;
const windowMs = 1;

export class WaitPolicy {
  private successScore = 0;
  private waitsSinceProbe = 0;
  private activeBefore = 0;
  private active = 0;
  private windowEndMs = 0;
  /** Number of the current time window. A client that has stored this number is already counted in it. */
  window = 0;

  /** Counts a client that sends for the first time in this window. */
  countActive(): void {
    this.active++;
  }

  /** Must be called before each wait that may sleep. */
  shouldNap(nowMs: number): boolean {
    if (nowMs >= this.windowEndMs) {
      // Older activity counts are stale.
      this.activeBefore = nowMs < this.windowEndMs + windowMs ? this.active : 0;
      this.active = 0;
      this.window++;
      this.windowEndMs = nowMs + windowMs;
    }
    if (this.activeBefore < manyClients && this.active < manyClients) return false;
    return this.successScore > 0 || ++this.waitsSinceProbe % probeEvery === 0;
  }

  get napMicroseconds(): number {
    const clients = Math.max(this.activeBefore, this.active);
    return Math.min(clients * napMicrosecondsPerClient, napMicrosecondsMax) | 0;
  }

  /** Records whether input arrived during an attempt to stay awake. */
  recordAttempt(succeeded: boolean): void {
    this.successScore = succeeded
      ? Math.min(this.successScore + 1, successScoreMax)
      : Math.max(this.successScore - failureCost, 0);
  }
}
