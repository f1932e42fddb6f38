/** Loads RDB data into the engine. Used at startup and when a replica receives its primary's data set. */
import { LoadStatus } from "../../../assembly/abi.ts";
import { latin1Text } from "../../base/bytes/bytes.ts";
import { loadChunkBytes, loadSliceMs, loadStepBytes } from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import type { Engine } from "../../engine/engine.ts";
import { type LoadFailure, loadFailure } from "../../engine/load-failure.ts";
import type { RdbReadOptions } from "../../engine/rdb-file-reader.ts";
import { OFFSET_START_MAX } from "../../replication/limits.ts";
import type { Clock } from "../clock.ts";
import { Observers } from "../observers.ts";
import type { SnapshotSource } from "./files.ts";
import { forLog } from "./hidden-keys.ts";
import { leftOutNotices, leftOutWarnings } from "./left-out.ts";
import type { Pace } from "./pace.ts";

export type LoadOutcome =
  | {
      readonly ok: true;
      readonly keys: number;
      /** Number of keys that were left out because they had expired. */
      readonly expired: number;
      /** Auxiliary fields of the file by name. */
      readonly aux: ReadonlyMap<string, string>;
      /**
       * Length of the RDB data in bytes. In an append-only file with an RDB preamble, the commands start at this
       * position.
       */
      readonly bytes: number;
      /** With the option `check`: the memory that keys and values would need. */
      readonly valueBytes: number;
    }
  | LoadFailure;

/**
 * Options for loading an RDB file. The base file of an append-only file needs `keepExpired`, because later commands in
 * the log may refer to an expired key, and such a key is not deleted on the replicas either.
 */
export interface LoadOptions extends RdbReadOptions {
  /**
   * Keeps the function libraries that are already loaded. A library that is also in the file causes an error unless
   * `merge` is set.
   */
  readonly keepLibraries?: boolean;
}

/** The function libraries, which are a part of every RDB file. */
export interface LibraryStore {
  /** RDB records of all libraries. */
  readonly records: Uint8Array;
  /** Replaces all libraries with the given source codes. Returns log lines about any libraries that cannot be used. */
  replace(codes: readonly Uint8Array[]): string[];
  /** Adds libraries from their source codes, either all or none. Returns an error message on failure. */
  restore(
    codes: readonly Uint8Array[],
    policy: "append" | "replace",
    limits: "none",
  ): string | undefined;
}

/** Progress of a load, for INFO. */
export interface LoadProgress {
  readonly startedMs: number;
  readonly totalBytes: number;
  readonly loadedBytes: number;
  /** `used-mem` of the file: memory that the server used when it was saved. */
  readonly memoryAtSave: number;
}

/**
 * Loads an RDB file into the engine, whose databases must be empty. Either a source is read in slices between turns of
 * the event loop (`load`), or chunks are passed in as they arrive (`begin`, `push`, `finish`).
 */
export class DatasetLoader {
  /** Notified with the auxiliary fields of each RDB file that was actually loaded, as opposed to only checked. */
  readonly loaded = new Observers<ReadonlyMap<string, string>>();
  private startedMs = 0;
  private totalBytes = 0;
  private loadedBytes = 0;
  private active = false;
  /** Incremented by each load, so that slices of an aborted one stop. */
  private generation = 0;
  private status = LoadStatus.More;
  private aux: ReadonlyMap<string, string> | undefined;
  /** The last three digits of the file's signature. */
  private version = "";
  private options: LoadOptions = {};
  /** Number of keys that the last load skipped because their types are not supported. */
  leftOutKeys = 0;
  /**
   * True if a replica deleted its data for a load that then failed. Its files are now its only copy, and must not be
   * overwritten.
   */
  hasLostData = false;

  constructor(
    private readonly modules: {
      readonly engine: Engine;
      readonly clock: Clock;
      readonly log: Logger;
      readonly soon: (action: () => void) => void;
      /** Called when the load has added deletions of skipped keys to the journal. */
      readonly onJournal: () => void;
      readonly pace?: Pace;
      readonly libraries: LibraryStore;
    },
  ) {}

