import { Stat } from "../../../assembly/abi.ts";
import type { Engine } from "../../engine/engine.ts";
import type { NodeModules } from "../modules.ts";
import { CommandLog } from "./command-log.ts";
import { HostCommandStats } from "./command-stats.ts";
import { DiskWrites } from "./disk-writes.ts";
import { HiddenSamples } from "./hidden-samples.ts";
import { HotKeys } from "./hot-keys.ts";
import { Latencies } from "./latencies.ts";
import { LatencyMonitor } from "./latency-monitor.ts";
import { MemoryWatch } from "./memory-limit.ts";
import { SlotUsage } from "./slot-usage.ts";
import { ServerStats } from "./stats.ts";

/** Groups the statistics that a node keeps about itself, for INFO, SLOWLOG, LATENCY and similar commands. */
export class Diagnostics {
  readonly stats: ServerStats;
  readonly commandStats = new HostCommandStats();
  readonly latencies = new Latencies();
  /** `latency-tracking`. */
  tracksLatency = true;
  readonly latencyMonitor: LatencyMonitor;
  readonly slowlog = new CommandLog();
  readonly largeRequests = new CommandLog();
  readonly largeReplies = new CommandLog();
  readonly hotKeys: HotKeys;
  readonly slotUsage = new SlotUsage();
  readonly diskWrites: DiskWrites;
  readonly memoryWatch: MemoryWatch;
  readonly hiddenSamples: HiddenSamples;
  readonly runId: string;
  readonly startedMs: number;
  /** Bytes of the slot tables that the engine starts with; INFO counts them as start-up memory. */
  readonly startupTableBytes: number;
  private readonly engine: Engine;

  constructor(modules: NodeModules) {
    const { engine, clock, system } = modules;
    this.engine = engine;
    this.stats = new ServerStats(system.loopCounts);
    this.latencyMonitor = new LatencyMonitor(() => clock.nowMs());
    this.hotKeys = new HotKeys(() => clock.monotonicMs());
    this.diskWrites = new DiskWrites(clock);
    this.memoryWatch = new MemoryWatch(modules);
    this.hiddenSamples = new HiddenSamples(modules);
    this.runId = system.randomHex(40);
    this.startedMs = clock.nowMs();
    this.startupTableBytes = engine.counters.stat(Stat.TableMemory);
  }

  /** Number of error replies of engine and host. */
  get errorReplies(): number {
    return this.engine.counters.stat(Stat.ErrorReplies) + this.stats.hostErrors;
  }

  /** Returns the number of error replies by error code. */
  errorCounts(): [string, number][] {
    const counts = new Map(this.engine.counters.errorCounts());
    for (const [code, count] of this.stats.errorCounts()) {
      counts.set(code, (counts.get(code) ?? 0) + count);
    }
    // In alphabetical order, as Redis's radix tree lists them.
    return [...counts].sort(([left], [right]) => (left < right ? -1 : 1));
  }
}
