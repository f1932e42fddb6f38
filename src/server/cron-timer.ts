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

/** More than this between two calls is no light load. */
const lightCommandsMax = 200;
const lightBytesMax = 256 * 1024;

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
        this.roundByMs = nowMs + this.intervalMs + cron.slackMs;
      } else cron.glance();
      const slackMs = cron.needsGlance ? 0 : Math.floor(this.roundByMs - nowMs - this.intervalMs);
      this.hasSlack = slackMs > 0;
      this.loop.after(this.intervalMs, wake, Math.max(slackMs, 0));
    };
    this.loop.after(cron.intervalMs, wake);
  }

  private isRoundDue({ engine, diagnostics: { stats } }: BareNode, nowMs: number): boolean {
    const commands = engine.counters.stat(Stat.Commands);
    const bytes = stats.netInputBytes + stats.netOutputBytes;
    const hasSlept = this.hasSlack && commands === this.commands;
    this.isLight =
      commands - this.commands <= lightCommandsMax && bytes - this.bytes <= lightBytesMax;
    this.commands = commands;
    this.bytes = bytes;
    return this.isWanted || !this.isLight || hasSlept || nowMs + this.intervalMs > this.roundByMs;
  }
}
