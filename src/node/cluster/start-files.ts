/**
 * Tells a restore from a loss. After both, a primary starts with older data than its replicas have. After a loss a
 * replica should take over (`src/cluster/failover/hand-over.ts`); after a restore the replicas must take the older data.
 *
 * At an orderly stop, nodes.conf gets digests of the data files (`stoppedWith`). Files that differ at the next start, or
 * were written since, are an operator's. Their place in the replication history counts for nothing: they begin a new one.
 * nodes.conf remembers that (`restoredFrom`) for as long as the node would start from these files.
 *
 * Nobody looks after a site, so there a restore needs a sign of an operator. A disk can lose the end of any file, and an
 * older backup can be the same bytes. But whoever puts a backup there also changes the folder, or a file that does not
 * shrink (`stoppedFolder`, `stoppedFront`). Without that sign, or without the append-only file, the start is like one
 * after a crash. A further stop or crash does not end that doubt, unless the node has served (`stoppedInDoubt`).
 *
 * Without an orderly stop a node cannot tell. It lets the replica take over, and keeps a copy of its files.
 */

import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { ClusterConfig } from "../../cluster/file/nodes-conf.ts";
import type { NodeModules } from "../modules.ts";
import type { DataFiles, DataKind } from "../persistence/data-files.ts";

type FileRecords = Pick<
  ClusterConfig,
  "stoppedWith" | "restoredFrom" | "stoppedFolder" | "stoppedFront" | "stoppedInDoubt"
>;

type LostPart = "end" | "earlier part" | "manifest";

export class StartFiles {
  /** The variables for nodes.conf. */
  records: FileRecords;
  /** The files that were put there since the orderly stop. */
  private restored: DataKind | undefined;
  /** The last process has stopped in order, and no loss is suspected. */
  wasStopped = false;
  /** A part of the append-only file is known to be lost, or an earlier start has left a doubt. */
  hasLostData = false;
  /** More than the end of the append-only file is lost, so what the files say of their place in the history is void. */
  hasGap = false;
  /** The append-only file is not that of the orderly stop. */
  hasOtherLog = false;
  /** True once a copy was made, or when none is needed. */
  private isSettled = false;
  private isLoaded = false;

  constructor(
    private readonly node: NodeModules,
    private readonly files: DataFiles,
    config: ClusterConfig | null,
    private readonly isInSite = false,
  ) {
    const { stoppedWith, restoredFrom, stoppedFolder, stoppedFront, stoppedInDoubt } = config ?? {};
    this.records = { stoppedWith, restoredFrom, stoppedFolder, stoppedFront, stoppedInDoubt };
  }

  get isRestored(): boolean {
    return this.restored !== undefined;
  }

  /** True if the files cannot be compared with what other nodes have. */
  get beginsHistory(): boolean {
    return this.records.restoredFrom !== undefined;
  }

  /** Called before the load. Returns the kind of files that an operator has put there. */
  inspect(): DataKind | undefined {
    const { node, files } = this;
    const { stoppedWith } = this.records;
    const isOn = node.configuration.get("appendonly");
    const isLogMissing = this.isInSite && isOn && files.modifiedMs("aof") === undefined;
    if (stoppedWith === undefined) {
      this.hasGap = isLogMissing;
      this.hasLostData = isLogMissing || this.records.stoppedInDoubt === true;
      return undefined;
    }
    const rdb = files.describe("rdb");
    const aof = isOn ? files.describe("aof") : undefined;
    const isOtherRdb = rdb !== undefined && rdb.digest !== stoppedWith.rdb;
    const isOtherAof = aof !== undefined && aof.digest !== stoppedWith.aof;
    this.hasOtherLog = isOtherAof;
    // The same fault may have cut the RDB file, so that is no sign of an operator.
    const lost = isOtherAof ? this.lostPart() : undefined;
    if (lost !== undefined) return this.noteLoss(lost);
    if (isOtherAof) this.restored = "aof";
    else if (isOtherRdb) this.restored = "rdb";
    else if (((aof ?? rdb)?.modifiedMs ?? 0) > stoppedWith.timeMs) {
      // After SHUTDOWN NOSAVE, a backup may be equal to the file that it replaces.
      this.restored = aof === undefined ? "rdb" : "aof";
    }
    if (!this.isRestored && isLogMissing && stoppedWith.aof !== "")
      return this.noteLoss("manifest");
    this.wasStopped = this.isRestored || !this.records.stoppedInDoubt;
    this.hasLostData = !this.wasStopped;
    if (this.restored === "aof" && isOtherRdb) {
      node.log.warning("The RDB file has changed, too. With 'appendonly yes' it is not loaded.");
    }
    if (!this.isRestored && (rdb?.modifiedMs ?? 0) > stoppedWith.timeMs)
      node.log.warning(
        "The RDB file was written again, but has not changed. That is no restore: use 'atoll cluster restore'.",
      );
    return this.restored;
  }

