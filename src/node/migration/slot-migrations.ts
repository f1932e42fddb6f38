/** Starts, tracks and cancels the slot migrations of one node. Used by `ClusterRuntime`. */
import {
  exportRetryMs,
  migrationDownMsMin,
  migrationDownNodeTimeouts,
  requestRepeatMs,
} from "../../base/limits.ts";
import { isNodeId } from "../../base/redis/identifiers.ts";
import { durationText } from "../../base/text/duration.ts";
import type { BusMessage } from "../../cluster/bus/message.ts";
import { keepsSlotsText } from "../../cluster/commands/admin-slots.ts";
import type { SlotStateRange } from "../../cluster/effects.ts";
import type { ReplicationFacts } from "../../cluster/events.ts";
import type { Connect } from "../../resp/link.ts";
import { isStatus } from "../../resp/reply.ts";
import type { Client } from "../clients/client.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { Copies } from "./copies.ts";
import { KeyByKeyMigration } from "./key-by-key.ts";
import { Leftovers } from "./leftovers.ts";
import { callPeer, lacksSubcommand } from "./peer.ts";
import { PrimaryMoves } from "./primary-moves.ts";
import { SlotExport } from "./slot-export.ts";
import { SlotImport } from "./slot-import.ts";
import {
  busySlots,
  hasEnded,
  isSourceOwner,
  type JobState,
  ownerHasChanged,
  type SlotJob,
  type SlotRange,
  slotsOf,
} from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

/** How many jobs CLUSTER GETSLOTMIGRATIONS remembers, besides older ones that have not ended. */
const jobsMax = 100;

export interface SlotMove {
  readonly ranges: readonly SlotRange[];
  readonly targetId: string;
  readonly name?: string;
}

/** All slot migrations of this node, in both directions. Exports run one after the other. */
export class SlotMigrations {
  readonly jobs: SlotJob[] = [];
  readonly copies: Copies;
  readonly leftovers: Leftovers;
  readonly primaryMoves: PrimaryMoves;
  private current: SlotExport | KeyByKeyMigration | undefined;
  private readonly queue: SlotJob[] = [];
  /** The first job in the queue waits until this node serves clients. */
  private waits = false;
  /** When the cluster was last up or a job was added, on the monotonic clock. */
  private waitingSinceMs = 0;
  private imports: SlotImport[] = [];
  /** Imports from nodes that know only MIGRATE. */
  private readonly keyImports = new Set<KeyByKeyMigration>();

  constructor(
    private readonly cluster: SlotOwner,
    private readonly modules: { readonly snapshots: Snapshots; readonly connect: Connect },
  ) {
    this.copies = new Copies(cluster, this.jobs, modules.connect);
    this.leftovers = new Leftovers(cluster, this.jobs, this.copies, modules.connect);
    this.primaryMoves = new PrimaryMoves(cluster);
  }

  onSlotsChanged(ranges: readonly SlotStateRange[]): void {
    this.copies.onSlotsChanged(ranges);
    this.leftovers.onSlotsChanged(ranges);
    this.primaryMoves.hideForeignSlots();
  }

  /** Returns the messages that the core may handle now. A manual failover times out while slots are handed over. */
  admit(messages: readonly BusMessage[]): readonly BusMessage[] {
    if (!(this.current instanceof SlotExport && this.current.isHandingOver)) return messages;
    return messages.filter(({ body }) => body.type !== "mfStart");
  }

  /**
   * Returns the error of Valkey 9 if the slot is part of an atomic migration, so that CLUSTER SETSLOT must not change
   * it. The source would pass the deletions of MIGRATE on to the target, and a failed import deletes all keys of its
   * slots.
   */
  refusalOfChange(slot: number): string | undefined {
    const holds = (job: SlotJob): boolean =>
      !hasEnded(job) && job.ranges.some(([first, last]) => first <= slot && slot <= last);
    const isAwaited =
      this.cluster.core.durable?.awaitsSlots &&
      this.cluster.core.queries.slot(slot).owner !== "mine";
    if (isAwaited || this.imports.some(({ job }) => holds(job)))
      return "ERR Slot import in progress.";
    const isExported = this.current instanceof SlotExport && holds(this.current.job);
    return isExported || this.queue.some(holds) ? "ERR Slot export in progress." : undefined;
  }

  /** Returns an error while this node hides expired keys, which the target of a migration would delete. */
  refusalWhileHiding(): string | undefined {
    const leftMs = this.cluster.node.cron.expiryHold.remainingMs();
    if (leftMs === undefined) return undefined;
    return (
      "ERR The source hides keys that expired in a gap of its clock, so no slot can leave it for " +
      `${durationText(leftMs / 1000)}. If its clock is right, set hide-expired-keys-max to 0 to delete them now`
    );
  }

