import { Frame, JournalTarget, Region, Stat } from "../../assembly/abi.ts";
import { Command } from "../../assembly/command-ids.ts";
import { Gate, Setting } from "../../assembly/settings.ts";
import { assert } from "../base/assert.ts";
import type { Logger } from "../base/log.ts";
import type { CommandRow } from "../commands/row.ts";
import { type CommandTable, statIndex } from "../commands/table.ts";
import type { Configuration } from "../config/configuration.ts";
import type { Engine } from "../engine/engine.ts";
import { AccessControl } from "./access/access.ts";
import { BlockedClients } from "./clients/blocked.ts";
import { Client, type ClientLink, ClientState } from "./clients/client.ts";
import { ClientEviction } from "./clients/eviction.ts";
import { ClientMemory } from "./clients/memory.ts";
import { Monitors } from "./clients/monitors.ts";
import { PauseControl } from "./clients/pause.ts";
import { ClientRegistry } from "./clients/registry.ts";
import { Waits } from "./clients/waits.ts";
import type { Clock } from "./clock.ts";
import { Cron } from "./cron.ts";
import { Execution } from "./execution/execution.ts";
import type { ExecutionHost, HostCommand, HostCommandRunner } from "./execution/execution-host.ts";
import type { AppendOnlyHooks, ClusterHooks, PersistenceHooks, ReplicationHooks } from "./hooks.ts";
import type { HostReply } from "./host-command.ts";
import { ReplyBarrier } from "./journal/reply-barrier.ts";
import { journalFor } from "./journal/targets.ts";
import { Publisher } from "./pubsub/publisher.ts";
import { FunctionLibraries } from "./scripts/libraries.ts";
import { Scripts } from "./scripts/scripts.ts";
import type { Shutdown } from "./shutdown.ts";
import { CommandLog } from "./stats/command-log.ts";
import { HostCommandStats } from "./stats/command-stats.ts";
import { DiskWrites } from "./stats/disk-writes.ts";
import { HotKeys } from "./stats/hot-keys.ts";
import { Latencies } from "./stats/latencies.ts";
import { LatencyMonitor } from "./stats/latency-monitor.ts";
import { MemoryWatch } from "./stats/memory-limit.ts";
import { SlotUsage } from "./stats/slot-usage.ts";
import { ServerStats } from "./stats/stats.ts";
import type { TurnMeter } from "./stats/turns.ts";
import { Tracking } from "./tracking/tracking.ts";

/** The operating system as the node uses it; `src/io/process/process.ts` provides it. */
export interface NodeSystem {
  /** Announces much work, so that the runtime compiles the code for it. */
  expectLoad?(): void;
  readonly pid: number;
  readonly executable: string;
  /** Absolute path of the configuration file; empty if there is none. */
  readonly configFile: string;
  /** The supervisor that is notified of start and end: `systemd`, `upstart` or `no`. */
  readonly supervisor: string;
  /** For example `Linux 6.1.0 x86_64`. */
  readonly operatingSystem: string;
  /** Returns `length` random lower-case hex digits. */
  randomHex(length: number): string;
  /** Blocks the whole process, for DEBUG SLEEP. */
  sleepSync(milliseconds: number): void;
  /** Ends the process at once by SIGABRT, without a crash report. */
  abort(): void;
  /** Replaces the process by a new run of the same command line. */
  restart(): void;
  usage(): ProcessUsage;
  /**
   * Replaces a file atomically (temporary file, fsync, rename, fsync of the directory). Returns the reason if that
   * fails.
   */
  replaceFile(path: string, text: string): string | undefined;
  after(milliseconds: number, action: () => void): void;
  /** Makes the next cron call come on time: there is new work that the cron may have to continue. */
  cancelSlack(): void;
  /** Runs `action` after all sockets that are readable now have been read. */
  soon(action: () => void): void;
  /** Returns the compiled Lua, which is loaded when the first script comes. */
  luaModule(): WebAssembly.Module;
  /** Serves clients' sockets that are ready, while a script runs that takes long. */
  serveClients(): void;
  readonly turnMeter?: TurnMeter;
  /** Returns pages of the engine's memory to the operating system; undefined where that is not supported. */
  readonly releaseMemory?:
    | ((memory: Uint8Array, address: number, length: number) => boolean)
    | undefined;
}

export interface ProcessUsage {
  readonly residentBytes: number;
  readonly totalMemoryBytes: number;
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly mainUserSeconds: number;
  readonly mainSystemSeconds: number;
}

export interface NodeModules {
  readonly engine: Engine;
  readonly configuration: Configuration;
  readonly commands: CommandTable;
  readonly log: Logger;
  readonly clock: Clock;
  readonly system: NodeSystem;
}

