/**
 * The replica's side of a full synchronization: stores, checks and loads the primary's RDB file. Used by `Upstream`.
 */
import { Gate } from "../../../assembly/settings.ts";
import type { LoadFailure } from "../../engine/load-failure.ts";
import type { BareNode } from "../bare-node.ts";
import { hasCheckedLog } from "../persistence/aof-directory.ts";
import type { AppendOnly } from "../persistence/append-only.ts";
import type { SnapshotFile, SnapshotFiles, SnapshotSource } from "../persistence/files.ts";
import { type DatasetLoader, historyOf, type LoadOutcome } from "../persistence/loader.ts";
import type { Persistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { humanBytes } from "../stats/format.ts";
import { bytesAtMost, copyOldData, isMuchMore } from "./old-data.ts";

type Loaded = Extract<LoadOutcome, { ok: true }>;

export interface ReplicaSyncEvents {
  /** Called when the data set is loaded and available. The stream continues in `database`. */
  onLoaded(linkId: number, database: number, leftOutKeys: number): void;
  onFailed(linkId: number, reason: string): void;
  /** Called when the old data was deleted but the new data could not be loaded completely. */
  onDataLost(reason: string): void;
  /**
   * Called before the files of the old data are replaced. `keys` is the number of keys in the new data set. Returns
   * false if those files must stay, which fails the synchronization.
   */
  onReplacing(hadKeys: boolean, keys: number): boolean;
}

const cannotSetAside =
  "its own files must first be set aside, which has failed. Make room on its disk, or see its log";

/**
 * Receives an RDB file from our primary, and keeps the old data until it is clear that the new data can be loaded:
 *
 *   1. The RDB data is written to a temporary file and validated by a dry run. The old data is still served.
 *   2. If the new data may not fit into memory, the old data is saved to a file, to be restored if the load fails.
 *   3. The databases are emptied and the new file is loaded. Clients get -LOADING errors in the meantime.
 *   4. The new file replaces the node's RDB file, so that a restart finds it.
 *
 * With `repl-diskless-load on-empty-db` and no existing data, the RDB data is loaded as it arrives. With `swapdb` it is
 * loaded alongside the old data, which is kept if the load fails. If the old data is an earlier state of the same
 * replication history, clients may read it during that load.
 */
export class ReplicaSync {
  private linkId = 0;
  private file: SnapshotFile | undefined;
  /** True if the file is kept after the load. */
  private keepsFile = false;
  /**
   * The target of a diskless load: the live databases, or separate ones ("aside"). Undefined if no diskless load is
   * running.
   */
  private directly: "into the databases" | "aside" | undefined;
  /** True if the last data set did not fit into memory alongside the old one. */
  private lacksMemory = false;
  /**
   * Whether the databases held any data when they were emptied for the current load. Undefined until they are emptied.
   */
  private flushed: "data" | "nothing" | undefined;
  private oldData: SnapshotFile | undefined;
  /** True while `oldData` is being written. */
  private isCopying = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly files: SnapshotFiles;
      readonly loader: DatasetLoader;
      readonly snapshots: Snapshots;
      readonly persistence: Persistence;
      readonly appendOnly: AppendOnly;
      readonly events: ReplicaSyncEvents;
      /** Returns true if the data that arrives is a later state of the data that we have. */
      readonly isSameHistory: () => boolean;
    },
  ) {}

  begin(linkId: number, length: number | null): void {
    this.abort();
    this.linkId = linkId;
    const diskless = this.node.configuration.get("repl-diskless-load");
    const isAside = diskless === "swapdb" && !this.lacksMemory;
    const target =
      isAside || (diskless === "on-empty-db" && this.node.engine.isEmpty) ? "parser" : "disk";
    this.node.log.notice(
      length === null
        ? `MASTER <-> REPLICA sync: receiving streamed RDB from master with EOF to ${target}`
        : `MASTER <-> REPLICA sync: receiving ${length} bytes from master to ${target}`,
    );
    if (target === "disk") this.beginFile();
    else if (isAside) this.beginAside(length);
    else this.beginDirect(length);
  }

  private beginAside(length: number | null): void {
    this.logStep("Loading DB in memory");
    this.keepsFile = false;
    this.directly = "aside";
    const isReadable = this.modules.isSameHistory();
    this.node.gates.set(isReadable ? Gate.AsyncLoading : Gate.Loading, true);
    this.modules.loader.begin(length ?? 0, { aside: true });
  }

  private beginDirect(length: number | null): void {
    this.logStep("Loading DB in memory");
    this.keepsFile = false;
    this.stopSaving();
    this.directly = "into the databases";
    this.flushed = "nothing";
    this.node.gates.set(Gate.Loading, true);
    this.modules.loader.begin(length ?? 0);
  }

  private beginFile(): void {
    const { configuration } = this.node;
    const isPersistent = configuration.get("save").length > 0 || configuration.get("appendonly");
    // In a site or in durable mode, the received RDB file is not kept without save points, because the new append-only
    // file needs the disk space.
    const isSpare =
      hasCheckedLog(configuration) &&
      configuration.get("appendonly") &&
      configuration.get("save").length === 0;
    this.keepsFile = !isSpare && (isPersistent || !configuration.get("rdb-del-sync-files"));
    const { files } = this.modules;
    const path = configuration.get("dbfilename");
    const file = this.keepsFile ? files.create("sync", path) : files.createUnnamed("sync");
    if (typeof file === "string") this.modules.events.onFailed(this.linkId, file);
    else this.file = file;
  }

  chunk(bytes: Uint8Array): void {
    if (this.directly !== undefined) {
      this.modules.loader.push(bytes);
      return;
    }
    const failure = this.file?.write(bytes);
    if (failure !== undefined) this.fail(failure);
  }

  end(): void {
    const { node, modules, file, directly } = this;
    if (directly !== undefined) {
      this.directly = undefined;
      const outcome = modules.loader.finish();
      if (directly === "aside") this.finishAside(outcome);
      else if (outcome.ok && !this.beforeReplacing(false, outcome.keys)) this.fail(cannotSetAside);
      else this.finish(outcome);
      return;
    }
    if (file === undefined) return;
    if (node.engine.isEmpty) {
      this.load(file, false);
      return;
    }
    this.logStep("Checking the new data before the old data is deleted");
    const prepare = (): void => node.gates.set(Gate.AsyncLoading, true);
    const done = (outcome: LoadOutcome): void => this.onChecked(file, outcome);
    modules.loader.load(sourceOf(file), prepare, done, { check: true });
  }

  private onChecked(file: SnapshotFile, outcome: LoadOutcome): void {
    const { node } = this;
    const capacity = node.diagnostics.memoryWatch.capacityBytes;
    node.gates.set(Gate.AsyncLoading, false);
    if (!outcome.ok) {
      // Running out of memory during the check is not final: a large value may fit once the old data has been deleted.
      if (outcome.reason === "memory") this.copyAndLoad(file);
      else this.fail(outcome.detail);
      return;
    }
    const { valueBytes, keys } = outcome;
    const mostBytes = bytesAtMost(valueBytes, keys);
    if (valueBytes > capacity) {
      this.fail(
        `out of memory: it needs ${humanBytes(valueBytes)}, and this node can hold ${humanBytes(capacity)}`,
      );
    } else if (mostBytes > capacity || isMuchMore(node, valueBytes)) this.copyAndLoad(file);
    else this.load(file, mostBytes + node.engine.usedMemory <= capacity);
  }

  private copyAndLoad(file: SnapshotFile): void {
    const { node, modules } = this;
    this.logStep("Writing the old data to a temporary file, because the new data may not fit");
    this.stopSaving();
    modules.snapshots.fail("the data is being replaced");
    this.isCopying = true;
    this.oldData = copyOldData(node, modules, (failure) => {
      if (this.file !== file) return;
      this.isCopying = false;
      if (failure !== undefined) {
        node.log.warning(
          `Cannot save a temporary copy of the old data. The full sync deletes that data anyway: ${failure}`,
        );
        this.discardCopy();
      }
      this.load(file, false);
    });
  }

  private stopSaving(): void {
    this.modules.persistence.abortSave();
    this.modules.appendOnly.restart();
  }

  /**
   * Deletes the old data and loads the file. `fitsBeside` means that both data sets fit into memory at once, so the old
   * one may be freed lazily.
   */
  private load(file: SnapshotFile, fitsBeside: boolean): void {
    const { node, modules } = this;
    const prepare = (): void => {
      this.logStep("Flushing old data");
      this.flushed = node.engine.isEmpty ? "nothing" : "data";
      this.stopSaving();
      node.engine.flush(-1, fitsBeside && node.configuration.get("replica-lazy-flush"));
      node.gates.set(Gate.Loading, true);
      this.logStep("Loading DB in memory");
    };
    modules.loader.load(sourceOf(file), prepare, (outcome) => {
      if (outcome.ok) this.replaceFile(file, outcome);
      else this.returnToOldData(outcome);
    });
  }

  private replaceFile(file: SnapshotFile, outcome: Loaded): void {
    const { node, modules } = this;
    const path = node.configuration.get("dbfilename");
    const hasFiles = this.keepsFile || modules.appendOnly.isOn;
    if (hasFiles && !this.beforeReplacing(this.flushed === "data", outcome.keys)) {
      this.fail(cannotSetAside);
      return;
    }
    if (!this.keepsFile) {
      // As in Redis, also delete any existing RDB file, because its data is now outdated.
      modules.files.remove(path);
      this.finish(outcome);
      return;
    }
    modules.persistence.replaceFile(file, (failure) => {
      if (this.file !== file) return;
      this.file = undefined;
      if (failure !== undefined) node.log.warning(`Cannot replace ${path}: ${failure}`);
      this.finish(outcome);
    });
  }

  private returnToOldData(failure: LoadFailure): void {
    const { node, oldData } = this;
    if (oldData === undefined) {
      this.finish(failure);
      return;
    }
    this.logStep("Loading the old data again");
    const prepare = (): void => node.engine.flush(-1, false);
    this.modules.loader.load(sourceOf(oldData), prepare, (outcome) => {
      if (outcome.ok) this.flushed = undefined;
      this.finish(failure);
    });
  }

  /** Aborts the synchronization, whatever stage it has reached, and cleans up. */
  abort(): void {
    const { node, modules, directly, flushed } = this;
    this.file?.discard();
    this.file = undefined;
    this.directly = undefined;
    this.flushed = undefined;
    if (this.isCopying) modules.snapshots.abort();
    this.isCopying = false;
    this.discardCopy();
    modules.loader.abort();
    if (directly !== undefined) {
      node.log.warning("Internal error in RDB reading -> the file ended too early");
    }
    if (directly === "aside") this.dropAside();
    node.gates.set(Gate.AsyncLoading, false);
    node.gates.set(Gate.Loading, false);
    if (flushed === undefined) return;
    node.engine.flush(-1, false);
    // In durable mode the files must be protected even if they contain no keys, because they record a term and offset.
    modules.loader.hasLostData ||= flushed === "data" || node.configuration.get("cluster-durable");
    modules.events.onDataLost("it has no data, because loading its master's data did not complete");
  }

  /** Called on promotion to primary. Whatever is in memory is now authoritative, and may overwrite the files. */
  onPromoted(): void {
    this.beforeReplacing(false, 0);
    this.modules.loader.hasLostData = false;
  }

  private beforeReplacing(hasKeys: boolean, newKeys: number): boolean {
    const { loader, events } = this.modules;
    return events.onReplacing(hasKeys || loader.hasLostData, newKeys);
  }

  private discardCopy(): void {
    this.oldData?.discard();
    this.oldData = undefined;
  }

  private dropAside(): void {
    this.node.engine.rdbReader.drop();
    this.node.lazyFree.begin();
  }

  private finishAside(outcome: LoadOutcome): void {
    const { node } = this;
    this.lacksMemory = !outcome.ok && outcome.reason === "memory";
    if (outcome.ok) {
      this.logStep("Swapping active DB with loaded DB");
      this.stopSaving();
      if (!this.beforeReplacing(!node.engine.isEmpty, outcome.keys)) {
        this.dropAside();
        this.fail(cannotSetAside);
        return;
      }
      node.engine.rdbReader.adopt(true);
      node.lazyFree.begin();
    } else this.dropAside();
    if (this.lacksMemory) {
      node.log.warning(
        "Not enough memory to load the master's data alongside the old data ('repl-diskless-load swapdb'). " +
          "The next attempt will delete the old data first.",
      );
    }
    this.finish(outcome);
  }

  private finish(outcome: LoadOutcome): void {
    const { loader, events } = this.modules;
    if (!outcome.ok) {
      this.fail(outcome.detail);
      return;
    }
    this.flushed = undefined;
    loader.hasLostData = false;
    this.abort();
    const history = historyOf(outcome.aux, this.node.engine.databaseCount);
    events.onLoaded(this.linkId, history?.database ?? 0, loader.leftOutKeys);
  }

  private fail(reason: string): void {
    this.abort();
    this.modules.events.onFailed(this.linkId, reason);
  }

  private logStep(step: string): void {
    this.node.log.notice(`MASTER <-> REPLICA sync: ${step}`);
  }
}

/** Returns a source that leaves the file open when it is closed. */
function sourceOf(file: SnapshotFile): SnapshotSource {
  const source = file.reread();
  return { length: source.length, read: (at, max) => source.read(at, max), close: () => undefined };
}
