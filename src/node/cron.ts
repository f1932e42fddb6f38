/** Runs a node's periodic background work, like serverCron in Redis. */

import { Client as Field, Stat } from "../../assembly/abi.ts";
import { Gate } from "../../assembly/settings.ts";
import {
  clientsCronMin,
  cronSlackMs,
  expireSliceKeys,
  expireSliceMs,
  metricPeriodMs,
  moveSliceBuckets,
  purgePeriodMs,
  purgeSliceMs,
  restoreSilenceMsMax,
} from "../base/limits.ts";
import { type Client, isBlocked } from "./clients/client.ts";
import type { Commons } from "./commons.ts";
import { Defrag } from "./defrag.ts";
import type { Execution } from "./execution/execution.ts";
import { ExpiryHold } from "./expiry-hold.ts";

/** A periodic task that a higher-level component registers with the cron. */
interface CronTask {
  cron(steadyMs: number): void;
  /** How many milliseconds later than usual the next call may come. */
  readonly slackMs?: number;
}

/**
 * Periodic work, `hz` times a second: expiry, lazy freeing, idle clients, metrics. At a light load these rounds come
 * late (`src/server/cron-timer.ts`), and keys that are due meanwhile get a timer.
 *
 * Active expiry follows Redis's slow cycle (expire.c): at most 25 % of the CPU at effort 1, 43 % at effort 10, and it
 * continues only while a large share of the checked keys had expired, or while hash fields are due. Unlike Redis, it
 * does not use its time at once: slices of a millisecond alternate with clients' commands.
 */
export class Cron {
  /** Set by DEBUG PAUSE-CRON. */
  paused = false;
  /** Set by DEBUG SET-ACTIVE-EXPIRE. */
  activeExpire = true;
  /** Set while a node of a site does not know the time. */
  awaitsTime = false;
  readonly expiryHold: ExpiryHold;
  private readonly defrag: Defrag;
  private readonly tasks: CronTask[] = [];
  private readonly clientQueue: Client[] = [];
  /**
   * Monotonic times: of the last check of due keys, of the next one by a timer, and until which the next round may
   * wait.
   */
  private polledMs = 0;
  private pollAtMs = Number.POSITIVE_INFINITY;
  private lateUntilMs = 0;
  private lastClientsMs = 0;
  private lastMetricMs = 0;
  private lastPurgeMs = 0;
  private isPurging = false;
  private sliceScheduled = false;
  private evictionScheduled = false;
  /** True while large hash tables are being resized. */
  private isResizingTables = false;

  constructor(
    private readonly node: Commons,
    private readonly execution: Execution,
  ) {
    this.defrag = new Defrag(node);
    this.expiryHold = new ExpiryHold(node);
    execution.dueChanged.add(() => this.planPoll());
  }

