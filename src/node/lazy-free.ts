import { Stat } from "../../assembly/abi.ts";
import { expireSliceMs, lazyFreeSliceKeys } from "../base/limits.ts";
import type { NodeModules } from "./modules.ts";

/**
 * Frees deleted values in slices. While no client sends commands, each slice follows the previous one directly.
 * Otherwise a timer separates them, which leaves clients two thirds of the time.
 */
export class LazyFree {
  isScheduled = false;
  /** Value of `Stat.Commands` at the end of the last slice. */
  private lastCommands = 0;

  constructor(private readonly node: NodeModules) {}

  /** Starts after the current turn, if there is something to free. */
  begin(): void {
    const { engine, system } = this.node;
    if (this.isScheduled || engine.counters.stat(Stat.LazyfreePending) === 0) return;
    this.isScheduled = true;
    const run = (): void => {
      this.isScheduled = false;
      this.slice();
    };
    if (engine.counters.stat(Stat.Commands) === this.lastCommands) system.soon(run);
    else system.after(0, run);
  }

  private slice(): void {
    const { engine, clock } = this.node;
    const started = clock.monotonicMs();
    let left = 0;
    do {
      left = engine.lazyFree(lazyFreeSliceKeys);
    } while (left > 0 && clock.monotonicMs() - started < expireSliceMs);
    if (left === 0) return;
    this.begin();
    this.lastCommands = engine.counters.stat(Stat.Commands);
  }
}