  /** The function libraries as RDB records, for every file that is saved or sent to a replica. */
  get functions(): Uint8Array {
    return this.modules.libraries.records;
  }

  get loading(): boolean {
    return this.active;
  }

  /**
   * True during a load that leaves the current data set untouched, because it only checks the file or loads into
   * separate databases.
   */
  get leavesData(): boolean {
    return this.active && (this.options.aside === true || this.options.check === true);
  }

  get progress(): LoadProgress {
    return {
      startedMs: this.startedMs,
      totalBytes: this.totalBytes,
      loadedBytes: this.loadedBytes,
      memoryAtSave: Number(this.aux?.get("used-mem") ?? 0),
    };
  }

  begin(totalBytes: number, options: LoadOptions = {}): void {
    this.resetProgress(totalBytes);
    this.options = options;
    this.modules.engine.rdbReader.begin(this.startedMs, options);
  }

  private resetProgress(totalBytes: number): void {
    this.generation++;
    this.startedMs = this.modules.clock.nowMs();
    this.totalBytes = totalBytes;
    this.loadedBytes = 0;
    this.status = LoadStatus.More;
    this.aux = undefined;
    this.options = {};
    this.active = true;
  }

  /** Loads the next chunk. Returns false when the file has ended or is invalid; `finish` returns which. */
  push(chunk: Uint8Array): boolean {
    if (this.status !== LoadStatus.More) return false;
    if (this.loadedBytes === 0) this.version = latin1Text(chunk.subarray(6, 9));
    this.loadedBytes += chunk.length;
    const { engine, onJournal, pace } = this.modules;
    const keysBefore = engine.rdbReader.keys;
    this.status = engine.rdbReader.push(chunk);
    if (this.options.check === true) return this.status === LoadStatus.More;
    pace?.afterLoading(engine.rdbReader.keys - keysBefore);
    if (engine.journal.length > 0) onJournal();
    if (this.aux === undefined) this.logFileFacts();
    return this.status === LoadStatus.More;
  }

  /**
   * Ends the load after the last chunk and returns its result. If the file was invalid, the caller must flush the
   * databases.
   */
  finish(): LoadOutcome {
    const { engine, log } = this.modules;
    const { status } = this;
    const aux = engine.rdbReader.aux();
    const keys = engine.rdbReader.keys;
    const expired = engine.rdbReader.expiredKeys;
    const functions = engine.rdbReader.functions();
    const found = engine.rdbReader.leftOut();
    const leftOut = { ...found, keys: found.keys.map((key) => forLog(log, key)) };
    const facts = { version: this.version, offset: engine.rdbReader.bytes };
    const fault = forLog(log, engine.rdbReader.fault());
    engine.rdbReader.end();
    this.active = false;
    if (status !== LoadStatus.Done) return loadFailure(status, { ...facts, fault });
    if (functions === undefined) return loadFailure(LoadStatus.OutOfMemory, { ...facts, fault });
    const { valueBytes } = engine.rdbReader;
    const outcome = { ok: true, keys, expired, aux, bytes: facts.offset, valueBytes } as const;
    if (this.options.check === true) return outcome;
    this.leftOutKeys = leftOut.unknownValues;
    if (this.options.keepLibraries === true) {
      const detail = this.modules.libraries.restore(
        functions,
        this.options.merge ? "replace" : "append",
        "none",
      );
      if (detail !== undefined) return { ok: false, reason: "corrupt", detail };
    } else {
      for (const line of this.modules.libraries.replace(functions)) log.warning(line);
    }
    for (const line of leftOutNotices(leftOut)) log.notice(line);
    for (const line of leftOutWarnings(leftOut)) log.warning(line);
    const empty = leftOut.emptyKeys > 0 ? `, empty keys skipped: ${leftOut.emptyKeys}` : "";
    log.notice(`Done loading RDB, keys loaded: ${keys}, keys expired: ${expired}${empty}.`);
    this.loaded.notify(aux);
    return outcome;
  }

