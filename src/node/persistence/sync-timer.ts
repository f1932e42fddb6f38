/**
 * Decides when `AppendOnly` syncs its file under `appendfsync everysec`. Cron rounds can be a second apart, so new
 * writes get a dedicated timer. Under steady load the syncs are aligned with the cron rounds, which saves a wake-up.
 */
import { aofSyncPeriodMs, cronSlackMs } from "../../base/limits.ts";
import type { BareNode } from "../bare-node.ts";
import type { AofWriter } from "./aof-writer.ts";

/**
 * The first write after an idle period waits this long for its sync, so that the writes that follow can share that
 * sync.
 */
const syncDelayMs = 100;
/**
 * No timer is set if a cron round will run at most this long after the timer would fire. A round may also sync this
 * much before a full sync period has passed.
 */
const toleranceMs = 50;

interface SyncedFile {
  readonly writer: AofWriter | undefined;
  maintain(nowMs: number, syncsEarly: boolean): void;
}

export class SyncTimer {
  /** True if a timer or the next cron round is already scheduled to handle the writes so far. */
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
