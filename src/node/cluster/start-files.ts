/**
 * Collects the facts about a cluster node's files for `src/persistence/recovery.ts`, and keeps their record in nodes.conf.
 * Files whose worth is in doubt are kept when other data replaces them.
 */

import { NodeFlag } from "../../cluster/bus/message.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import { type FileRecord, parseRecord } from "../../persistence/file-record.ts";
import { ownerOf } from "../../persistence/position-marks.ts";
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
  /** Saves nodes.conf, with the record. */
  readonly save: (when: "now" | "later") => void;
}

export class StartFiles {
  record: FileRecord;
  worth: Worth = judgeFiles({ record: {} });
  /** Those of the files before the load. */
  private facts: FileFacts = { record: {} };
  private servedFrom: number | undefined;
  private isLoaded = false;
  /** True once a copy was made, or when none is needed. */
  private isSettled = false;
  /** Why the files must be kept if all data is copied. While the node continues from them, they lose nothing. */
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

  /** An operator has put the files there since the last stop. */
  get isRestored(): boolean {
    return isRestore(this.worth.kind) && this.worth.kind !== "stillRestored";
  }

  /** Called before the load. */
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
      node.log.warning("The RDB file has changed, too. With 'appendonly yes' it is not loaded.");
    if (kind === "whole" && (rdb?.modifiedMs ?? 0) > (record.stop?.timeMs ?? 0))
      node.log.warning(
        "The RDB file was written again, but has not changed. That is no restore: use 'atoll restore'.",
      );
    // The load repairs files, which the next start would take for a restore. A durable copy wins by neither, and it must
    // keep the record until its file says that it is void.
    if (record.stop && isLoss(kind) && !node.configuration.get("cluster-durable")) {
      this.record = { isInDoubt: true };
      save("now");
    }
    return this.worth;
  }

  /** Called with the facts of the loaded files, before they grow. */
  judge(log: FileFacts["log"]): Worth {
    const { hardState } = this.modules.queries.config();
    const copy = hardState && { ...hardState, owner: ownerOf(this.modules.queries.myId) };
    this.worth = judgeFiles({ ...this.facts, log, copy });
    // A copy that continues its own files must not let a crash compare them with the record of the stop.
    const { position, kind } = this.worth;
    if (position !== undefined && kind !== "forgetful" && this.record.stop !== undefined) {
      this.record = {};
      this.modules.save("now");
    }
    return this.worth;
  }

  /** Called after the load, which may have created or cut files. */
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
    };
    // Outside of a site that can wait: no replica gets ahead of the files before the save of `historyShared`.
    if (!isRestored && (hadStop || this.record.isInDoubt))
      save(isInSite || this.record.isInDoubt ? "now" : "later");
    if (!isPrimary && (isReturning || isRestored)) this.onReplaced();
    if (!isPrimary || !isRestored || node.configuration.get("cluster-durable")) return;
    node.log.warning(
      "The data files were replaced after the last shutdown. This counts as a restore: the replicas get this data.",
    );
  }

  /** Called when the node begins to serve. */
  endDoubt(): void {
    if (!this.isLoaded || !this.record.isInDoubt) return;
    this.record = { ...this.record, isInDoubt: false };
    this.modules.save("later");
  }

  /** Called when this node is a replica before it has served the data of its files. */
  onReplaced(): void {
    if (isRestore(this.worth.kind)) {
      this.keep(
        "The data files were replaced after the last shutdown, but another node is the master",
      );
    } else if (this.worth.kind !== "whole") {
      this.keep(
        "Another node has taken over. Without a shutdown, it is not known whether the data files were restored",
      );
    }
  }

  /** Called when a replica should take over. */
  onHandOver(): void {
    this.keep(
      "A replica has later data than the files, and it is not known whether they were restored",
    );
  }

  /** Called before a copy of all data replaces the files, and when the node has continued from them. */
  onSynchronizing(isCopy: boolean): void {
    if (this.keptFor !== undefined && isCopy) this.modules.files.keep(this.keptFor);
    this.keptFor = undefined;
  }

  private keep(why: string): void {
    if (!this.isLoaded || this.isSettled) return;
    this.isSettled = true;
    if (this.worth.point !== undefined && "ancestors" in this.worth.point) this.keptFor = why;
    else this.modules.files.keep(why);
  }

  /**
   * Called when the files are written for the last time. A stop during the load has not touched them. `isLogStale` is true
   * if the append-only file has not followed the data, for example because it is switched off.
   */
  onStopped(isLogStale: boolean): void {
    if (!this.isLoaded) return;
    const { files, isInSite, queries } = this.modules;
    const { kind } = this.worth;
    const [rdb, aof] = [files.describe("rdb"), files.describe("aof")];
    const folder = isInSite ? files.describeFolder() : undefined;
    // The clock of a file server may be ahead of ours.
    const nowMs = Math.floor(this.node.clock.nowMs());
    const timeMs = Math.max(nowMs, rdb?.modifiedMs ?? 0, aof?.modifiedMs ?? 0);
    // The node has served since the restore, so its log may have been cut back to the restored state.
    const mayBeCutBack = kind === "stillRestored" && this.facts.servedFrom !== undefined;
    const keepsDoubt = queries.isReturning && (kind === "recent" || isLoss(kind) || mayBeCutBack);
    this.record = {
      restoredFrom: this.record.restoredFrom,
      stop: { rdb: rdb?.digest ?? "", aof: aof?.digest ?? "", timeMs, folder },
      isInDoubt: isInSite && (keepsDoubt || (isLogStale && aof !== undefined)),
    };
  }
}