  /** Stops the current load. */
  abort(): void {
    if (!this.active) return;
    this.generation++;
    this.active = false;
    this.modules.engine.rdbReader.end();
  }

  /**
   * Loads the whole source, starting in a later turn. `prepare` is called first, and the first slice is read in the
   * same turn, so that no client gets a -LOADING error for a file that fits in one slice. `done` is called at the end.
   * The source is closed even if the load is stopped.
   */
  load(
    source: SnapshotSource,
    prepare: () => void,
    done: (outcome: LoadOutcome) => void,
    options: LoadOptions & { readonly firstSliceMs?: number } = {},
  ): void {
    this.resetProgress(source.length);
    this.options = options;
    const { generation } = this;
    const slice = (): void => {
      if (generation !== this.generation) {
        source.close();
        return;
      }
      if (this.loadedBytes === 0) {
        prepare();
        this.modules.engine.rdbReader.begin(this.startedMs, options);
      }
      const sliceMs = this.loadedBytes === 0 ? (options.firstSliceMs ?? loadSliceMs) : loadSliceMs;
      if (this.readSlice(source, sliceMs)) {
        this.modules.soon(slice);
        return;
      }
      source.close();
      done(this.finish());
    };
    this.modules.soon(slice);
  }

  /** Loads the whole source before it returns. */
  loadNow(source: SnapshotSource, options: LoadOptions = {}): LoadOutcome {
    this.begin(source.length, options);
    for (;;) {
      const chunk = source.read(this.loadedBytes, loadChunkBytes);
      if (chunk.length === 0 || !this.push(chunk)) break;
    }
    source.close();
    return this.finish();
  }

  /** Reads for up to `sliceMs`. Returns false at the end. */
  private readSlice(source: SnapshotSource, sliceMs: number): boolean {
    const { clock, pace } = this.modules;
    const until = clock.monotonicMs() + sliceMs;
    const paced = this.options.check === true ? undefined : pace?.loadBytes(loadStepBytes);
    const stepBytes = paced ?? loadStepBytes;
    do {
      const chunk = source.read(this.loadedBytes, stepBytes);
      if (chunk.length === 0 || !this.push(chunk)) return false;
    } while (clock.monotonicMs() < until);
    return true;
  }

  /** Logs the same facts about the file as Redis, once these fields have been read. */
  private logFileFacts(): void {
    const { engine, log } = this.modules;
    const aux = engine.rdbReader.aux();
    const version = aux.get("valkey-ver") ?? aux.get("redis-ver");
    if (version === undefined && this.status === LoadStatus.More) return;
    this.aux = aux;
    if (version !== undefined) log.notice(`Loading RDB produced by version ${version}`);
    const created = Number(aux.get("ctime"));
    if (aux.has("ctime")) {
      const age = Math.floor(this.startedMs / 1000) - created;
      log.notice(`RDB age ${Math.max(0, age)} seconds`);
    }
    const memory = Number(aux.get("used-mem"));
    if (aux.has("used-mem")) {
      log.notice(`RDB memory usage when created ${(memory / 1048576).toFixed(2)} Mb`);
    }
  }
}

/**
 * Returns the replication ID, offset and selected database from a file's auxiliary fields, or null if they are missing
 * or invalid. `databases` is this server's number of databases. As in Redis, a selected database beyond that range is
 * replaced by 0.
 */
export function historyOf(
  aux: ReadonlyMap<string, string>,
  databases: number,
): { readonly replid: string; readonly offset: number; readonly database: number } | null {
  const replid = aux.get("repl-id") ?? "";
  const offset = Number(aux.get("repl-offset") ?? Number.NaN);
  if (!/^[0-9a-f]{40}$/.test(replid) || !Number.isSafeInteger(offset)) return null;
  if (offset < 0 || offset > OFFSET_START_MAX) return null;
  const database = Number(aux.get("repl-stream-db") ?? 0);
  const exists = Number.isInteger(database) && database >= 0 && database < databases;
  return { replid, offset, database: exists ? database : 0 };
}
