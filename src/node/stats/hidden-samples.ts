/**
 * Logs and reports time series samples that were hidden by a jump in timestamps or by a shortened retention. It also
 * tells the engine how much running time has passed, which determines when those samples are freed.
 */
import { HoldCause } from "../../../assembly/abi.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import {
  hiddenCountPeriodMs,
  hiddenExampleKeyLengthMax,
  hiddenLogPeriodMs,
  hiddenSeriesListedMax,
} from "../../base/limits.ts";
import { escapeByte } from "../../base/text/characters.ts";
import { durationText } from "../../base/text/duration.ts";
import type { Hold } from "../../engine/series-holds.ts";
import type { NodeModules } from "../modules.ts";

/**
 * Quotes a key for the prompt of `atoll cli`. It also escapes all that a shell, or a parser of INFO's lists, would act
 * on.
 */
export function quotedKey(key: Uint8Array): string {
  return `"${latin1Text(key).replace(/[^\w{}.:/@+ -]/g, (byte) => escapeByte(byte))}"`;
}

/** For a jump the command is empty, unless the samples are ahead of the clock. */
export function undoCommand({ cause, undo, wrongTo }: Hold, key: string): string {
  switch (cause) {
    case HoldCause.Jump:
      return wrongTo < 0n ? "" : `TS.DEL ${key} ${undo} ${wrongTo}`;
    case HoldCause.Retention:
      return `TS.ALTER ${key} RETENTION ${undo}`;
    case HoldCause.Clock:
    case HoldCause.ClockNotice:
      return "CONFIG SET ts-retention-follows-clock no";
  }
}

function explainJump(hold: Hold, key: string): string {
  // The date has no time of day, because some parsers of INFO fail at a colon.
  const date = new Date(hold.jumpFromMs);
  const start = Number.isNaN(date.getTime()) ? hold.jumpFromMs : date.toISOString().split("T")[0];
  const jump = `its time jumped ahead by ${durationText(hold.jumpMs / 1000)} from ${start}.`;
  const samples = hold.deletes === 1 ? "1 sample" : `${hold.deletes} samples`;
  if (hold.wrongTo >= 0n)
    return (
      `${jump} If the server's clock is right and the series has no forecasts, ` +
      `delete the ${samples} ahead of that clock with ${undoCommand(hold, key)}`
    );
  if (hold.undo < 0n)
    return (
      `${jump} Correct samples may have arrived since, ` +
      `so look for the wrong ones with TS.RANGE ${key} ${hold.jumpFromMs} +`
    );
  return (
    `${jump} That is normal after a pause in the data. Only if a clock was wrong, correct it, ` +
    `and delete everything since the jump (${samples} so far) with TS.DEL ${key} ${hold.undo} +`
  );
}

function explanation(hold: Hold, key: string): string {
  switch (hold.cause) {
    case HoldCause.Jump:
      return explainJump(hold, key);
    case HoldCause.Retention:
      return `its retention was shortened. If that was a mistake, undo it with ${undoCommand(hold, key)}`;
    case HoldCause.Clock:
    case HoldCause.ClockNotice:
      return (
        `${hold.cause === HoldCause.Clock ? "all its samples" : "they"} are too old by the server's clock. ` +
        `If that is a mistake, correct the clock, or run ${undoCommand(hold, key)}`
      );
  }
}

export class HiddenSamples {
  private lastMs: number | undefined;
  private heldSeries = 0;
  private counted = { series: 0, atMs: 0 };
  private loggedSeries = 0;
  private readonly loggedFreed = { onTime: 0, early: 0 };
  private readonly quietUntilMs = { hidden: 0, onTime: 0, early: 0 };

  constructor(private readonly node: Pick<NodeModules, "engine" | "clock" | "log">) {}

  cron(steadyMs: number): void {
    const { engine, clock } = this.node;
    this.heldSeries = engine.holds.passTime(clock.nowMs(), steadyMs - (this.lastMs ?? steadyMs));
    this.lastMs = steadyMs;
    this.logHidden(steadyMs);
    this.logFreed("early", "early, because memory was needed", steadyMs);
    this.logFreed("onTime", "after a day", steadyMs);
  }

  /** Returns how many series have hidden samples. A large number is not counted anew for each caller. */
  count(): number {
    const { engine, clock } = this.node;
    const atMs = clock.steadyMs();
    if (this.heldSeries <= hiddenSeriesListedMax || atMs >= this.counted.atMs + hiddenCountPeriodMs)
      this.counted = { series: engine.holds.count(clock.nowMs()), atMs };
    return this.counted.series;
  }

  /** Describes one series, and ends with the command that brings its samples back. */
  example(showKey: (quoted: string) => string): string {
    const holds = this.node.engine.holds.list(this.node.clock.nowMs(), 1);
    const hold = holds.find(({ wrongTo }) => wrongTo >= 0n) ?? holds[0];
    if (hold === undefined) return "";
    const quoted = quotedKey(hold.key.subarray(0, hiddenExampleKeyLengthMax));
    const key = quoted.length > hiddenExampleKeyLengthMax ? "<key>" : showKey(quoted);
    const place = hold.database === 0 ? "" : ` in database ${hold.database}`;
    const hours = Math.ceil(hold.leftMs / 3_600_000);
    const fate =
      hold.cause === HoldCause.ClockNotice
        ? `hides ${hold.samples} of its samples`
        : `loses them within ${hours} h`;
    return `One series${place} ${fate}, because ${explanation(hold, key)}`;
  }

  private logHidden(steadyMs: number): void {
    if (this.heldSeries === 0) this.loggedSeries = 0;
    if (this.heldSeries === 0 || steadyMs < this.quietUntilMs.hidden) return;
    const { log } = this.node;
    const count = this.count();
    const hasGrown = count > this.loggedSeries;
    this.loggedSeries = count;
    this.quietUntilMs.hidden = steadyMs + (hasGrown ? hiddenLogPeriodMs : hiddenCountPeriodMs);
    if (!hasGrown) return;
    log.warning(
      `Samples of ${count} time series are hidden, and can still be brought back. ` +
        `INFO hidden-series lists the series. ${this.example((key) => log.userData(key))}`,
    );
  }

  private logFreed(when: "onTime" | "early", reason: string, steadyMs: number): void {
    const count = this.node.engine.holds.freed(when) - this.loggedFreed[when];
    if (count === 0 || steadyMs < this.quietUntilMs[when]) return;
    this.loggedFreed[when] += count;
    this.quietUntilMs[when] = steadyMs + hiddenLogPeriodMs;
    this.node.log.warning(
      `The hidden samples of ${count} time series were freed ${reason}. Only a backup can bring them back now.`,
    );
  }
}
