import { Client as Field, Stat } from "../../assembly/abi.ts";
import { Gate } from "../../assembly/settings.ts";
import {
  clientsCronMin,
  cronSlackMs,
  expireSliceKeys,
  expireSliceMs,
  lazyFreeSliceKeys,
  metricPeriodMs,
  moveSliceBuckets,
  purgePeriodMs,
  purgeSliceMs,
} from "../base/limits.ts";
import type { Logger } from "../base/log.ts";
import type { Configuration } from "../config/configuration.ts";
import type { Engine } from "../engine/engine.ts";
import { type Client, ClientState } from "./clients/client.ts";
import type { PauseControl } from "./clients/pause.ts";
import type { ClientRegistry } from "./clients/registry.ts";
import type { Waits } from "./clients/waits.ts";
import type { Clock } from "./clock.ts";
import type { AppendOnlyHooks, ClusterHooks, PersistenceHooks, ReplicationHooks } from "./hooks.ts";
import type { Shutdown } from "./shutdown.ts";
import type { LatencyMonitor } from "./stats/latency-monitor.ts";
import type { MemoryWatch } from "./stats/memory-limit.ts";
import type { ServerStats } from "./stats/stats.ts";

/** The parts of the node that the cron uses. */
export interface CronNode {
  readonly engine: Engine;
  readonly configuration: Configuration;
  readonly log: Logger;
  readonly modules: { readonly clock: Clock; readonly system: CronSystem };
  readonly clients: ClientRegistry;
  readonly stats: ServerStats;
  readonly latencyMonitor: LatencyMonitor;
  readonly pauses: PauseControl;
  readonly waits: Waits;
  readonly memoryWatch: MemoryWatch;
  readonly replication: ReplicationHooks;
  readonly persistence: PersistenceHooks;
  readonly appendOnly: AppendOnlyHooks;
  readonly cluster: ClusterHooks | undefined;
  readonly shutdown: Shutdown | undefined;
  applyPauses(): void;
  hasGate(gate: Gate): boolean;
  takeJournal(): void;
  takeEvents(): void;
  checkOutputLimit(client: Client): void;
  drop(client: Client): void;
}

export interface CronSystem {
  soon(action: () => void): void;
  after(milliseconds: number, action: () => void): void;
  /** Returns pages of the engine's memory to the operating system; undefined where that is not supported. */
  readonly releaseMemory?:
    | ((memory: Uint8Array, address: number, length: number) => boolean)
    | undefined;
}

/**
 * Periodic work, `hz` times a second: expiry, lazy freeing, idle clients, metrics.
 *
 * Active expiry follows Redis's slow cycle (expire.c): at most 25 % of the CPU at effort 1, 43 % at effort 10, and it
 * continues only while a large share of the checked keys had expired. Unlike Redis, it does not use its time at once:
 * slices of a millisecond alternate with clients' commands.
 */
export class Cron {
  /** Set by DEBUG PAUSE-CRON. */
  paused = false;
  /** Set by DEBUG SET-ACTIVE-EXPIRE. */
  activeExpire = true;
  private readonly clientQueue: Client[] = [];
  private lastMetricMs = 0;
  private lastPurgeMs = 0;
  private sliceScheduled = false;
  /** True while large hash tables are being resized. */
  private isResizingTables = false;

  constructor(private readonly node: CronNode) {}

  /** Milliseconds between two calls, from `hz`. With dynamic-hz, more clients mean more calls. */
  get intervalMs(): number {
    const { configuration, clients } = this.node;
    let hz = configuration.get("hz");
    if (configuration.get("dynamic-hz")) {
      while (clients.size / hz > clientsPerCall && hz < hzMax) hz *= 2;
    }
    return 1000 / Math.min(hz, hzMax);
  }

  /**
   * How many milliseconds later than usual the next call may come; 0 while there is work that only the cron continues.
   */
  get slackMs(): number {
    const { pauses, waits, clients, cluster, appendOnly } = this.node;
    const isWorking =
      this.isResizingTables ||
      this.sliceScheduled ||
      this.evictionScheduled ||
      this.lazyFreeScheduled ||
      pauses.nextEndMs !== undefined ||
      waits.size > 0 ||
      appendOnly.isDirty ||
      clients.size > clientsCronMin ||
      this.hasExpiring;
    return isWorking ? 0 : Math.min(cronSlackMs, cluster?.slackMs ?? cronSlackMs);
  }

