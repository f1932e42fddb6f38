/**
 * Decides when the cron runs. With cold caches a whole round costs as much as several requests, so a node with a light
 * load makes as few as an idle one, and only glances in between.
 *
 *   1. A round comes on time after `hurry`, under load, and while `Cron.slackMs` is 0. Otherwise it may use that slack.
 *   2. A glance comes on time after a client's input, and for as long as the last one has asked for that.
 */
import { Stat } from "../../assembly/abi.ts";
import type { EventLoop } from "../io/event-loop.ts";
import type { BareNode } from "../node/bare-node.ts";

/** More than this in a millisecond is no light load. */
const lightCommandsMax = 2;
const lightBytesMax = 2560;

export class CronTimer {
  /** The load was light at the last call. */
  isLight = true;
  private isWanted = true;
  private intervalMs = 0;
  private roundByMs = 0;
  private hasSlack = false;
  private commands = 0;
  private bytes = 0;

  constructor(
    private readonly loop: Pick<EventLoop, "after" | "cancelSlack">,
    private readonly nowMs: () => number = () => performance.now(),
  ) {}

  /** There is new work that a round may have to continue. */
  hurry(): void {
    this.isWanted = true;
    this.loop.cancelSlack();
  }

  /** `afterRound` follows each round. */
  start(node: BareNode, afterRound: () => void): void {
    const { cron } = node;
    const wake = (): void => {
      const nowMs = this.nowMs();
      if (this.isRoundDue(node, nowMs)) {
        this.isWanted = false;
        cron.tick();
        afterRound();
        this.intervalMs = cron.intervalMs;
        this.roundByMs = nowMs + this.intervalMs + Math.floor(cron.slackMs);
      } else cron.glance();
      const leftMs = this.roundByMs - nowMs;
      const pauseMs = Math.min(this.intervalMs, Math.ceil(leftMs));
      const slackMs = cron.needsGlance ? 0 : Math.max(Math.round(leftMs - pauseMs), 0);
      this.hasSlack = slackMs > 0;
      this.loop.after(pauseMs, wake, slackMs);
    };
    this.loop.after(cron.intervalMs, wake);
  }

  private isRoundDue({ engine, diagnostics: { stats } }: BareNode, nowMs: number): boolean {
    const commands = engine.counters.stat(Stat.Commands);
    const bytes = stats.netInputBytes + stats.netOutputBytes;
    const hasSlept = this.hasSlack && commands === this.commands;
    this.isLight =
      commands - this.commands <= lightCommandsMax * this.intervalMs &&
      bytes - this.bytes <= lightBytesMax * this.intervalMs;
    this.commands = commands;
    this.bytes = bytes;
    return this.isWanted || !this.isLight || hasSlept || nowMs + 1 >= this.roundByMs;
  }
}
