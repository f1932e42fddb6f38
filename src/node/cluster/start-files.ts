/**
 * Collects the facts from which `src/persistence/recovery.ts` decides whether a cluster node's data files are complete,
 * damaged or restored, and maintains the record of those files in nodes.conf. If the files might still be needed, a
 * copy is kept before another node's data replaces them.
 */

import { NodeFlag } from "../../cluster/bus/message.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { type FileRecord, parseRecord } from "../../persistence/file-record.ts";
import { ownerOf } from "../../persistence/position-markers.ts";
import {
  type FileFacts,
  isLoss,
  isRestore,
  judgeFiles,
  type Worth,
} from "../../persistence/recovery.ts";
import type { NodeModules } from "../modules.ts";
import type { DataFiles } from "../persistence/data-files.ts";

export interface StartFilesModules {
  readonly files: DataFiles;
  readonly isInSite: boolean;
  readonly queries: ClusterQueries;
  /** Saves nodes.conf, including the record of the data files (`FileRecord`). */
  readonly save: (when: "now" | "later") => void;
}

export class StartFiles {
  record: FileRecord;
  worth: Worth = judgeFiles({ record: {} });
  /** The facts about the data files as they were before they were loaded. */
  private facts: FileFacts = { record: {} };
  private servedFrom: number | undefined;
  private isLoaded = false;
  /** True once it has been decided whether to keep a safety copy of the files that the node started with. */
  private isSettled = false;
  /**
   * If set, the reason to keep a safety copy of the files before a full synchronization overwrites them. A partial
   * synchronization needs no copy, because the files lose nothing.
   */
  private keptFor: string | undefined;

  constructor(
    private readonly node: NodeModules,
    config: ClusterConfig | null,
    private readonly modules: StartFilesModules,
  ) {
    this.record = parseRecord(config?.fileVariables);
    const own = NodeFlag.myself | NodeFlag.primary;
    const isPrimary = config?.nodes.some(({ flags }) => (flags & own) === own);
    if (modules.isInSite && isPrimary && config?.sharedHistory)
      this.servedFrom = config.sharedOffset ?? 0;
  }

  /** True if an operator has restored the data files since the last shutdown. */
  get isRestored(): boolean {
    return isRestore(this.worth.kind) && this.worth.kind !== "stillRestored";
  }

  /** Examines the data files before they are loaded, and returns whether they are complete, damaged or restored. */
  inspect(): Worth {
    const { node, record, servedFrom } = this;
    const { files, isInSite, save } = this.modules;
    const isOn = node.configuration.get("appendonly");
    const hasDigests = record.stop !== undefined || record.restoredFrom !== undefined;
    const rdb = hasDigests ? files.describe("rdb") : undefined;
    const aof = hasDigests && isOn ? files.describe("aof") : undefined;
    const folder = aof && files.describeFolder();
    this.facts = { record, isInSite, rdb, aof, folder, servedFrom };
    this.servedFrom = undefined;
    this.isLoaded = false;
    const { kind } = this.judge(
      isOn && files.modifiedMs("aof") === undefined ? "missing" : undefined,
    );
    const isOtherRdb = rdb !== undefined && rdb.digest !== record.stop?.rdb;
    if (kind === "restoredLog" && isOtherRdb)
      node.log.warning(
        "The RDB file has changed since the last shutdown, as has the append-only file. " +
          "With 'appendonly yes', only the append-only file is loaded.",
      );
    if (kind === "whole" && (rdb?.modifiedMs ?? 0) > (record.stop?.timeMs ?? 0))
      node.log.warning(
        "The RDB file was rewritten after the last shutdown with the same content, " +
          "so this is not treated as a restore. To restore it, use 'atoll restore'.",
      );
    // Loading repairs damaged files, and the next start would mistake that change for a restore. So replace the
    // shutdown record with the flag for possibly incomplete files. A durable node is exempt: neither a repair nor a
    // restore gives its data precedence, and it must keep the record until its file is marked as invalid.
    const wasDamaged = kind === "changed";
    const mustRecord = record.stop ? isLoss(kind) : wasDamaged && servedFrom !== undefined;
    if (mustRecord && !node.configuration.get("cluster-durable")) {
      this.record = { isInDoubt: true, wasDamaged };
      save("now");
    }
    return this.worth;
  }

  /**
   * Assesses the data files, given what loading has found in the append-only file. Called before anything is appended
   * to them.
   */
  judge(log: FileFacts["log"]): Worth {
    const { hardState } = this.modules.queries.config();
    const copy = hardState && {
      ...hardState,
      owner: ownerOf(this.modules.queries.myId, hardState.shard),
    };
    if (typeof log === "object") this.recognizeRepairedLog();
    this.worth = judgeFiles({ ...this.facts, log, copy });
    // This durable node is about to append to its files. Drop the shutdown record now, so that a start after a crash
    // does not compare the changed files with it.
    const { position, kind } = this.worth;
    if (position !== undefined && kind !== "forgetful" && this.record.stop !== undefined) {
      this.record = {};
      this.modules.save("now");
    }
    return this.worth;
  }

  /** The length of the last append-only file at the last clean shutdown. No write of this node lies beyond it. */
  get stoppedBytes(): number | undefined {
    return this.record.stop?.folder?.files.at(-1)?.bytes;
  }