  private get hasExpiring(): boolean {
    const { engine } = this.node;
    for (let index = engine.databaseCount - 1; index >= 0; index--) {
      if (engine.expiresCount(index) > 0) return true;
    }
    return false;
  }

  tick(): void {
    const { node } = this;
    const { clock } = node.modules;
    clock.resync();
    if (this.paused) return;
    const nowMs = clock.steadyMs();
    if (nowMs - this.lastMetricMs >= metricPeriodMs) this.sampleMetrics(nowMs);
    const pauseEndMs = node.pauses.nextEndMs;
    if (pauseEndMs !== undefined && pauseEndMs <= nowMs) node.applyPauses();
    this.checkClients(nowMs);
    node.replication.cron(nowMs);
    node.persistence.cron(nowMs);
    node.appendOnly.cron(nowMs);
    node.cluster?.cron(nowMs);
    node.waits.check(nowMs);
    node.shutdown?.tick(nowMs);
    this.beginExpiry();
    this.beginLazyFree();
    this.beginEviction();
    this.resizeTables();
    node.takeEvents();
    if (nowMs - this.lastPurgeMs >= purgePeriodMs) this.purge(nowMs);
  }

  /**
   * Returns free memory (runs of at least a megabyte) to the operating system: for up to `purgeSliceMs` per call until
   * none is left, then again after `purgePeriodMs`.
   */
  private purge(nowMs: number): void {
    const { modules, engine } = this.node;
    const { releaseMemory } = modules.system;
    const started = modules.clock.monotonicMs();
    while (releaseMemory !== undefined && engine.purge(1, releaseMemory) > 0) {
      if (modules.clock.monotonicMs() - started > purgeSliceMs) return;
    }
    this.lastPurgeMs = nowMs;
  }

  private sampleMetrics(nowMs: number): void {
    const { stats, engine } = this.node;
    this.lastMetricMs = nowMs;
    stats.operations.sample(engine.counters.stat(Stat.Commands), nowMs);
    stats.input.sample(stats.netInputBytes, nowMs);
    stats.output.sample(stats.netOutputBytes, nowMs);
    this.node.memoryWatch.check();
  }

  /** Checks enough clients to see each one once a second (clientsCron). */
  private checkClients(nowMs: number): void {
    const { clients, configuration } = this.node;
    const timeoutMs = configuration.get("timeout") * 1000;
    let left = Math.max(clientsCronMin, Math.ceil(clients.size / configuration.get("hz")));
    // The array is reused: a new one per round would be most of what an idle server allocates.
    if (this.clientQueue.length === 0) for (const client of clients) this.clientQueue.push(client);
    while (left-- > 0) {
      const client = this.clientQueue.pop();
      if (client === undefined) return;
      if (client.closed) continue;
      const { engine, stats } = this.node;
      stats.inputPeak.note(engine.clientWord(client.handle, Field.QueryCapacity), nowMs);
      stats.outputPeak.note(client.link.pendingBytes, nowMs);
      if (client.link.pendingBytes > 0) this.node.checkOutputLimit(client);
      if (timeoutMs > 0) this.closeIdle(client, timeoutMs);
    }
  }

  private closeIdle(client: Client, timeoutMs: number): void {
    const idleMs = this.node.modules.clock.monotonicMs() - client.lastActiveMs;
    const waits = client.state === ClientState.Blocked || client.state === ClientState.Paused;
    const exempt = client.kind !== "normal" || client.isMonitor || waits;
    // Redis counts in whole seconds and closes a client once its idle time exceeds the timeout.
    if (exempt || client.closed || idleMs <= timeoutMs) return;
    this.node.log.verbose("Closing idle client");
    this.node.drop(client);
  }

  // Expiry: a time budget per call, spent in slices.

  private beginExpiry(): void {
    const { node } = this;
    if (!this.activeExpire || this.sliceScheduled) return;
    // During a pause the data set must not change.
    if (node.pauses.isPaused) return;
    const effort = node.configuration.get("active-expire-effort") - 1;
    const share = (cpuShareBase + 2 * effort) / 100;
    const acceptable = (acceptableStaleBase - effort) / 100;
    this.expireSlice(this.intervalMs * share, acceptable);
  }

