import type { Command } from "../../../assembly/command-ids.ts";
import type { Logger } from "../../base/log.ts";
import type { CommandRow } from "../../commands/row.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Engine } from "../../engine/engine.ts";
import type { BlockedClients } from "../clients/blocked.ts";
import type { Client } from "../clients/client.ts";
import type { ClientEviction } from "../clients/eviction.ts";
import type { ClientMemory } from "../clients/memory.ts";
import type { Monitors } from "../clients/monitors.ts";
import type { ClientRegistry } from "../clients/registry.ts";
import type { Waits } from "../clients/waits.ts";
import type { Clock } from "../clock.ts";
import type { ClusterHooks, ReplicationHooks } from "../hooks.ts";
import type { HostReply } from "../host-command.ts";
import type { FunctionRunner, ScriptRunner } from "../scripts/script-run.ts";
import type { CommandLog } from "../stats/command-log.ts";
import type { HostCommandStats } from "../stats/command-stats.ts";
import type { HotKeys } from "../stats/hot-keys.ts";
import type { Latencies } from "../stats/latencies.ts";
import type { LatencyMonitor } from "../stats/latency-monitor.ts";
import type { SlotUsage } from "../stats/slot-usage.ts";
import type { ServerStats } from "../stats/stats.ts";
import type { Tracking } from "../tracking/tracking.ts";
import type { Listeners } from "./subscription-counts.ts";

/** The part of `Node` that command execution uses. Nothing else in this folder depends on `Node`. */
export interface ExecutionHost {
  readonly engine: Engine;
  readonly modules: {
    readonly clock: Clock;
    readonly commands: CommandTable;
    readonly system: {
      expectLoad?(): void;
      after(milliseconds: number, action: () => void): void;
      soon(action: () => void): void;
      serveClients(): void;
    };
  };
  readonly log: Logger;
  readonly startedMs: number;
  readonly stallDeadlineMs: number;
  readonly tuning: {
    readonly trackLatency: boolean;
    /** Hard limit of `client-output-buffer-limit normal`; Infinity if there is none. */
    readonly replyBytesMax: number;
    /** `client-query-buffer-limit`. */
    readonly queryBytesMax: number;
  };
  readonly stats: ServerStats;
  readonly clientMemory: ClientMemory;
  readonly commandStats: HostCommandStats;
  readonly latencies: Latencies;
  readonly latencyMonitor: LatencyMonitor;
  readonly slowlog: CommandLog;
  readonly largeRequests: CommandLog;
  readonly largeReplies: CommandLog;
  readonly hotKeys: HotKeys;
  readonly slotUsage: SlotUsage;
  readonly tracking: Tracking;
  readonly clientEviction: ClientEviction;
  readonly clients: ClientRegistry;
  readonly access: { onDenied(client: Client, details: number, name: Uint8Array): void };
  readonly blocked: BlockedClients;
  readonly waits: Waits;
  readonly monitors: Monitors;
  readonly cluster: ClusterHooks | undefined;
  readonly replication: ReplicationHooks;
  readonly publisher: PublisherPort;
  readonly scripts: ScriptRunner;
  readonly libraries: FunctionRunner;
  readonly cron: { beginLazyFree(): void };
  /** Returns the row of a command, or of a subcommand by its `statIndex`. */
  rowOf(id: Command): CommandRow | undefined;
  /** Runs the handler of a host command. */
  runHostCommand(command: HostCommand): HostReply;
  scheduleJournal(client?: Client): void;
  /** True while the journal goes to replicas. */
  readonly feedsReplicas: boolean;
  /** Called when FLUSHALL has deleted all data. */
  onFlushed(isInsideExec: boolean): void;
  readonly isPausing: boolean;
  notePaused(client: Client): void;
  checkOutputLimit(client: Client): void;
  closeForOutputLimit(client: Client): void;
  drop(client: Client): void;
}

/** Runs a host command and returns its reply. */
export type HostCommandRunner = (command: HostCommand) => HostReply;

/** A host command, as the engine has parsed it. */
export interface HostCommand {
  readonly client: Client;
  /** Id of the top-level command. */
  readonly id: Command;
  /** Row of the subcommand if the command has subcommands, otherwise of the command. */
  readonly row: CommandRow;
  /** Starts with the command's own name. */
  readonly argv: readonly Uint8Array[];
  /** True inside a transaction: the reply must come at once. */
  readonly insideExec: boolean;
  /** Wall clock time of the call, in milliseconds. */
  readonly nowMs: number;
}

export interface PublisherPort {
  readonly hasWaiting: boolean;
  readonly channels: Listeners;
  readonly shardChannels: Listeners;
  flushTo(client: Client): void;
  notify(database: number, key: Uint8Array, event: string): void;
  publishBytes(
    channels: Uint8Array,
    channelAt: number,
    channelLength: number,
    messages: Uint8Array,
    messageAt: number,
    messageLength: number,
  ): number;
  publishToShard(channel: Uint8Array, message: Uint8Array): number;
}
