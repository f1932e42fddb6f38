/** Distributes the journal, the engine's stream of write commands, to the components that consume it. */
import { Frame, JournalTarget, Region } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import type { Engine } from "../../engine/engine.ts";
import type { QuietLineage } from "../../persistence/stream-index.ts";
import type { Client } from "../clients/client.ts";
import type { ClientRegistry } from "../clients/registry.ts";
import type { NodeModules } from "../modules.ts";
import { ReplyBarrier } from "./reply-barrier.ts";
import { journalFor } from "./targets.ts";

/** The replication stream, to which the journaled writes are appended. `NodeReplication` implements it. */
export interface ReplicationStream {
  readonly isReplica: boolean;
  /** A client has changed the data of this replica of a site. */
  readonly hasClientWrites: boolean;
  readonly replicationId: string;
  /** The replication offset after everything written so far, including what is still in the engine's journal. */
  readonly writtenOffset: number;
  /** The same without the journal. */
  readonly streamOffset: number;
  /** Whose stream the data has. Undefined if that is not known exactly. */
  readonly lineage: QuietLineage | undefined;
  /** The database that the stream has selected. */
  readonly streamDatabase: number;
  /** Called when the engine holds journal bytes: they must be taken at the end of this turn. */
  onJournalWaiting(): void;
  /** Receives journal bytes: whole commands and whole transactions. The view is valid only during the call. */
  onJournal(bytes: Uint8Array): void;
  /**
   * Sends replicas what their sockets accept now, without waiting for the end of the turn. Called before the process
   * ends (flushSlavesOutputBuffers) or blocks.
   */
  flushReplicas(): void;
}

/** The stream of a node without replication. */
const noStream: ReplicationStream = {
  isReplica: false,
  hasClientWrites: false,
  replicationId: "",
  writtenOffset: 0,
  streamOffset: 0,
  lineage: undefined,
  streamDatabase: 0,
  onJournalWaiting: () => undefined,
  onJournal: () => undefined,
  flushReplicas: () => undefined,
};

interface FileReader {
  /** `isStream` is false if the replicas get other bytes. */
  onJournal(bytes: Uint8Array, isStream: boolean): void;
}

interface SlotReader {
  /** One bit for each slot. */
  readonly slots: Uint8Array;
  /** Receives the writes to these slots. "memory" and "flushed" say why they are not known. */
  readonly onWrites: (bytes: Uint8Array | "memory" | "flushed") => void;
}

/**
 * Takes the engine's record of writes out of its memory, and passes it to its readers: the replicas, the append-only
 * file, and a migration of slots. While nobody reads it, the engine does not write it.
 */
export class Journal {
  readonly barrier: ReplyBarrier;
  /** True while the journal goes to replicas. */
  feedsReplicas = false;
  /** Only in the durable mode: called when writes have been passed to the readers. */
  onTaken: (() => void) | undefined;
  /** Only in the durable mode: called before the journal is passed on, while `streamOffset` is that of its start. */
  beforeTaken: (() => void) | undefined;
  /** Only while replicas are lazy: called after commands of a client have run, whether or not they wrote. */
  onCommandsRun: (() => void) | undefined;
  /** Only `streamTo` changes it. */
  stream = noStream;
  private file: FileReader | undefined;
  private slotReader: SlotReader | undefined;
  private isSuspended = false;
  private readonly engine: Engine;

  constructor(
    { engine, clock }: NodeModules,
    private readonly clients: ClientRegistry,
  ) {
    this.engine = engine;
    this.barrier = new ReplyBarrier(clock, clients, () => this.take());
  }

  // Readers. Each begins and ends with an empty journal.

  /** Called once. The stream gets all bytes, also those that are written only for other readers. */
  streamTo(replication: ReplicationStream): void {
    this.stream = replication;
  }

  setFeedsReplicas(on: boolean): void {
    if (on === this.feedsReplicas) return;
    this.take();
    this.feedsReplicas = on;
    this.applyReaders();
  }

  setFile(file: FileReader | undefined): void {
    if (file === this.file) return;
    this.take();
    this.file = file;
    this.applyReaders();
  }

  setSlotReader(reader: SlotReader | undefined): void {
    if (reader === this.slotReader) return;
    this.take();
    this.slotReader = reader;
    this.applyReaders();
  }

  /** While the node replays its own files, the readers have those writes already and must not get them again. */
  setSuspended(on: boolean): void {
    this.take();
    this.isSuspended = on;
    this.applyReaders();
  }

  private applyReaders(): void {
    const isRead = this.feedsReplicas || this.file !== undefined || this.slotReader !== undefined;
    this.engine.setSetting(Setting.Journal, isRead && !this.isSuspended ? 1 : 0);
  }

  // Bytes.

  /**
   * Called when the engine holds journal bytes: they are taken at the end of the turn, or now if there are many.
   * `client` is the one that may have written them.
   */
  schedule(client?: Client): void {
    const { engine } = this;
    // The offset is known only when the commands that replicas do not get have been removed.
    const length = engine.memory.frame[Frame.JournalLength]!;
    if (length >= Region.FlushAt || engine.scripts.hasTargets) this.take();
    else this.stream.onJournalWaiting();
    if (client === undefined) return;
    client.writeOffset = this.stream.writtenOffset;
    this.barrier.noteWriter(client);
  }

  /** Adds a command that changes no data to the replication stream, but not to the append-only file. */
  sendToReplicas(database: number, command: Uint8Array): void {
    const { engine } = this;
    if (this.file === undefined || engine.frameWord(Frame.InsideExec) !== 0) {
      engine.journal.append(database, command);
      return;
    }
    this.take();
    // Without a SELECT, which the append-only file would miss.
    engine.journal.append(-1, command);
    this.pass(false);
  }

  /**
   * Passes the journal to replication and to the append-only file. Called before anything reads the replication offset.
   */
  take(): void {
    if (this.engine.memory.frame[Frame.JournalLength] !== 0) this.pass(true);
  }

  private pass(toFile: boolean): void {
    const { engine } = this;
    const { hasTargets } = engine.scripts;
    engine.scripts.hasTargets = false;
    this.beforeTaken?.();
    const bytes = engine.journal.view();
    this.stream.onJournal(hasTargets ? journalFor(JournalTarget.Replicas, bytes) : bytes);
    if (toFile)
      this.file?.onJournal(hasTargets ? journalFor(JournalTarget.File, bytes) : bytes, !hasTargets);
    this.slotReader?.onWrites(engine.slots.journalOf(this.slotReader.slots));
    engine.journal.clear();
    this.onTaken?.();
    const current = this.clients.call.client;
    if (current !== undefined) current.writeOffset = this.stream.writtenOffset;
  }
}
