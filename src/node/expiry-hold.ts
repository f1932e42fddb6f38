/**
 * Hides expired keys for a day before they are deleted, if the wall clock has skipped more than a day: since the data
 * files were written, or while the server runs. A clock that is far ahead cannot be told from a machine that was
 * switched off. If the clock is corrected in that day, the keys are back. `Cron` calls this before any key expires.
 */
import { Gate } from "../../assembly/settings.ts";
import { expiryGapMsMin, expiryHoldMs, expiryHoldSavePeriodMs } from "../base/limits.ts";
import { durationText } from "../base/text/duration.ts";
import type { Commons } from "./commons.ts";

export interface HoldRecord {
  /** The wall clock before and after the gap. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** How long the server has run since. */
  readonly ranMs: number;
}

/** Keeps the record across restarts, after which the data files would show no gap. */
export interface HoldFile {
  read(): HoldRecord | undefined;
  /** Removes the file if there is no record. Returns the reason if that fails. */
  write(record: HoldRecord | undefined): string | undefined;
}

export class ExpiryHold {
  /** Undefined until `begin`. */
  private file: HoldFile | undefined;
  private record: HoldRecord | undefined;
  /** Both clocks at the last call of `watch`. */
  private lastWallMs = Number.POSITIVE_INFINITY;
  private lastSteadyMs = 0;
  /** The steady time up to which the record's `ranMs` counts. */
  private savedAtMs = 0;
  private isCounted = false;

  constructor(
    private readonly node: Pick<Commons, "engine" | "clock" | "log" | "gates" | "journal">,
  ) {}

  /** Called before the data is loaded, with the time at which its files were last written. */
  begin(writtenMs: number | undefined, file: HoldFile): void {
    this.file = file;
    this.lastWallMs = writtenMs ?? Number.POSITIVE_INFINITY;
    this.lastSteadyMs = this.node.clock.steadyMs();
    this.savedAtMs = this.lastSteadyMs;
    const record = file.read();
    if (record !== undefined) this.apply(record);
  }

  /** Must be called with each new reading of the wall clock by which keys will be deleted. */
  watch(wallMs: number): void {
    if (this.file === undefined) return;
    const { record, lastWallMs } = this;
    const steadyMs = this.node.clock.steadyMs();
    const skippedMs = wallMs - lastWallMs - (steadyMs - this.lastSteadyMs);
    this.lastWallMs = wallMs;
    this.lastSteadyMs = steadyMs;
    if (skippedMs > expiryGapMsMin) {
      const fromMs = Math.min(record?.fromMs ?? lastWallMs, lastWallMs);
      this.apply({ fromMs, untilMs: wallMs, ranMs: 0 });
      this.savedAtMs = steadyMs;
      this.isCounted = false;
      // The next write to the data files removes the only other sign of the gap.
      this.save();
    } else if (record !== undefined && wallMs < record.untilMs) this.onSetBack(record, wallMs);
  }

  private onSetBack(record: HoldRecord, wallMs: number): void {
    // Commands still use the former time until the clock is read for them, and would delete the keys.
    this.node.clock.resync();
    if (wallMs - record.fromMs > expiryGapMsMin) {
      this.apply({ ...record, untilMs: wallMs });
      return;
    }
    this.node.log.notice(
      "The clock has been set back. Hidden keys that have not expired are back.",
    );
    this.end();
  }

  cron(steadyMs: number): void {
    const { record, node } = this;
    if (record === undefined || node.gates.has(Gate.Loading)) return;
    const ranMs = record.ranMs + steadyMs - this.savedAtMs;
    if (ranMs >= expiryHoldMs) {
      node.log.notice("The expired keys that were hidden for a day are deleted now.");
      this.end();
    } else if (!this.isCounted) this.announce(record);
    else if (steadyMs - this.savedAtMs >= expiryHoldSavePeriodMs) {
      this.record = { ...record, ranMs };
      this.savedAtMs = steadyMs;
      this.save();
    }
  }

  private announce({ fromMs, untilMs, ranMs }: HoldRecord): void {
    const { engine, log, journal } = this.node;
    this.isCounted = true;
    const count = engine.expiry.countHeld();
    if (count === 0) this.end();
    // A replica may be about to get later times for these keys.
    if (count === 0 || journal.stream.isReplica) return;
    log.warning(
      `The clock has skipped ${durationText((untilMs - fromMs) / 1000)}, in which ${count} keys or their fields ` +
        "have expired. That is normal if the machine was switched off. They are hidden, and will be deleted after " +
        `${durationText((expiryHoldMs - ranMs) / 1000)} of running time, or when memory is needed. ` +
        "If the clock is wrong, correct it to bring them back.",
    );
  }

  private end(): void {
    this.apply(undefined);
    this.save();
  }

  private apply(record: HoldRecord | undefined): void {
    this.record = record;
    this.node.engine.expiry.hold(record?.untilMs ?? 0);
  }

  private save(): void {
    const failure = this.file?.write(this.record);
    if (failure === undefined || this.record === undefined) return;
    this.node.log.warning(
      `Cannot record that expired keys are hidden: ${failure}. Check the clock before the next restart.`,
    );
  }
}
