/** Why commands are held back. Several reasons may apply at once (pauseActions in Redis's networking.c). */
export type PausePurpose = "client" | "shutdown" | "failover" | "migration";
export type PauseMode = "write" | "all";

interface Pause {
  readonly mode: PauseMode;
  readonly untilMs: number;
}

/** Pauses by CLIENT PAUSE, a shutdown or a failover: which one applies now, and until when. */
export class PauseControl {
  private readonly pauses = new Map<PausePurpose, Pause>();

  /** Starts or extends a pause. A new pause for the same purpose never shortens or weakens the existing one. */
  begin(purpose: PausePurpose, mode: PauseMode, untilMs: number): void {
    const held = this.pauses.get(purpose);
    this.pauses.set(purpose, {
      mode: held?.mode === "all" ? "all" : mode,
      untilMs: Math.max(untilMs, held?.untilMs ?? 0),
    });
  }

  has(purpose: PausePurpose): boolean {
    return this.pauses.has(purpose);
  }

  end(purpose: PausePurpose): void {
    this.pauses.delete(purpose);
  }

  /** Returns the strictest pause in force, after removing those that have ended. */
  current(nowMs: number): PauseMode | undefined {
    let mode: PauseMode | undefined;
    for (const [purpose, pause] of this.pauses) {
      if (pause.untilMs <= nowMs) this.pauses.delete(purpose);
      else if (mode !== "all") mode = pause.mode;
    }
    return mode;
  }

  /** `Clock.steadyMs` at which the next pause ends; undefined if there is none. */
  get nextEndMs(): number | undefined {
    // Read by every cron call, and there is rarely a pause.
    if (this.pauses.size === 0) return undefined;
    let earliest: number | undefined;
    for (const { untilMs } of this.pauses.values()) {
      if (earliest === undefined || untilMs < earliest) earliest = untilMs;
    }
    return earliest;
  }

  /** True during any pause: expiry and eviction must not change data then. */
  get isPaused(): boolean {
    return this.pauses.size > 0;
  }
}