/**
 * The server around the engine: passes input to it, runs host commands, and distributes replies and the journal.
 *
 * It calls replication, persistence and the cluster through the interfaces in `hooks.ts`. They use these functions:
 *   - `setHostCommand(id, run)` sets the function that runs a host command; `addHandlers` in `host-call.ts` sets several
 *   - `setGate(gate, on)` makes the engine refuse or hold commands: while data is loaded, on a read-only replica ...
 *   - `pauses.begin` and `pauses.end`, then `applyPauses()`, pause clients during a failover
 *   - `openClient(link)` and `removeClient(client)`, also for the link to a primary
 *   - `execution.receive(client, bytes)` runs a client's input
 *   - `execution.onTurnEnd(action)` runs an action when the engine is free for another client
 */
export class Node implements ExecutionHost {
  readonly clients: ClientRegistry;
  readonly access = new AccessControl(this);
  readonly stats = new ServerStats();
  readonly clientMemory: ClientMemory;
  readonly memoryWatch: MemoryWatch;
  readonly slowlog = new CommandLog();
  readonly largeRequests = new CommandLog();
  readonly largeReplies = new CommandLog();
  readonly hotKeys = new HotKeys(() => this.modules.clock.monotonicMs());
  readonly slotUsage = new SlotUsage();
  readonly latencies = new Latencies();
  readonly latencyMonitor = new LatencyMonitor(() => this.modules.clock.nowMs());
  readonly commandStats = new HostCommandStats();
  readonly pauses = new PauseControl();
  readonly waits = new Waits();
  readonly monitors = new Monitors(this);
  readonly tracking: Tracking = new Tracking(this);
  readonly clientEviction: ClientEviction = new ClientEviction(this);
  readonly replyBarrier = new ReplyBarrier(this);
  readonly diskWrites: DiskWrites;
  /** Clients that a pause or a snapshot holds, in the order in which they were held. */
  private paused = new Set<Client>();
  readonly blocked: BlockedClients;
  readonly publisher: Publisher;
  readonly scripts = new Scripts(this);
  readonly libraries: FunctionLibraries;
  readonly cron: Cron;
  /** Runs the clients' commands. */
  readonly execution: Execution;
  /** Wall clock time of the last successful snapshot, or of the start, in milliseconds. */
  lastSaveMs: number;
  readonly runId: string;
  readonly startedMs: number;
  /** Bytes of the slot tables that the engine starts with; INFO counts them as start-up memory. */
  readonly startupTableBytes: number;
  /** These are set right after the node is created: see `hooks.ts`. */
  replication!: ReplicationHooks;
  persistence!: PersistenceHooks;
  appendOnly!: AppendOnlyHooks;
  /** Undefined without cluster mode. */
  cluster: ClusterHooks | undefined;
  /**
   * Monotonic time in milliseconds. Input that arrives later may find that the cluster has already replaced this node.
   */
  stallDeadlineMs = Number.POSITIVE_INFINITY;
  /** The orderly end of the process; set by `src/server/server.ts`. */
  shutdown: Shutdown | undefined;
  /** Settings that every call reads, copied from the configuration for speed; see `settings.ts`. */
  readonly tuning = {
    trackLatency: true,
    notifyEvents: 0,
    replyBytesMax: Number.POSITIVE_INFINITY,
    queryBytesMax: Number.POSITIVE_INFINITY,
  };

  private readonly rows: (CommandRow | undefined)[] = [];
  private readonly hostCommands: (HostCommandRunner | undefined)[] = [];
  private gates = 0;
  /** Who reads the journal. Nobody: the engine does not write it. */
  private readonly journalReaders = { replicas: false, file: false, slots: false };
  /** Receives the writes to slots that move to another node. */
  private slotStream:
    | {
        readonly slots: Uint8Array;
        readonly onWrites: (bytes: Uint8Array | "memory" | "flushed") => void;
      }
    | undefined;

  constructor(readonly modules: NodeModules) {
    this.memoryWatch = new MemoryWatch(this);
    this.diskWrites = new DiskWrites(modules.clock);
    this.clientMemory = new ClientMemory((bytes) =>
      modules.engine.setSetting(Setting.HostMemory, bytes),
    );
    const { clock, system, engine, configuration, commands } = modules;
    this.startedMs = clock.nowMs();
    this.startupTableBytes = engine.counters.stat(Stat.TableMemory);
    this.lastSaveMs = this.startedMs;
    this.blocked = new BlockedClients(engine);
    this.cron = new Cron(this);
    this.execution = new Execution(this);
    this.publisher = new Publisher(this);
    this.libraries = new FunctionLibraries(this.scripts, clock);
    this.runId = system.randomHex(40);
    this.clients = new ClientRegistry({
      clock,
      engine,
      configuration,
      rowOf: (id) => this.rows[id],
      subscriptionsOf: (client) => this.publisher.countsOf(client),
    });
    for (const row of commands.rows) {
      this.rows[statIndex(row)] = row;
      for (const child of row.subcommands) this.rows[statIndex(child)] = child;
    }
    engine.setCommands(commands.engineRows());
  }