  /** Returns the part of the append-only file that has shrunk, if nothing else was touched. */
  private lostPart(): LostPart | undefined {
    const { stoppedFolder, stoppedFront } = this.records;
    const folder = this.files.describeFolder();
    if (folder === undefined) return undefined;
    const { end, front } = folder;
    if (end.stamp === stoppedFolder?.stamp && end.bytes <= stoppedFolder.bytes) return "end";
    const isCut = front.stamp === stoppedFront?.stamp && front.bytes < stoppedFront.bytes;
    return isCut ? "earlier part" : undefined;
  }

  private noteLoss(part: LostPart): undefined {
    this.hasLostData = true;
    this.hasGap = part !== "end";
    this.node.log.warning(
      `The append-only file has lost its ${part} since the last shutdown. This is no restore: a node with more data wins.`,
    );
  }

  /** Called after the load, which may have created or cut files. */
  onLoaded({ isPrimary, isReturning }: ClusterQueries): void {
    const { node, isRestored } = this;
    const { restoredFrom } = this.records;
    this.isLoaded = true;
    this.hasOtherLog = false;
    this.isSettled = node.engine.isEmpty;
    this.records = {};
    if (isRestored || restoredFrom !== undefined) {
      const kind = node.configuration.get("appendonly") ? "aof" : "rdb";
      const digest = this.files.describe(kind)?.digest;
      if (isRestored || digest === restoredFrom) this.records = { restoredFrom: digest };
    }
    if (this.hasLostData && isReturning) this.records.stoppedInDoubt = true;
    if (!isPrimary && (isReturning || isRestored)) this.onReplaced();
    if (!isPrimary || !isRestored || node.configuration.get("cluster-durable")) return;
    node.log.warning(
      "The data files were replaced after the last shutdown. This counts as a restore: the replicas get this data.",
    );
  }

  /** Called when the node begins to serve. Returns true if nodes.conf must be saved. */
  endDoubt(): boolean {
    // The record of a stop stays whole until the files are loaded.
    if (!this.records.stoppedInDoubt || this.records.stoppedWith !== undefined) return false;
    this.records.stoppedInDoubt = undefined;
    return true;
  }

  /** Called when this node is a replica before it has served the data of its files. */
  onReplaced(): void {
    if (this.isRestored) {
      this.keep(
        "The data files were replaced after the last shutdown, but another node is the master",
      );
    } else if (!this.wasStopped) {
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

  private keep(why: string): void {
    if (!this.isLoaded || this.isSettled) return;
    this.isSettled = true;
    this.files.keep(why);
  }

  /** Called when the files are written for the last time. A stop during the load has not touched them. */
  onStopped({ isReturning }: ClusterQueries): void {
    if (!this.isLoaded) return;
    const [rdb, aof] = [this.files.describe("rdb"), this.files.describe("aof")];
    // The clock of a file server may be ahead of ours.
    const nowMs = Math.floor(this.node.clock.nowMs());
    const timeMs = Math.max(nowMs, rdb?.modifiedMs ?? 0, aof?.modifiedMs ?? 0);
    const stoppedWith = { rdb: rdb?.digest ?? "", aof: aof?.digest ?? "", timeMs };
    const folder = this.isInSite ? this.files.describeFolder() : undefined;
    this.records = {
      ...this.records,
      stoppedWith,
      stoppedFolder: folder?.end,
      stoppedFront: folder?.front,
      stoppedInDoubt: (this.isInSite && isReturning && !this.wasStopped) || undefined,
    };
  }
}
