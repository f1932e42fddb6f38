/** Measures how long commands take. */
import { CommandStat, Client as Field, Frame } from "../../../assembly/abi.ts";
import { Command, CommandFlag } from "../../../assembly/command-ids.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { findKeys } from "../../commands/key-specs.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { Engine } from "../../engine/engine.ts";
import type { BlockedClient } from "../clients/blocked.ts";
import type { Client } from "../clients/client.ts";
import type { CurrentCall } from "../clients/current-call.ts";
import { encodedBytes } from "../clients/registry.ts";
import type { Commons } from "../commons.ts";
import type { HostCommand } from "../host-command.ts";
import { commandsIn } from "../stats/commands-in.ts";
import type { Diagnostics } from "../stats/diagnostics.ts";
import { redactedArguments } from "../stats/redact.ts";
import type { YieldedCommand } from "./yielded-command.ts";

/**
 * Once a fast command has run `timedCallsMin` times, only one call in every `sampleEvery` is timed, and its duration
 * stands in for the others.
 */
export const timedCallsMin = 10_000;
export const sampleEvery = 8;
/** If `slowlog-log-slower-than` is below this, every command is measured. */
const quickMicroseconds = 1000;

/** Commands that take well under a microsecond with any data: see `sampleWeight`. */
const isQuick: boolean[] = [];
for (const id of [
  Command.Get,
  Command.Set,
  Command.Incr,
  Command.Decr,
  Command.IncrBy,
  Command.DecrBy,
  Command.Expire,
  Command.Ttl,
])
  isQuick[id] = true;
const quickBytesMax = 16 * 1024;

/** Measures commands for INFO commandstats and latencystats, and for the slow log. */
export class Timing {
  /** Monotonic time at the end of the last host command that was measured. */
  hostEndedMs = 0;
  /** Quick commands since the last one that was measured. */
  private untimed = 0;
  private readonly engine: Engine;
  private readonly diagnostics: Diagnostics;

  constructor(
    private readonly node: Commons,
    private readonly call: CurrentCall,
  ) {
    this.engine = node.engine;
    this.diagnostics = node.diagnostics;
  }

  /** Adds time and counters of the engine's last run to the command that it ended with. */
  measure(client: Client, measuredCommands: number): void {
    const { engine, call, diagnostics } = this;
    const before = call.chunkCommands;
    const counted = engine.memory.frame[Frame.CommandCount]!;
    call.chunkCommands += counted;
    const count = counted - measuredCommands;
    if (count <= 0) return;
    const id = engine.clientWord(client.handle, Field.LastCommandId);
    client.hostCommand = "";
    const weight = count === 1 && isQuick[id] === true ? this.sampleWeight(id) : 1;
    if (weight === 0) return;
    const elapsed = (this.node.clock.monotonicMs() - call.segmentStartMs) * 1000;
    engine.counters.addCommandStat(id, CommandStat.Microseconds, elapsed * weight);
    diagnostics.stats.commandMicroseconds += elapsed * weight;
    diagnostics.slotUsage.engineMicroseconds = elapsed / count;
    if (diagnostics.tracksLatency) diagnostics.latencies.add(id, elapsed / count, count * weight);
    if (diagnostics.latencyMonitor.thresholdMs > 0)
      this.noteLatency(this.node.commands.rowOf(id), elapsed);
    if (elapsed >= diagnostics.slowlog.threshold) {
      this.logSlowBatch(client, { elapsed, count, before: before + measuredCommands, id });
    }
  }

  /**
   * Returns how many calls the measurement of this one represents; 0 if it is not measured.
   *
   * Reading the clock and recording the time costs more than a GET. So once the quickest commands have run often, only
   * one in eight is measured, and counts for eight. A call that could be slow is always measured: one with much input
   * or output, or any call if the slow log has a low limit.
   */
  private sampleWeight(id: Command): number {
    const { engine } = this;
    if (engine.counters.commandStat(id, CommandStat.Calls) < timedCallsMin) return 1;
    if (this.measuresAll) return 1;
    if (engine.replies.length > quickBytesMax || this.call.inputLength > quickBytesMax) return 1;
    this.untimed = (this.untimed + 1) % sampleEvery;
    return this.untimed === 0 ? sampleEvery : 0;
  }

  /** True while the slow log, LATENCY or CLUSTER SLOT-STATS must not miss a call. */
  get measuresAll(): boolean {
    const { slowlog, latencyMonitor, slotUsage } = this.diagnostics;
    const isLow = slowlog.threshold < quickMicroseconds;
    return isLow || latencyMonitor.thresholdMs > 0 || slotUsage.isEnabled;
  }

  /** Records the command for LATENCY if it took long. */
  noteLatency(row: CommandRow | undefined, microseconds: number): void {
    const { latencyMonitor } = this.diagnostics;
    if (latencyMonitor.thresholdMs === 0 || row === undefined) return;
    const isFast = (row.flags & CommandFlag.Fast) !== 0;
    latencyMonitor.add(isFast ? "fast-command" : "command", microseconds / 1000);
  }

  /**
   * Counts the time that the current command took until it blocked. `measureUnblocked` counts it again, as Redis does.
   */
  measureBlocking(client: Client): void {
    const { engine } = this;
    const elapsed = (this.node.clock.monotonicMs() - this.call.segmentStartMs) * 1000;
    // The time is shared equally with the commands that ran before it in the same call.
    client.blockedMicroseconds = elapsed / (engine.frameWord(Frame.CommandCount) + 1);
    const id = engine.frameWord(Frame.CommandId);
    engine.counters.addCommandStat(id, CommandStat.Microseconds, client.blockedMicroseconds);
    this.diagnostics.stats.commandMicroseconds += client.blockedMicroseconds;
    this.noteLatency(this.node.commands.rowOf(id), elapsed);
  }

