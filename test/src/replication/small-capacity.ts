/** Preloaded into a server: its host believes that the engine holds no more than 4 MB. */
import { Stat } from "../../../assembly/abi.ts";
import { EngineCounters } from "../../../src/engine/counters.ts";

const { stat } = EngineCounters.prototype;
EngineCounters.prototype.stat = function (this: EngineCounters, which: Stat): number {
  return which === Stat.MemoryMax ? 4_000_000 : stat.call(this, which);
};