  /** If the load has cut off all that was appended after the shutdown, the log counts as unchanged. */
  private recognizeRepairedLog(): void {
    const { record, aof, rdb } = this.facts;
    const { stop } = record;
    if (stop === undefined || aof?.digest === stop.aof) return;
    const isSameRdb = rdb === undefined || rdb.digest === stop.rdb;
    if (isSameRdb && this.modules.files.describe("aof")?.digest === stop.aof)
      this.facts = { ...this.facts, aof: { digest: stop.aof, modifiedMs: stop.timeMs } };
  }

  /**
   * Logs the assessment of the data files and updates their record. Called after loading, which may have created or
   * truncated files.
   */
  onLoaded(): void {
    const { node, isRestored } = this;
    const { kind, reason } = this.worth;
    const { files, isInSite, queries, save } = this.modules;
    const { isPrimary, isReturning } = queries;
    const hadStop = this.record.stop !== undefined;
    if (reason !== "") node.log.warning(`${reason}.`);
    this.isLoaded = true;
    this.isSettled = node.engine.isEmpty;
    const loaded = node.configuration.get("appendonly") ? "aof" : "rdb";
    this.record = {
      restoredFrom: isRestore(kind) ? files.describe(loaded)?.digest : undefined,
      isInDoubt: isLoss(kind) && isReturning,
      wasDamaged: kind === "changed" && isReturning,
    };
    // Outside a site, saving the record can wait: no replica can get ahead of our files before the `historyShared`
    // event saves nodes.conf anyway.
    if (!isRestored && (hadStop || this.record.isInDoubt))
      save(isInSite || this.record.isInDoubt ? "now" : "later");
    if (!isPrimary && (isReturning || isRestored)) this.onReplaced();
    if (!isPrimary || !isRestored || node.configuration.get("cluster-durable")) return;
    node.log.warning(
      "The data files were replaced after the last shutdown. This counts as a restore: the replicas get this data.",
    );
  }

  /** Clears the flag that marks the data files as possibly incomplete. Called when the node begins to serve clients. */
  endDoubt(): void {
    if (!this.isLoaded || !this.record.isInDoubt) return;
    this.record = { ...this.record, isInDoubt: false, wasDamaged: false };
    this.modules.save("later");
  }

  /**
   * Called if this node turns out to be a replica before it has served the data from its files. Keeps a safety copy of
   * files that an operator may have restored.
   */
  onReplaced(): void {
    if (isRestore(this.worth.kind)) {
      this.keep(
        "The data files were replaced after the last shutdown, but another node is the master",
      );
    } else if (this.worth.kind !== "whole") {
      this.keep(
        "Another node has taken over. This node has no record of a clean shutdown with these data files, " +
          "so it does not know whether they were restored from a backup",
      );
    }
  }

  /** Keeps a safety copy of the data files when this primary hands over to a replica with newer data. */
  onHandOver(): void {
    this.keep(
      "A replica has newer data than this node's files, and it is not known whether they were restored from a backup",
    );
  }

  /**
   * Called with true before a full synchronization replaces the data files, and with false once the node has
   * synchronized. Only the first case makes the pending safety copy.
   */
  onSynchronizing(isCopy: boolean): void {
    if (this.keptFor !== undefined && isCopy) this.modules.files.keep(this.keptFor);
    this.keptFor = undefined;
  }

  private keep(why: string): void {
    if (!this.isLoaded || this.isSettled) return;
    this.isSettled = true;
    // In a site, the synchronization decides by the histories. Restored files are kept whatever history they name.
    if (this.modules.files.setsAside && !isRestore(this.worth.kind)) return;
    if (this.worth.point !== undefined && "ancestors" in this.worth.point) this.keptFor = why;
    else this.modules.files.keep(why);
  }

  /**
   * Records the state of the data files at shutdown, after their last write. If the node stops while loading, it has
   * not touched them, and the old record stays. `isLogStale` is true if the append-only file has not kept up with the
   * data, for example because it is switched off.
   */
  onStopped(isLogStale: boolean): void {
    if (!this.isLoaded) return;
    const { files, isInSite, queries } = this.modules;
    const { kind } = this.worth;
    const rdb = files.describe("rdb");
    const aof = files.describe("aof");
    const folder = isInSite ? files.describeFolder() : undefined;
    // The recorded shutdown time must not precede the files' modification times, and a file server's clock may be ahead
    // of ours.
    const nowMs = Math.floor(this.node.clock.nowMs());
    const timeMs = Math.max(nowMs, rdb?.modifiedMs ?? 0, aof?.modifiedMs ?? 0);
    // The files look unchanged since a restore, but the node has served since then. So its append-only file may have
    // been truncated back to the restored state.
    const mayBeCutBack = kind === "stillRestored" && this.facts.servedFrom !== undefined;
    const keepsDoubt = queries.isReturning && (kind === "recent" || isLoss(kind) || mayBeCutBack);
    this.record = {
      restoredFrom: this.record.restoredFrom,
      stop: { rdb: rdb?.digest ?? "", aof: aof?.digest ?? "", timeMs, folder },
      isInDoubt: isInSite && (keepsDoubt || (isLogStale && aof !== undefined)),
      wasDamaged: this.record.wasDamaged,
    };
  }
}
