import { CommandStat, Stat } from "../../assembly/abi.ts";
import { latin1Text } from "../base/bytes/bytes.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

/** The engine's counters: in total, by command, and by the code of error replies. */
export class EngineCounters {
  private readonly commandStats: number;

  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {
    this.commandStats = (modules.wasm.commandStatsPtr() >>> 0) / 8;
  }

  stat(stat: Stat): number {
    return this.modules.memory.stats[stat] as number;
  }

  /** Counts a change that the host has made to the data set. */
  countChange(): void {
    this.modules.memory.stats[Stat.Dirty] = this.stat(Stat.Dirty) + 1;
  }

  /** Counts a command that the host has run for a script. The engine counts all others. */
  countCommand(): void {
    this.modules.memory.stats[Stat.Commands] = this.stat(Stat.Commands) + 1;
  }

  /** Returns a statistic, and sets it to 0. */
  takeStat(stat: Stat): number {
    const value = this.stat(stat);
    this.resetStat(stat);
    return value;
  }

  resetStat(stat: Stat): void {
    this.modules.memory.stats[stat] = 0;
  }

  /** Returns a counter of one command. `index` is the `stat` of the command's row. */
  commandStat(index: number, stat: CommandStat): number {
    const at = this.commandStats + index * CommandStat.Size + stat;
    return this.modules.memory.floats[at] as number;
  }

  /** Returns the counters of the first `count` commands, valid until the next call into the engine. */
  commandStatsView(count: number): Float64Array {
    const { floats } = this.modules.memory;
    return floats.subarray(this.commandStats, this.commandStats + count * CommandStat.Size);
  }

  addCommandStat(id: number, stat: CommandStat, amount: number): void {
    const { floats } = this.modules.memory;
    const at = this.commandStats + id * CommandStat.Size + stat;
    floats[at] = (floats[at] as number) + amount;
  }

  resetCommandStats(count: number): void {
    const { floats } = this.modules.memory;
    floats.fill(0, this.commandStats, this.commandStats + count * CommandStat.Size);
  }

  /**
   * Returns the number of the engine's error replies by code (`ERR`, `WRONGTYPE` ...), in the order of their first use.
   */
  errorCounts(): [code: string, count: number][] {
    const { wasm, memory } = this.modules;
    const { words, floats } = memory;
    const counts: [string, number][] = [];
    for (let at = wasm.errorStatsPtr() >>> 0; counts.length < 64; at += 32) {
      const length = words[at / 4] as number;
      if (length === 0) break;
      counts.push([latin1Text(memory.copy(at + 4, length)), floats[at / 8 + 3] as number]);
    }
    return counts;
  }

  resetErrorCounts(): void {
    this.modules.wasm.resetErrorStats();
  }
}