  get engine(): Engine {
    return this.modules.engine;
  }

  get configuration(): Configuration {
    return this.modules.configuration;
  }

  get log(): Logger {
    return this.modules.log;
  }

  /**
   * Returns the row of a command, or of a subcommand by its `statIndex`; undefined for ids that the table does not offer.
   */
  rowOf(id: Command): CommandRow | undefined {
    return this.rows[id];
  }

  setHostCommand(id: Command, run: HostCommandRunner): void {
    this.hostCommands[id] = run;
  }

  runHostCommand(command: HostCommand): HostReply {
    const run = this.hostCommands[command.id];
    assert(run !== undefined, `no function for "${command.row.fullName}"`);
    return run(command);
  }

  // Gates and pauses.

  setGate(gate: Gate, on: boolean): void {
    const gates = on ? this.gates | gate : this.gates & ~gate;
    if (gates === this.gates) return;
    this.gates = gates;
    this.engine.setSetting(Setting.Gates, gates);
  }

  hasGate(gate: Gate): boolean {
    return (this.gates & gate) !== 0;
  }

  /** Passes the current pause to the engine and releases clients that no longer have to wait. */
  applyPauses(): void {
    const mode = this.pauses.current(this.modules.clock.steadyMs());
    this.setGate(Gate.PauseAll, mode === "all");
    this.setGate(Gate.PauseWrites, mode === "write");
    this.engine.setSetting(Setting.PausesPrimary, this.pauses.has("client") ? 1 : 0);
    if (mode !== "all") this.resumePaused();
  }

  /** Runs the held commands again. Those that still have to wait are held again. */
  resumePaused(): void {
    const { paused } = this;
    this.paused = new Set();
    for (const client of paused) this.execution.unparkLater(client);
  }

  /** True during a pause. At other times, a client whose command the engine holds is waiting for a snapshot. */
  get isPausing(): boolean {
    return this.hasGate(Gate.PauseAll) || this.hasGate(Gate.PauseWrites);
  }

  /**
   * Records a client whose next command is held: by a pause, or until the snapshot has saved the value that it changes.
   */
  notePaused(client: Client): void {
    this.paused.add(client);
    if (this.engine.snapshot.hasWaitingClient) this.persistence.prioritizeSnapshot();
  }

  // Clients.

  /** Creates a client for `link`. Returns undefined when the engine has no memory for it. */
  openClient(link: ClientLink): Client | undefined {
    const id = this.clients.nextId();
    const handle = this.engine.newClient(id);
    if (handle === 0) return undefined;
    const client = new Client(id, handle, link, this.modules.clock.monotonicMs());
    this.access.logOut(client);
    this.clients.add(client);
    return client;
  }

  /** Removes a client whose connection is closed. Does nothing when called again. */
  removeClient(client: Client): void {
    if (client.closed) return;
    client.state = ClientState.Closed;
    this.clientMemory.add(-client.held.bytes);
    client.held.clear();
    this.clients.remove(client);
    this.blocked.remove(client);
    this.paused.delete(client);
    this.publisher.forget(client);
    this.monitors.remove(client);
    this.tracking.onClientClosed(client);
    this.clientEviction.count(client);
    this.execution.freeClient(client);
    client.onClosed?.();
    this.replication.onClientClosed(client);
  }

  /**
   * Called when the peer has stopped sending, while some of its input is still unread. Drops the client if it waits for
   * a key or for the end of a pause, as if all its input had been read. Otherwise pending replies are still sent.
   */
  onPeerDone(client: Client): void {
    if (client.state === ClientState.Blocked || client.state === ClientState.Paused) {
      this.drop(client);
    }
  }

  /** Closes a connection without sending pending replies. */
  drop(client: Client): void {
    client.link.destroy();
    this.removeClient(client);
  }

  // Output of the engine: see `execution/`.

  /**
   * Handles key events that no client's command caused (cron, replication), and serves clients whose keys became ready.
   */
  takeEvents(): void {
    if (this.engine.eventsLength > 0) this.execution.takeEvents();
    if (this.blocked.hasReady) this.execution.onTurnEnd(() => undefined);
  }

