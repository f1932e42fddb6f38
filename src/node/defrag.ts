/** Gives the engine time to defragment its memory in the background. The cron starts it. */
import { defragRestMs, defragSliceMs } from "../base/limits.ts";
import type { NodeModules } from "./modules.ts";

export class Defrag {
  private isScheduled = false;

  constructor(private readonly node: Pick<NodeModules, "engine" | "clock" | "system">) {}

  /** Works in slices, with rests between them, until the engine has nothing left to do. */
  begin(): void {
    const { engine, clock, system } = this.node;
    if (this.isScheduled || !engine.recoverMemory()) return;
    const untilMs = clock.monotonicMs() + defragSliceMs;
    while (clock.monotonicMs() < untilMs) {
      if (!engine.recoverMemory()) return;
    }
    this.isScheduled = true;
    system.after(defragRestMs, () => {
      this.isScheduled = false;
      this.begin();
    });
  }
}