  /** Only the boxes of a site can name voters for several durable shards. */
  private get keepsOneShard(): boolean {
    const { core, node } = this.cluster;
    return core.durable !== null && node.configuration.get("cluster-bus-site") === "";
  }

  get isBusy(): boolean {
    return this.jobs.some((job) => !hasEnded(job));
  }

  /** Starts to move slots of this node. Returns the error of Valkey 9 if one cannot be moved. */
  export(moves: readonly SlotMove[]): string | undefined {
    const { core, node } = this.cluster;
    const { queries } = core;
    const busy = busySlots(this.jobs);
    if (!queries.isPrimary) return "ERR Slot migration can only be used on primary nodes.";
    if (this.keepsOneShard) return `ERR ${keepsSlotsText(false)}`;
    const seen = new Set<number>();
    for (const { ranges, targetId } of moves) {
      const slots = slotsOf(ranges);
      const free = slots.find((slot) => queries.ownerOf(slot) === null);
      if (free !== undefined) return `ERR Slot ${free} has no node served.`;
      const owners = new Set(slots.map((slot) => queries.ownerOf(slot)));
      if (owners.size > 1) return "ERR Requested slots span multiple shards";
      if (!owners.has(queries.myId)) return "ERR Slots are not served by this node.";
      if (!isNodeId(targetId)) return `ERR Invalid node name: ${targetId}`;
      const target = queries.node(targetId);
      if (target === null) return `ERR Unknown node name: ${targetId}`;
      if (targetId === queries.myId) return "ERR Target node can not be this node.";
      if (!target.isPrimary) return "ERR Target node is not a master";
      for (const slot of slots) {
        if (busy.has(slot)) return `ERR I am already migrating slot ${slot}.`;
        if (queries.slot(slot).migratingTo !== null) return "ERR Slots are being manually migrated";
        if (seen.has(slot)) return "ERR Slot ranges in migrations overlap";
        seen.add(slot);
      }
    }
    const hidden = this.refusalWhileHiding();
    if (hidden !== undefined) return hidden;
    for (const { ranges, targetId, name = node.system.randomHex(40) } of moves) {
      this.queue.push(
        this.addJob({ name, operation: "EXPORT", ranges, sourceId: queries.myId, targetId }),
      );
    }
    this.next();
    return undefined;
  }

  /**
   * The target asks for slots of this node (`request`). It repeats that until the migration begins, because this node
   * may have restarted. Returns an error text if there will be none.
   */
  exportOnRequest(move: Required<SlotMove>): string | undefined {
    const known = this.jobs.find(({ name }) => name === move.name);
    if (known !== undefined) {
      return hasEnded(known) ? `ERR The migration has ended: ${known.message}` : undefined;
    }
    // The target knows of no other migration of these slots: it has cancelled an earlier request.
    const slots = new Set(slotsOf(move.ranges));
    for (const job of this.jobs.filter(({ targetId }) => targetId === move.targetId)) {
      if (slotsOf(job.ranges).some((slot) => slots.has(slot))) this.cancel(job.name);
    }
    return this.export([move]);
  }

  /** CLUSTER MIGRATION IMPORT: asks the owner of these slots to move them here. */
  request(ranges: readonly SlotRange[], sourceId: string): SlotJob {
    const { node, core } = this.cluster;
    const job = this.addJob({
      name: node.system.randomHex(40),
      operation: "IMPORT",
      ranges,
      sourceId,
      targetId: core.queries.myId,
    });
    this.askSource(job);
    return job;
  }

  private askSource(job: SlotJob): void {
    const { node, core } = this.cluster;
    const end = (message: string): void => {
      if (job.state !== "connecting") return;
      this.note(job, "failed", message);
    };
    const source = core.queries.node(job.sourceId);
    if (source === null) {
      end("The source is not known any more");
      return;
    }
    const words = ["CLUSTER", "SYNCSLOTS", "REQUEST", "NAME", job.name, "NODE", job.targetId];
    const slots = job.ranges.flat().map(String);
    callPeer(node, this.modules.connect, source, [...words, "SLOTSRANGE", ...slots], (reply) => {
      if (job.state === "connecting" && lacksSubcommand(reply)) this.importKeys(job);
      else if (!isStatus(reply, "OK")) end(`The source replied: ${reply.text}`);
      else if (job.state === "connecting") {
        node.system.after(requestRepeatMs, () => {
          if (job.state === "connecting") this.askSource(job);
        });
      }
    });
  }