  /** Called when the transport has sent all pending bytes. */
  onDrained(client: Client): void {
    this.execution.onDrained(client);
    if (client.kind === "replica") this.replication.onReplicaDrained(client);
  }

  /** Closes a client whose unsent replies exceed its limit, and the largest ones if all exceed `maxmemory-clients`. */
  checkOutputLimit(client: Client): void {
    if (!client.closed && this.clients.overOutputLimit(client)) this.closeForOutputLimit(client);
    this.clientEviction.check(client);
  }

  /** Closes a client for exceeding its output limit. */
  closeForOutputLimit(client: Client): void {
    const description = this.clients.describeForLog(client);
    this.log.warning(
      `Client ${description} scheduled to be closed ASAP for overcoming of output buffer limits.`,
    );
    this.stats.clientsClosedForOutput++;
    this.drop(client);
  }

  /**
   * Called when the engine holds journal bytes: they are taken at the end of the turn, or now if there are many.
   * `client` is the one that may have written them.
   */
  scheduleJournal(client?: Client): void {
    const { engine } = this;
    // The offset is known only when the commands that replicas do not get have been removed.
    if (engine.journalLength >= Region.FlushAt || engine.scripts.hasTargets) this.takeJournal();
    else this.replication.onJournalWaiting();
    if (client === undefined) return;
    client.writeOffset = this.replication.writtenOffset;
    this.replyBarrier.noteWriter(client);
  }

  /** Switches the journal on while the replicas or the append-only file need it. */
  setJournalReader(reader: "replicas" | "file" | "slots", on: boolean): void {
    const { journalReaders } = this;
    if (journalReaders[reader] === on) return;
    this.takeJournal();
    journalReaders[reader] = on;
    const isNeeded = Object.values(journalReaders).includes(true);
    this.engine.setSetting(Setting.Journal, isNeeded ? 1 : 0);
  }

  /**
   * Passes the writes to these slots (one bit for each) to `onWrites`, from now on; or stops that. "memory" and "flushed"
   * say why they are not known.
   */
  setSlotStream(
    onWrites: ((bytes: Uint8Array | "memory" | "flushed") => void) | undefined,
    slots: Uint8Array = new Uint8Array(0),
  ): void {
    this.setJournalReader("slots", onWrites !== undefined);
    this.slotStream = onWrites && { onWrites, slots };
  }

  get feedsReplicas(): boolean {
    return this.journalReaders.replicas;
  }

  /** Adds a command that changes no data to the replication stream, but not to the append-only file. */
  sendToReplicas(database: number, command: Uint8Array): void {
    const { engine, journalReaders } = this;
    if (!journalReaders.file || engine.frameWord(Frame.InsideExec) !== 0) {
      engine.journalAppend(database, command);
      return;
    }
    this.takeJournal();
    // Without a SELECT, which the append-only file would miss.
    engine.journalAppend(-1, command);
    this.passJournal(false);
  }

  /**
   * Called after FLUSHALL and before its reply: a client that has the reply must not find the old data in the RDB file
   * again. Inside EXEC more commands follow, and a replica does not know yet up to which offset it has applied the
   * stream. In both cases the file is handled in a later turn.
   */
  onFlushed(isInsideExec: boolean): void {
    this.cluster?.onFlushed();
    if (isInsideExec || this.replication.isReplica) {
      this.modules.system.soon(() => this.persistence.onFlushed());
    } else this.persistence.onFlushed();
  }

  /**
   * Passes the journal to replication and to the append-only file. Called before anything reads the replication offset.
   */
  takeJournal(): void {
    if (this.engine.journalLength > 0) this.passJournal(true);
  }

  private passJournal(toFile: boolean): void {
    const { engine, journalReaders } = this;
    const { hasTargets } = engine.scripts;
    engine.scripts.hasTargets = false;
    const partFor = (target: JournalTarget): Uint8Array =>
      hasTargets ? journalFor(target, engine.journalView()) : engine.journalView();
    this.replication.onJournal(partFor(JournalTarget.Replicas));
    if (toFile && journalReaders.file) this.appendOnly.onJournal(partFor(JournalTarget.File));
    this.slotStream?.onWrites(engine.journalOfSlots(this.slotStream.slots));
    engine.clearJournal();
    const { current } = this.execution;
    if (current !== undefined) current.writeOffset = this.replication.writtenOffset;
  }

  // Facts for INFO.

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

  /** Returns the id of a top-level command by its own name; `Command.None` if there is none. */
  commandIdOf(name: string): Command {
    const id = this.rows.findIndex((row) => row?.fullName === name);
    return id < 0 ? Command.None : id;
  }
}