  private expireSlice(budgetMs: number, acceptable: number): void {
    const { node } = this;
    // A later command of the append-only file may extend the life of a key whose time seems to be over.
    if (node.hasGate(Gate.Loading)) return;
    const { clock } = node.modules;
    const started = clock.monotonicMs();
    const nowMs = clock.nowMs();
    let isStale = false;
    let elapsed = 0;
    do {
      const expired = node.engine.expireCycle(nowMs, expireSliceKeys);
      isStale = expired > node.engine.expireCycleExamined * acceptable;
      elapsed = clock.monotonicMs() - started;
    } while (isStale && elapsed < Math.min(expireSliceMs, budgetMs));
    node.stats.expireCycleMs += elapsed;
    node.latencyMonitor.add("expire-cycle", elapsed);
    node.takeJournal();
    node.takeEvents();
    const leftMs = budgetMs - elapsed;
    if (!isStale) return;
    if (leftMs <= 0) {
      node.stats.expireTimeCapReached++;
      return;
    }
    this.sliceScheduled = true;
    node.modules.system.after(0, () => {
      this.sliceScheduled = false;
      this.expireSlice(leftMs, acceptable);
    });
  }

  private evictionScheduled = false;

  /** Continues eviction between turns: each command evicts only a few keys. */
  private beginEviction(): void {
    const { node } = this;
    const isLimited =
      node.configuration.get("maxmemory") > 0 || node.engine.counters.stat(Stat.NearlyFull) === 1;
    if (this.evictionScheduled || !isLimited) return;
    const { clock } = node.modules;
    const started = clock.monotonicMs();
    const isUnfinished = node.engine.evictMore(clock.nowMs());
    node.latencyMonitor.add("eviction-cycle", clock.monotonicMs() - started);
    node.takeJournal();
    node.takeEvents();
    if (!isUnfinished) return;
    this.evictionScheduled = true;
    node.modules.system.after(0, () => {
      this.evictionScheduled = false;
      this.beginEviction();
    });
  }

  /** Resizes large hash tables for about a millisecond (databasesCron). Most of the work is done by writes to them. */
  private resizeTables(): void {
    const { engine, modules, configuration } = this.node;
    if (!configuration.get("activerehashing")) return;
    const { clock } = modules;
    const started = clock.monotonicMs();
    do {
      this.isResizingTables = engine.resizeTables(moveSliceBuckets);
    } while (this.isResizingTables && clock.monotonicMs() - started < expireSliceMs);
  }

  private lazyFreeScheduled = false;

  /** Value of `Stat.Commands` at the end of the last slice. */
  private lazyFreedAt = 0;

  /**
   * Frees deleted values in slices, starting after the current turn. While no client sends commands, each slice follows
   * the previous one directly. Otherwise a timer separates them, which leaves clients two thirds of the time.
   */
  beginLazyFree(): void {
    const { engine, modules } = this.node;
    if (this.lazyFreeScheduled || engine.counters.stat(Stat.LazyfreePending) === 0) return;
    this.lazyFreeScheduled = true;
    const run = (): void => {
      this.lazyFreeScheduled = false;
      this.lazyFreeSlice();
    };
    if (engine.counters.stat(Stat.Commands) === this.lazyFreedAt) modules.system.soon(run);
    else modules.system.after(0, run);
  }

  private lazyFreeSlice(): void {
    const { engine, modules } = this.node;
    const started = modules.clock.monotonicMs();
    let left = 0;
    do {
      left = engine.lazyFree(lazyFreeSliceKeys);
    } while (left > 0 && modules.clock.monotonicMs() - started < expireSliceMs);
    if (left === 0) return;
    this.beginLazyFree();
    this.lazyFreedAt = engine.counters.stat(Stat.Commands);
  }
}

/** MAX_CLIENTS_PER_CLOCK_TICK and CONFIG_MAX_HZ. */
const clientsPerCall = 200;
const hzMax = 500;

/** ACTIVE_EXPIRE_CYCLE_SLOW_TIME_PERC and _ACCEPTABLE_STALE, both in percent. */
const cpuShareBase = 25;
const acceptableStaleBase = 10;
