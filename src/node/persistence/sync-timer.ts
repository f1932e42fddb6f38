/**
 * Decides when the append-only file is synced under `appendfsync everysec`. The cron's rounds may be a second apart, so a
 * file with new writes gets a timer of its own. Under a steady load the syncs move into the rounds, which saves a wake-up.
 */
import { aofSyncPeriodMs, cronSlackMs } from "../../base/limits.ts";
import type { BareNode } from "../bare-node.ts";
import type { AofWriter } from "./aof-writer.ts";

/** The first write after a quiet time waits this long for its sync, so that the next ones share it. */
const syncDelayMs = 100;
/** A round replaces the timer if it comes at most this much later. Rounds may also be this much less than a period apart. */
const toleranceMs = 50;

interface SyncedFile {
  readonly writer: AofWriter | undefined;
  maintain(nowMs: number, syncsEarly: boolean): void;
}

export class SyncTimer {
  /** True if a timer or the next round will take care of the writes so far. */
  isPlanned = false;
  private isLeftToRound = false;
  private lastRoundMs = Number.POSITIVE_INFINITY;

  constructor(
    private readonly node: Pick<BareNode, "cron" | "system" | "clock" | "configuration">,
    private readonly file: SyncedFile,
  ) {}

  plan(writer: AofWriter): void {
    const { cron, system, clock, configuration } = this.node;
    const syncs = configuration.get("appendfsync") !== "no";
    const delayMs = syncs ? Math.max(writer.syncInMs + 1, syncDelayMs) : cronSlackMs;
    this.isPlanned = true;
    this.isLeftToRound = cron.sleepEndMs <= clock.monotonicMs() + delayMs + toleranceMs;
    if (this.isLeftToRound) return;
    system.after(delayMs, () => {
      if (!cron.paused) this.file.maintain(clock.steadyMs(), false);
      this.planAgain();
    });
  }

  onRound(nowMs: number): void {
    const hasSlept = nowMs - this.lastRoundMs >= aofSyncPeriodMs - toleranceMs;
    this.lastRoundMs = nowMs;
    this.file.maintain(nowMs, hasSlept);
    if (this.isLeftToRound) this.planAgain();
  }

  private planAgain(): void {
    const { writer } = this.file;
    this.isPlanned = false;
    this.isLeftToRound = false;
    if (writer?.needsSync && this.node.configuration.get("appendfsync") !== "no") this.plan(writer);
  }
}
