/**
 * Schedules the server's periodic tasks (the cron). With cold CPU caches, one run costs as much as ten requests, so a
 * lightly loaded node runs the cron as rarely as an idle one, delaying it by up to `Cron.slackMs`. There is no delay
 * under load or after a call to `hurry`.
 */
import { Stat } from "../../assembly/abi.ts";
import type { EventLoop } from "../io/event-loop.ts";
import type { BareNode } from "../node/bare-node.ts";

/** More than this in a millisecond is no light load. */
const lightCommandsMax = 2;
const lightBytesMax = 2560;
/** After `wake`, the timer waits this much longer, so that the next `wake` comes first even if it is a little late. */
const wakeMarginMs = 25;

export class CronTimer {
  /** The load was light before the last round. */
  isLight = true;
  private isWanted = false;
  private isWoken = false;
  private before = { nowMs: 0, commands: 0, bytes: 0 };

  constructor(
    private readonly loop: Pick<EventLoop, "after" | "cancelSlack">,
    private readonly nowMs: () => number = () => performance.now(),
  ) {}

  /** There is new work that a round may have to continue. */
  hurry(): void {
    this.isWanted = true;
    this.loop.cancelSlack();
  }

  /** Something that wakes the process regularly has done so again, and the round can share that wake-up. */
  wake(): void {
    this.isWoken = true;
    this.loop.cancelSlack();
  }

  /** `afterRound` follows each round. */
  start(node: BareNode, afterRound: () => void): void {
    const { cron } = node;
    const round = (): void => {
      this.isWanted = false;
      this.measureLoad(node);
      cron.tick();
      afterRound();
      let slackMs = this.isWanted || !this.isLight ? 0 : Math.floor(cron.slackMs);
      if (slackMs > 0 && this.isWoken) slackMs += wakeMarginMs;
      this.isWoken = false;
      this.loop.after(cron.intervalMs, round, slackMs);
      cron.expectDelay(slackMs);
    };
    this.loop.after(cron.intervalMs, round);
  }

  private measureLoad({ engine, diagnostics: { stats } }: BareNode): void {
    const { before } = this;
    const nowMs = this.nowMs();
    const commands = engine.counters.stat(Stat.Commands);
    const bytes = stats.netInputBytes + stats.netOutputBytes;
    const spanMs = nowMs - before.nowMs;
    this.isLight =
      commands - before.commands <= lightCommandsMax * spanMs &&
      bytes - before.bytes <= lightBytesMax * spanMs;
    this.before = { nowMs, commands, bytes };
  }
}
