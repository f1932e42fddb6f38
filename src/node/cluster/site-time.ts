/**
 * Makes a node follow its site's time, so that a step of that time shortens no key's life. Expiry times are absolute,
 * so a primary moves them along with each step forward, in ordinary writes that its replicas copy. It takes the step
 * and makes those writes without a command in between. Until it may write, it keeps its former time.
 *
 * The box states the time at which the machine has started. A change of that is a step, whereas a suspend is not.
 */
import { Frame } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { earliestTimeMs, siteStepMsMin } from "../../base/limits.ts";
import { dayMs, durationText } from "../../base/text/duration.ts";
import type { ExpiryShift } from "../../engine/expiry.ts";
import type { DataNode } from "../data-node.ts";

/** Later expiry times stay as they are. They are thousands of years away, and a sum could overflow. */
const farMs = 2 ** 45;

const writeObstacles =
  Gate.Loading | Gate.ClusterDown | Gate.NoMajority | Gate.BusyScript | Gate.BusyFunction;

export class SiteTime {
  /** The start of the machine by the time that this node uses, and by the box's last instructions. */
  private bootMs: number | undefined;
  private toldBootMs: number | undefined;
  private loggedErrorMs = 0;
  /** The latest time that the data is known to have seen. A clock before that is wrong. */
  private seenMs = earliestTimeMs;
  /** When the files were written, if the machine's clock was not set then. */
  private unsetWrittenMs: number | undefined;
  /** The latest expiry time that was given by the clock in use. */
  private givenMs = 0;
  /** How far this process has moved all expiry times forward. A step back may undo that much, and no more. */
  private movedMs = 0;
  /** The part of a step that may not have been made for the data, and is made when this node serves as the primary. */
  private owed: ExpiryShift | undefined;

  /** `isRestored` tells whether an operator has put the loaded files there. */
  constructor(
    private readonly node: DataNode,
    private readonly isRestored: () => boolean,
  ) {}

  onFilesWrittenAt(writtenMs: number): void {
    if (writtenMs < earliestTimeMs) this.unsetWrittenMs = writtenMs;
    else this.seenMs = writtenMs;
  }

  /** Returns true if the node now has a time of the site. */
  tell(bootMs: number): boolean {
    this.toldBootMs = bootMs;
    if (this.bootMs === undefined) return this.begin(bootMs);
    if (Math.abs(bootMs - this.bootMs) < siteStepMsMin) this.follow(bootMs);
    // The box's command must end first, because the journal cannot be emptied before.
    else this.node.system.soon(() => this.cron());
    return true;
  }

  /** Called when the node must serve with the machine's unchecked clock. The site's time will then be a step. */
  useOwnClock(): void {
    const bootMs = this.node.clock.bootMs();
    if (bootMs !== undefined) this.begin(bootMs);
  }

  /** Keys that were written before the clock was ever set get the rest of their lives from now on. */
  private begin(bootMs: number): boolean {
    if (!this.follow(bootMs)) return false;
    const { unsetWrittenMs: fromMs } = this;
    const nowMs = this.node.clock.nowMs();
    if (fromMs !== undefined && nowMs >= earliestTimeMs)
      this.owed = { fromMs, untilMs: earliestTimeMs, stepMs: nowMs - fromMs };
    return true;
  }

  cron(): void {
    const { bootMs, toldBootMs, owed } = this;
    if (owed !== undefined && this.mayShift) {
      this.owed = undefined;
      // The keys of an old backup have really expired.
      if (owed.fromMs !== this.unsetWrittenMs || !this.isRestored()) this.shift(owed);
    }
    if (bootMs === undefined || toldBootMs === undefined) return;
    if (Math.abs(toldBootMs - bootMs) >= siteStepMsMin) this.step(toldBootMs, toldBootMs - bootMs);
  }

  private get mayShift(): boolean {
    const { replication, pauses, gates, engine } = this.node;
    if (replication.isReplica || pauses.isInForce || gates.has(writeObstacles)) return false;
    return engine.frameWord(Frame.InsideExec) === 0;
  }

  private step(bootMs: number, stepMs: number): void {
    const { replication, engine, clock, cron, gates } = this.node;
    const { mayShift } = this;
    const hasData = !engine.isEmpty || gates.has(Gate.Loading);
    if (!mayShift && !replication.isReplica && hasData) return;
    if (!this.follow(bootMs)) return;
    const fromMs = clock.nowMs() - stepMs;
    this.givenMs = Math.max(this.givenMs, engine.expiry.takeLatestGiven());
    this.owed = undefined;
    if (stepMs > 0) this.stepForward(fromMs, stepMs, mayShift);
    else this.stepBack(fromMs, -stepMs, mayShift);
    cron.watchClock();
  }

  private stepForward(fromMs: number, stepMs: number, mayShift: boolean): void {
    // If the clock was far behind the data, the later times were given by a correct one, and must not grow by years.
    // Otherwise the two kinds cannot be told apart, and each key keeps the time to live that it has now.
    const wasFarBehind = fromMs < this.seenMs - dayMs;
    const untilMs = wasFarBehind ? Math.max(this.seenMs, this.givenMs + 1) : farMs;
    this.givenMs += stepMs;
    if (mayShift) {
      this.shift({ fromMs, untilMs, stepMs });
      this.movedMs = wasFarBehind ? 0 : this.movedMs + stepMs;
      return;
    }
    // The primary may fail before it has taken the step. Only a time that the step has passed is certainly not moved.
    this.owed = { fromMs, untilMs: Math.min(untilMs, fromMs + stepMs), stepMs };
    this.movedMs = 0;
  }

  /** Keys that were given their times before the clock went ahead must not move back, or their lives would shrink. */
  private stepBack(fromMs: number, backMs: number, mayShift: boolean): void {
    const undoneMs = mayShift ? Math.min(backMs, this.movedMs) : 0;
    this.movedMs = mayShift ? this.movedMs - undoneMs : 0;
    this.givenMs = 0;
    if (undoneMs > 0) this.shift({ fromMs, untilMs: farMs, stepMs: -undoneMs });
    if (undoneMs < backMs) this.seenMs = Math.max(this.seenMs, fromMs - undoneMs);
  }

  private shift(shift: ExpiryShift): void {
    const { engine, journal, execution, log } = this.node;
    const { moved, failed } = engine.expiry.shift(shift, () => journal.take());
    execution.afterChanges();
    if (moved + failed === 0) return;
    const direction = shift.stepMs > 0 ? "forward" : "back";
    const rest = failed === 0 ? "" : ` There was no memory to move ${failed} more.`;
    log.warning(
      `The site's time has stepped ${direction} by ${durationText(Math.abs(shift.stepMs) / 1000)}. ` +
        `${moved} expiry times were moved with it, so that keys keep their time to live.${rest}`,
    );
  }

  private follow(bootMs: number): boolean {
    const errorMs = this.node.clock.follow(bootMs);
    if (errorMs === undefined) return false;
    if (errorMs !== this.loggedErrorMs) this.node.log.warning(clockText(errorMs));
    this.loggedErrorMs = errorMs;
    this.bootMs = bootMs;
    return true;
  }
}

function clockText(errorMs: number): string {
  if (errorMs === 0) return "The machine's clock agrees with the site's time again.";
  const distance = `${Math.round(Math.abs(errorMs) / 1000)} s ${errorMs > 0 ? "ahead of" : "behind"}`;
  return `The machine's clock is ${distance} the site's time. This node uses the site's time.`;
}