  private importKeys(job: SlotJob): void {
    const started = new KeyByKeyMigration(job, {
      cluster: this.cluster,
      connect: this.modules.connect,
      onEnd: () => this.keyImports.delete(started),
    });
    this.keyImports.add(started);
  }

  private note(job: SlotJob, state: JobState, message: string): void {
    job.state = state;
    job.message = message;
    job.updatedMs = this.cluster.node.clock.nowMs();
  }

  /** Cancels the migration with this name, in either direction, or all. Returns how many. */
  cancel(name: string | undefined): number {
    const jobs = this.jobs.filter((job) => !hasEnded(job) && (name ?? job.name) === job.name);
    for (const job of jobs) {
      const reason = "Cancelled by the user";
      const running = this.imports.find((each) => each.job === job);
      const byKey = [...this.keyImports].find((each) => each.job === job);
      if (this.current?.job === job) this.current.cancel(reason);
      else if (byKey !== undefined) byKey.cancel(reason);
      else if (running !== undefined) running.fail(reason, "cancelled");
      else this.note(job, "cancelled", reason);
    }
    return jobs.length;
  }

  private addJob(
    facts: Pick<SlotJob, "name" | "operation" | "ranges" | "sourceId" | "targetId">,
  ): SlotJob {
    const nowMs = this.cluster.node.clock.nowMs();
    const times = { createdMs: nowMs, updatedMs: nowMs, pausedMs: 0 };
    const job: SlotJob = { ...facts, ...times, state: "connecting", message: "" };
    this.jobs.unshift(job);
    this.waitingSinceMs = this.cluster.node.clock.monotonicMs();
    for (let at = this.jobs.length - 1; at >= jobsMax; at--) {
      if (hasEnded(this.jobs[at] as SlotJob)) this.jobs.splice(at, 1);
    }
    // An export finds the slot of a write by its first key, so from now on all keys of a command must share one.
    this.cluster.layoutChanging.notify();
    return job;
  }

  /**
   * Starts the next export once this node serves clients. A primary that has just restarted may have lost keys that a
   * replica still has (`hand-over.ts`), and must not give their slots away without them.
   */
  private next(): void {
    const { node, core } = this.cluster;
    if (this.current !== undefined || this.queue.length === 0 || this.waits) return;
    if (core.queries.state !== "ok") {
      this.waits = true;
      node.system.after(exportRetryMs, () => {
        this.waits = false;
        this.next();
      });
      return;
    }
    const job = this.queue.shift();
    if (job === undefined) return;
    if (hasEnded(job)) {
      this.next();
      return;
    }
    const target = this.cluster.core.queries.node(job.targetId);
    if (target === null) {
      job.state = "failed";
      job.message = "The target is not known any more";
      this.next();
      return;
    }
    const { cluster, modules } = this;
    const onEnd = (): void => {
      this.current = undefined;
      this.next();
    };
    const onUnsupported = (): void => {
      this.current = new KeyByKeyMigration(job, { cluster, connect: modules.connect, onEnd });
    };
    this.current = new SlotExport(job, {
      ...modules,
      cluster,
      address: target,
      onAccepted: () => this.leftovers.settle(job),
      onSaved: () => this.copies.add(job.ranges),
      onEnd,
      onUnsupported,
    });
  }

  /** Returns false if there are none. */
  cancelExports(reason: string): boolean {
    if (this.current === undefined && this.queue.length === 0) return false;
    for (const job of this.queue.splice(0)) {
      job.state = "cancelled";
      job.message = reason;
    }
    this.current?.cancel(reason);
    return true;
  }