  /** Tasks run in the order in which they were added. */
  add(task: CronTask): void {
    this.tasks.push(task);
  }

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
    const { pauses, clients, lazyFree } = this.node;
    const isWorking =
      this.isResizingTables ||
      this.isPurging ||
      this.sliceScheduled ||
      this.evictionScheduled ||
      lazyFree.isScheduled ||
      pauses.nextEndMs !== undefined ||
      clients.waits.size > 0 ||
      clients.size > clientsPerCall;
    if (isWorking) return 0;
    let slackMs = cronSlackMs;
    for (const task of this.tasks) slackMs = Math.min(slackMs, task.slackMs ?? slackMs);
    return slackMs;
  }

  /** Called after a round, with the slack that the next one has got. */
  expectDelay(slackMs: number): void {
    this.lateUntilMs = this.polledMs + slackMs;
    this.planPoll();
  }

  /** The latest time of the next round, on the monotonic clock. Infinite unless the cron is sleeping. */
  get sleepEndMs(): number {
    const isAsleep = this.lateUntilMs > this.polledMs;
    return isAsleep ? this.lateUntilMs + this.intervalMs : Number.POSITIVE_INFINITY;
  }

  /** Sets a timer if keys are due well before the next round. It comes no more often than rounds that are on time. */
  private planPoll(): void {
    const { clock, engine, system, journal, configuration } = this.node;
    const wallMs = engine.counters.stat(Stat.DueMs);
    this.execution.knownDueMs = wallMs;
    if (this.lateUntilMs <= this.polledMs) return;
    if (journal.stream.isReplica && configuration.get("replica-read-only")) return;
    const nowMs = clock.monotonicMs();
    const dueMs = nowMs + wallMs + 1 - clock.wallMs(nowMs);
    const atMs = Math.max(dueMs, this.polledMs + this.intervalMs);
    if (atMs >= Math.min(this.lateUntilMs, this.pollAtMs)) return;
    this.pollAtMs = atMs;
    system.after(Math.max(atMs - nowMs, 0), () => {
      if (this.pollAtMs !== atMs) return;
      this.pollDueKeys();
      this.planPoll();
    });
  }

  private pollDueKeys(): void {
    this.polledMs = this.node.clock.monotonicMs();
    this.pollAtMs = Number.POSITIVE_INFINITY;
    if (this.paused) return;
    this.beginExpiry();
    this.beginEviction();
  }

  tick(): void {
    const { node } = this;
    const { clock } = node;
    clock.resync();
    this.watchClock();
    this.lateUntilMs = 0;
    if (this.paused) return;
    const nowMs = clock.steadyMs();
    if (nowMs - this.lastMetricMs >= metricPeriodMs) this.sampleMetrics(nowMs);
    const pauseEndMs = node.pauses.nextEndMs;
    if (pauseEndMs !== undefined && pauseEndMs <= nowMs) node.pauses.apply();
    this.checkClients(nowMs);
    for (const task of this.tasks) task.cron(nowMs);
    if (!this.awaitsTime) this.expiryHold.cron(nowMs);
    this.pollDueKeys();
    node.lazyFree.begin();
    this.resizeTables();
    this.defrag.begin();
    this.execution.afterChanges();
    if (nowMs - this.lastPurgeMs >= purgePeriodMs) this.purge(nowMs);
  }

  /** Must be called when the wall clock may have jumped, before commands use it. */
  watchClock(): void {
    if (!this.awaitsTime) this.expiryHold.watch(this.node.clock.nowMs());
  }

  /** Returns all free memory to the operating system at once. */
  purgeAll(): void {
    const { engine, system } = this.node;
    if (system.releaseMemory !== undefined)
      engine.purge(Number.POSITIVE_INFINITY, system.releaseMemory);
  }

  /**
   * Returns free memory (runs of at least a megabyte) to the operating system: for up to `purgeSliceMs` per call until
   * none is left, then again after `purgePeriodMs`.
   */
  private purge(nowMs: number): void {
    const { clock, system, engine } = this.node;
    const { releaseMemory } = system;
    const started = clock.monotonicMs();
    this.isPurging = true;
    while (releaseMemory !== undefined && engine.purge(1, releaseMemory) > 0) {
      if (clock.monotonicMs() - started > purgeSliceMs) return;
    }
    this.isPurging = false;
    this.lastPurgeMs = nowMs;
  }

  private sampleMetrics(nowMs: number): void {
    const { engine } = this.node;
    const { stats } = this.node.diagnostics;
    this.lastMetricMs = nowMs;
    stats.operations.sample(engine.counters.stat(Stat.Commands), nowMs);
    stats.input.sample(stats.netInputBytes, nowMs);
    stats.output.sample(stats.netOutputBytes, nowMs);
    stats.turns.sample(stats.loop.turns, nowMs);
    stats.busyMicroseconds.sample(stats.loop.busyMs * 1000, nowMs);
    this.node.diagnostics.memoryWatch.check(this.node.journal.stream.isReplica);
  }

  /** Checks enough clients to see each one once a second (clientsCron). */
  private checkClients(nowMs: number): void {
    const { clients, configuration } = this.node;
    const timeoutMs = configuration.get("timeout") * 1000;
    const share = Math.min((nowMs - this.lastClientsMs) / 1000, 1);
    this.lastClientsMs = nowMs;
    let left = Math.min(Math.max(clientsCronMin, Math.ceil(clients.size * share)), clients.size);
    const queue = this.clientQueue;
    for (let isRefilled = false; left > 0;) {
      if (queue.length === 0 && !isRefilled) {
        // The array is reused: a new one per round would be most of what an idle server allocates.
        for (const each of clients) queue.push(each);
        isRefilled = true;
      }
      const client = queue.pop();
      if (client === undefined) return;
      if (client.closed) continue;
      left--;
      const { engine } = this.node;
      const { stats } = this.node.diagnostics;
      stats.inputPeak.note(engine.clientWord(client.handle, Field.QueryCapacity), nowMs);
      stats.outputPeak.note(client.link.pendingBytes, nowMs);
      clients.sampleMemory(client);
      client.link.noteLasting?.();
      if (client.link.pendingBytes > 0) this.node.limits.checkOutput(client);
      if (engine.isRestoring(client.handle)) this.endSilentRestore(client);
      if (timeoutMs > 0) this.closeIdle(client, timeoutMs);
    }
  }

  private endSilentRestore(client: Client): void {
    const { clock, engine, log } = this.node;
    if (clock.monotonicMs() - client.lastActiveMs <= restoreSilenceMsMax) return;
    engine.setRestoring(client.handle, false);
    log.warning(
      `The restore from ${client.link.remoteAddress} has been silent for ${restoreSilenceMsMax / 1000} seconds. ` +
        "Its reserved memory is released, and maxmemory-policy applies again.",
    );
  }

  private closeIdle(client: Client, timeoutMs: number): void {
    const idleMs = this.node.clock.monotonicMs() - client.lastActiveMs;
    const waits = isBlocked(client);
    const exempt = client.kind !== "normal" || client.isMonitor || client.isForwarded || waits;
    // Redis counts in whole seconds and closes a client once its idle time exceeds the timeout.
    if (exempt || client.closed || idleMs <= timeoutMs) return;
    this.node.log.verbose("Closing idle client");
    this.node.clients.drop(client);
  }

  // Expiry: a time budget per call, spent in slices.

  private beginExpiry(): void {
    const { node } = this;
    if (!this.activeExpire || this.awaitsTime || this.sliceScheduled) return;
    // During a pause the data set must not change.
    if (node.pauses.isInForce) return;
    if (node.configuration.get("import-mode")) return;
    const effort = node.configuration.get("active-expire-effort") - 1;
    const share = (cpuShareBase + 2 * effort) / 100;
    const acceptable = (acceptableStaleBase - effort) / 100;
    this.expireSlice(this.intervalMs * share, acceptable);
  }

  private expireSlice(budgetMs: number, acceptable: number): void {
    const { node } = this;
    // A later command of the append-only file may extend the life of a key whose time seems to be over.
    if (node.gates.has(Gate.Loading)) return;
    const { clock } = node;
    const started = clock.monotonicMs();
    const nowMs = clock.nowMs();
    this.expiryHold.watch(nowMs);
    let isStale = false;
    let elapsed = 0;
    do {
      const expired = node.engine.expireCycle(nowMs, expireSliceKeys);
      isStale =
        expired > node.engine.expireCycleExamined * acceptable ||
        node.engine.expireCycleHasFieldsLeft;
      elapsed = clock.monotonicMs() - started;
    } while (isStale && elapsed < Math.min(expireSliceMs, budgetMs));
    node.diagnostics.stats.expireCycleMs += elapsed;
    node.diagnostics.latencyMonitor.add("expire-cycle", elapsed);
    node.journal.take();
    this.execution.afterChanges();
    const leftMs = budgetMs - elapsed;
    if (!isStale) return;
    if (leftMs <= 0) {
      node.diagnostics.stats.expireTimeCapReached++;
      return;
    }
    this.sliceScheduled = true;
    node.system.after(0, () => {
      this.sliceScheduled = false;
      this.expireSlice(leftMs, acceptable);
    });
  }

  /** Continues eviction between turns: each command evicts only a few keys. */
  private beginEviction(): void {
    const { node } = this;
    const isLimited =
      node.configuration.get("maxmemory") > 0 || node.engine.counters.stat(Stat.NearlyFull) === 1;
    if (this.evictionScheduled || !isLimited) return;
    const { clock } = node;
    const started = clock.monotonicMs();
    const isUnfinished = node.engine.evictMore(clock.nowMs());
    node.diagnostics.latencyMonitor.add("eviction-cycle", clock.monotonicMs() - started);
    node.journal.take();
    this.execution.afterChanges();
    if (!isUnfinished) return;
    this.evictionScheduled = true;
    node.system.after(0, () => {
      this.evictionScheduled = false;
      this.beginEviction();
    });
  }

  /** Resizes large hash tables for about a millisecond (databasesCron). Most of the work is done by writes to them. */
  private resizeTables(): void {
    const { engine, clock, configuration } = this.node;
    if (!configuration.get("activerehashing")) return;
    const started = clock.monotonicMs();
    do {
      this.isResizingTables = engine.resizeTables(moveSliceBuckets);
    } while (this.isResizingTables && clock.monotonicMs() - started < expireSliceMs);
  }
}

/** MAX_CLIENTS_PER_CLOCK_TICK and CONFIG_MAX_HZ. */
const clientsPerCall = 200;
const hzMax = 500;

/** ACTIVE_EXPIRE_CYCLE_SLOW_TIME_PERC and _ACCEPTABLE_STALE, both in percent. */
const cpuShareBase = 25;
const acceptableStaleBase = 10;
