/**
 * Hides expired keys before they are deleted, if the wall clock has skipped some minutes or more: since the data files
 * were written, or while the server runs. A clock that is ahead cannot be told from a machine that was switched off. If
 * the clock is corrected in time, the keys are back. `Cron` calls this before any key expires.
 *
 * The keys of a gap stay until the server has run as long as the gap lasted, because by then they have expired by any
 * clock. `hide-expired-keys-max` limits that. Each gap has its own running time, so that a machine which is mostly
 * switched off still deletes the keys of its earlier gaps.
 */
import { Gate } from "../../assembly/settings.ts";
import { backOff } from "../base/backoff.ts";
import {
  expiryFirmGapsMax,
  expiryGapMsMin,
  expiryGapsMax,
  expiryHoldFirmMs,
  expiryHoldSaveMsMax,
  expiryHoldSaveMsMin,
} from "../base/limits.ts";
import { durationText } from "../base/text/duration.ts";
import type { Commons } from "./commons.ts";

interface Gap {
  /** The wall clock before and after the gap. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** How long the server has run since. */
  ranMs: number;
}

export interface HoldRecord {
  /** What has expired before this time belongs to gaps that are over, and is not hidden any more. */
  readonly releasedMs: number;
  /** The oldest comes first. Nothing is hidden if there is none. */
  readonly gaps: readonly Gap[];
}

/** Keeps the record across restarts, after which the data files would show no gap. */
export interface HoldFile {
  read(): HoldRecord | undefined;
  /** Removes the file if the record has no gaps. Returns the reason if that fails. */
  write(record: HoldRecord): string | undefined;
}

const noHold: HoldRecord = { releasedMs: 0, gaps: [] };

export class ExpiryHold {
  /** Undefined until `begin`. */
  private file: HoldFile | undefined;
  private record = noHold;
  /** Both clocks at the last call of `watch`. */
  private lastWallMs = Number.POSITIVE_INFINITY;
  private lastSteadyMs = 0;
  private savedAtMs = 0;
  private savePauseMs = expiryHoldSaveMsMin;
  private isCounted = false;

  constructor(
    private readonly node: Pick<
      Commons,
      "engine" | "clock" | "log" | "gates" | "journal" | "configuration"
    >,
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
    const { lastWallMs } = this;
    const { gaps } = this.record;
    const steadyMs = this.node.clock.steadyMs();
    const ranMs = steadyMs - this.lastSteadyMs;
    this.lastWallMs = wallMs;
    this.lastSteadyMs = steadyMs;
    for (const gap of gaps) gap.ranMs += ranMs;
    if (wallMs - lastWallMs - ranMs > expiryGapMsMin) this.onGap(lastWallMs, wallMs);
    else if (gaps.some(({ untilMs }) => wallMs < untilMs)) this.onSetBack(wallMs);
  }

  private onGap(fromMs: number, untilMs: number): void {
    if (this.holdMsMax === 0) return;
    const { releasedMs, gaps } = this.record;
    const kept = gaps.slice(0, expiryGapsMax - 1);
    const merged = gaps[kept.length];
    const gap = { fromMs: Math.min(fromMs, merged?.fromMs ?? fromMs), untilMs, ranMs: 0 };
    this.apply({ releasedMs, gaps: [...kept, gap] });
    this.isCounted = false;
    // The next write to the data files removes the only other sign of the gap.
    this.save();
  }

  private onSetBack(wallMs: number): void {
    // Commands still use the former time until the clock is read for them, and would delete the keys.
    this.node.clock.resync();
    const gaps = this.record.gaps
      .map((gap) => ({ ...gap, untilMs: Math.min(gap.untilMs, wallMs) }))
      .filter(({ fromMs, untilMs }) => untilMs - fromMs > expiryGapMsMin);
    const hasFewer = gaps.length < this.record.gaps.length;
    this.apply({ releasedMs: this.record.releasedMs, gaps });
    if (!hasFewer) return;
    this.node.log.notice(
      "The clock has been set back. Hidden keys that have not expired are back.",
    );
    this.save();
  }

  cron(steadyMs: number): void {
    const { record, node } = this;
    const [oldest, ...later] = record.gaps;
    if (oldest === undefined || node.gates.has(Gate.Loading)) return;
    this.updateFirmness();
    if (this.leftMsOf(oldest) <= 0) {
      node.log.notice("The keys that had expired in a gap of the clock are deleted now.");
      this.apply({ releasedMs: oldest.untilMs, gaps: later });
      this.save();
    } else if (!this.isCounted) this.announce(later.at(-1) ?? oldest);
    else if (steadyMs - this.savedAtMs >= this.savePauseMs) {
      this.savePauseMs = backOff(this.savePauseMs, expiryHoldSaveMsMax);
      this.save();
    }
  }

  /** Returns the running time after which no key is hidden, or undefined if none is now. It may examine every key. */
  remainingMs(): number | undefined {
    const leftMs = this.leftMs;
    return leftMs > 0 && this.countOrEnd() > 0 ? leftMs : undefined;
  }

  private get holdMsMax(): number {
    return this.node.configuration.get("hide-expired-keys-max") * 1000;
  }

  private get leftMs(): number {
    return Math.max(0, ...this.record.gaps.map((gap) => this.leftMsOf(gap)));
  }

  private leftMsOf({ fromMs, untilMs, ranMs }: Gap): number {
    return Math.min(untilMs - fromMs, this.holdMsMax) - ranMs;
  }

  /** Returns how many keys are hidden, and ends the hold if there is none. */
  private countOrEnd(): number {
    const count = this.node.engine.expiry.countHeld();
    if (count > 0) return count;
    this.apply(noHold);
    this.save();
    return 0;
  }

  private announce({ fromMs, untilMs }: Gap): void {
    const { log, journal } = this.node;
    this.isCounted = true;
    const count = this.countOrEnd();
    // A replica may be about to get later times for these keys.
    if (count === 0 || journal.stream.isReplica) return;
    log.warning(
      `The clock has skipped ${durationText((untilMs - fromMs) / 1000)}, in which ${count} keys or their fields ` +
        "have expired. That is normal if the machine was switched off. They are hidden, and will be deleted after " +
        `${durationText(this.leftMs / 1000)} of running time, or when memory is needed. ` +
        "If the clock is wrong, correct it to bring them back.",
    );
  }

  private apply(record: HoldRecord): void {
    this.record = record.gaps.length === 0 ? noHold : record;
    const { releasedMs, gaps } = this.record;
    this.node.engine.expiry.hold(Math.max(0, ...gaps.map(({ untilMs }) => untilMs)), releasedMs);
    this.updateFirmness();
  }

  /**
   * After most gaps, the clock is right. A node that kept their keys at any price would then refuse writes for hours,
   * after nothing but a power cut. So it does that only for as long as a wrong clock usually needs to be corrected.
   */
  private updateFirmness(): void {
    const { gaps } = this.record;
    const hasRecentGap = gaps.some(({ ranMs }) => ranMs < expiryHoldFirmMs);
    this.node.engine.expiry.setFirm(hasRecentGap && gaps.length <= expiryFirmGapsMax);
  }

  private save(): void {
    this.savedAtMs = this.node.clock.steadyMs();
    const failure = this.file?.write(this.record);
    if (failure === undefined || this.record === noHold) return;
    this.node.log.warning(
      `Cannot record that expired keys are hidden: ${failure}. Check the clock before the next restart.`,
    );
  }
}