  /** Counts a blocked command that has ended, with its time before and after the wait (updateStatsOnUnblock). */
  measureUnblocked(
    { client, command }: BlockedClient,
    elapsed: number,
    argv: readonly Uint8Array[],
  ): void {
    const total = client.blockedMicroseconds + elapsed;
    this.engine.counters.addCommandStat(command, CommandStat.Microseconds, total);
    this.diagnostics.stats.commandMicroseconds += elapsed;
    if (this.diagnostics.tracksLatency) this.diagnostics.latencies.add(command, total, 1);
    this.diagnostics.slotUsage.engineMicroseconds = total;
    this.diagnostics.latencyMonitor.add("command-unblocking", elapsed / 1000);
    if (this.isSlow(total)) this.logSlow(client, total, argv);
  }

  /**
   * Returns the time at which a host command starts. After another one, the last reading of the clock is still good.
   */
  beginHost(client: Client): number {
    return client.hostCommand === "" ? this.node.clock.monotonicMs() : this.call.segmentStartMs;
  }

  /**
   * Counts a host command. Latency and slow log entry of one that blocks are recorded only if CLIENT UNBLOCK ends it,
   * as in Redis. Returns its time in microseconds.
   */
  measureHost(command: HostCommand, startedMs: number, blocks: boolean): number {
    const { clock } = this.node;
    const { client, row } = command;
    this.hostEndedMs = clock.monotonicMs();
    const elapsed = (this.hostEndedMs - startedMs) * 1000;
    const stat = this.diagnostics.commandStats.of(row.fullName);
    stat.calls++;
    stat.microseconds += elapsed;
    this.diagnostics.stats.commandMicroseconds += elapsed;
    this.noteLatency(row, elapsed);
    if (blocks) client.blockedMicroseconds = elapsed;
    else if (this.diagnostics.tracksLatency) stat.latency.add(elapsed, 1);
    if (!blocks && this.isSlow(elapsed)) {
      const shown = redactedArguments(row, command.argv);
      if (shown !== undefined) this.logSlow(client, elapsed, shown);
    }
    return elapsed;
  }

  /** Counts a host command that CLIENT UNBLOCK has ended. That is a failure, as for the engine's commands. */
  measureHostUnblocked(client: Client): void {
    const total = client.blockedMicroseconds;
    const stat = this.diagnostics.commandStats.of(client.hostCommand);
    stat.failed++;
    stat.microseconds += total;
    if (this.diagnostics.tracksLatency) stat.latency.add(total, 1);
    if (this.isSlow(total)) this.logSlow(client, total, []);
  }

  /**
   * Counts a host command for its slot, and adds it to COMMANDLOG if it or its reply is large. The engine reports its
   * own commands.
   */
  measureSizes(yielded: YieldedCommand, microseconds: number, replyBytes: number): void {
    const { largeRequests, largeReplies, slotUsage } = this.diagnostics;
    const isSmall =
      yielded.requestBytesMax < largeRequests.threshold && replyBytes < largeReplies.threshold;
    if (isSmall && !slotUsage.isEnabled) return;
    const { client, row, argv } = yielded;
    const requestBytes = encodedBytes(argv);
    const key = slotUsage.isEnabled ? findKeys(row.keys, argv)?.[0] : undefined;
    if (key !== undefined) {
      const slot = this.engine.slots.ofKey(argv[key.at] as Uint8Array);
      slotUsage.add(slot, microseconds, requestBytes, replyBytes);
    }
    if (requestBytes < largeRequests.threshold && replyBytes < largeReplies.threshold) return;
    const shown = redactedArguments(row, argv);
    if (shown === undefined) return;
    const { nowMs } = this.call;
    const command = { argv: shown, count: shown.length };
    if (requestBytes >= largeRequests.threshold) {
      largeRequests.add(client, nowMs, requestBytes, command);
    }
    if (replyBytes >= largeReplies.threshold) largeReplies.add(client, nowMs, replyBytes, command);
  }

  // The slow log.

  isSlow(microseconds: number): boolean {
    return microseconds >= this.diagnostics.slowlog.threshold;
  }

  /**
   * Adds a command to the slow log; the caller has checked its time. `argv` may hold only the first of `argumentCount`
   * arguments.
   */
  logSlow(
    client: Client,
    microseconds: number,
    argv: readonly Uint8Array[],
    argumentCount = argv.length,
  ): void {
    this.diagnostics.slowlog.add(client, this.call.nowMs, microseconds, {
      argv,
      count: argumentCount,
    });
  }

  /**
   * Adds the commands of a slow batch to the slow log. `before`: commands of the current chunk that ran before the
   * batch.
   */
  private logSlowBatch(
    client: Client,
    batch: {
      readonly elapsed: number;
      readonly count: number;
      readonly before: number;
      readonly id: Command;
    },
  ): void {
    const { elapsed, count, before, id } = batch;
    const row = this.node.commands.rowOf(id);
    if (row === undefined) return;
    const { call } = this;
    const parsed = call.inputLength === 0 ? [] : commandsIn(call.input(), count, before);
    const shown = parsed.flatMap((argv) => {
      const resolved = this.node.commands.resolve(argv);
      const safe = "row" in resolved ? redactedArguments(resolved.row, argv) : undefined;
      return safe === undefined ? [] : [safe];
    });
    const each = elapsed / count;
    const chosen = this.isSlow(each) ? shown : shown.slice(-1);
    for (const argv of chosen.length > 0 ? chosen : [[latin1(row.name)]]) {
      this.logSlow(client, chosen === shown ? each : elapsed, argv);
    }
  }
}