  /** BEGIN. Returns an error text if this node cannot take the slots. */
  import(
    client: Client,
    sourceId: string,
    name: string,
    ranges: readonly SlotRange[],
  ): string | undefined {
    const { core, slotDeletions, node } = this.cluster;
    const { queries } = core;
    if (!queries.isPrimary) return "ERR This node is a replica";
    if (this.keepsOneShard) return `ERR ${keepsSlotsText(false)}`;
    const slots = slotsOf(ranges);
    // A replica that restarts and takes over no longer knows that the keys of an interrupted import are copies. In a
    // site, nobody would delete them and they would block the migration for ever, so they are set aside.
    const strays = slots.filter(
      (slot) => !this.copies.has(slot) && slotDeletions.countKeys(slot) > 0,
    );
    for (const slot of slots) {
      if (queries.ownerOf(slot) !== sourceId)
        return `ERR Slot ${slot} is not served by ${sourceId}`;
    }
    const requested = this.jobs.find((job) => job.name === name && job.operation === "IMPORT");
    if (requested !== undefined && requested.state !== "connecting") {
      return `ERR The migration has ended: ${requested.message}`;
    }
    if (strays.length > 0 && core.durable === null) {
      const why = "A migration replaces keys that this node had in slots of another node";
      if (!node.persistence.setAllDataAside(why))
        return `ERR Slot ${strays[0]} already has keys on the target node`;
      this.cluster.admin({ kind: "dropSlots", slots: strays });
    }
    this.endImportsOf(slots);
    const facts = { name, operation: "IMPORT", ranges, sourceId, targetId: queries.myId } as const;
    const job = requested ?? this.addJob(facts);
    this.imports = this.imports.filter((each) => !hasEnded(each.job));
    this.copies.add(ranges);
    this.imports.push(new SlotImport(job, client, this.cluster, () => this.leftovers.settle(job)));
    return undefined;
  }

  /**
   * Removes what is left of earlier attempts. The source has given them up, but their connection may still be open
   * here. When it closes, the keys of its slots are deleted.
   */
  private endImportsOf(slots: readonly number[]): void {
    const { core, slotDeletions } = this.cluster;
    const wanted = new Set(slots);
    for (const each of this.imports) {
      const overlaps =
        !hasEnded(each.job) && slotsOf(each.job.ranges).some((slot) => wanted.has(slot));
      if (overlaps) each.fail("The source has begun another migration of these slots");
    }
    const used = slots.filter(
      (slot) => this.copies.has(slot) || core.queries.slot(slot).importingFrom !== null,
    );
    if (used.length > 0) this.cluster.admin({ kind: "dropSlots", slots: used });
    for (const slot of slots) slotDeletions.finish(slot);
  }

  /**
   * Ends the atomic migrations that cannot succeed. The connection of a node that has failed may stay open for hours.
   */
  cron(replication: ReplicationFacts): void {
    const { current, cluster } = this;
    const isLost = (nodeId: string): boolean => cluster.core.queries.node(nodeId)?.isFailed ?? true;
    if (current instanceof SlotExport && isLost(current.job.targetId))
      current.fail("The target has failed");
    this.endOutdatedJobs();
    for (const each of this.imports) {
      if (hasEnded(each.job)) continue;
      each.durable?.renewCall();
      if (isLost(each.job.sourceId)) each.fail("The source has failed");
      else if (!isSourceOwner(each.job, cluster.core.queries)) each.fail(ownerHasChanged);
      else each.checkMemory();
    }
    this.failIfLongDown();
    this.copies.cron(replication);
    this.primaryMoves.cron();
  }

  /** Must be called as soon as a durable term ends, because an import writes even while the shard has no leader. */
  endOutdatedJobs(): void {
    const { current, imports } = this;
    for (const each of current instanceof SlotExport ? [current, ...imports] : imports) {
      const problem = hasEnded(each.job) ? undefined : each.durable?.problem;
      if (problem !== undefined) each.fail(problem);
    }
  }

  /** No export begins and no import ends while the cluster is down. */
  private failIfLongDown(): void {
    const { core, node } = this.cluster;
    const nowMs = node.clock.monotonicMs();
    if (core.queries.state === "ok") this.waitingSinceMs = nowMs;
    const timeoutsMs = node.configuration.get("cluster-node-timeout") * migrationDownNodeTimeouts;
    if (nowMs - this.waitingSinceMs < Math.max(timeoutsMs, migrationDownMsMin)) return;
    const reason = "The cluster is down";
    for (const job of this.queue.splice(0)) if (!hasEnded(job)) this.note(job, "failed", reason);
    for (const each of this.imports) if (!hasEnded(each.job)) each.fail(reason);
  }

  importOf(client: Client): SlotImport | undefined {
    return this.imports.find((each) => each.isOf(client));
  }

  /** Called when a database was flushed here, and when this node has become a replica. */
  failAll(reason: string): void {
    const { current } = this;
    const { queries } = this.cluster.core;
    // A primary that has lost its last slot becomes a replica of their new owner.
    const hasMoved =
      current !== undefined &&
      slotsOf(current.job.ranges).every((slot) => queries.ownerOf(slot) === current.job.targetId);
    if (hasMoved) current.complete();
    this.cancelExports(reason);
    for (const each of this.imports.splice(0)) if (!hasEnded(each.job)) each.fail(reason);
    for (const each of this.keyImports) each.cancel(reason);
  }
}
