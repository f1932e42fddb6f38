import {
  keyByKeyBatch,
  keyByKeyPatienceMs,
  keyByKeyRemoteBatch,
  keyByKeyReplyMsMax,
  keyByKeyRetryMs,
} from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import { slotStaysText } from "../../resp/capabilities.ts";
import type { Connect } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";
import { copyLibraries, warnOfLibrary } from "./libraries.ts";
import { LocalPeer } from "./local-peer.ts";
import { findRefusedSlot } from "./module-values.ts";
import { type Peer, peerCredentials, RemotePeer } from "./peer.ts";
import { hasEnded, type JobState, type SlotJob, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

/**
 * Moves slots when the other node does not understand `slot-export.ts`, as `redis-cli --cluster reshard` does. For each
 * slot:
 *
 *   target                  CLUSTER SETSLOT slot IMPORTING source
 *   source                  CLUSTER SETSLOT slot MIGRATING target
 *   source                  CLUSTER GETKEYSINSLOT and MIGRATE, until the slot has no keys
 *   target, then source     CLUSTER SETSLOT slot NODE target
 *
 * One of the two is this node. After an error, the current slot is tried again from its beginning.
 */
export class KeyByKeyMigration {
  private source: Peer | undefined;
  private target: Peer | undefined;
  private readonly slots: number[];
  private readonly total: number;
  /** When a key or a slot was last moved; 0: nothing has moved yet. */
  private progressMs = 0;
  /** How many databases the source has: `cluster-databases` of Valkey 9, otherwise 1. */
  private databaseCount = 1;
  /** Some keys of the current slot may be with the target: MIGRATE has moved them, or clients have followed ASK. */
  private isSplit = false;

  constructor(
    readonly job: SlotJob,
    private readonly modules: {
      readonly cluster: SlotOwner;
      readonly connect: Connect;
      readonly onEnd: () => void;
    },
  ) {
    this.slots = slotsOf(job.ranges);
    this.total = this.slots.length;
    const { log } = this.node;
    log.notice(
      `Slot migration ${job.name}: the other node does not support atomic migration, so keys are moved one by one`,
    );
    this.setState("streaming");
    const peers = this.connect();
    const question = ["CONFIG", "GET", "cluster-databases"];
    const next = (reply: Reply): void => {
      this.databaseCount = Number(reply.items[1]?.text ?? 1);
      const warn = (reason: string): void => warnOfLibrary(log, job, reason);
      const scope = { slots: new Set(this.slots), databaseCount: this.databaseCount };
      findRefusedSlot(peers, scope, (refused) => {
        if (refused === undefined) copyLibraries(peers, warn, () => this.moveNext());
        else this.end("failed", slotStaysText(refused, "the source", "the target"));
      });
    };
    // If CONFIG is not allowed, there is most likely only one.
    this.call(this.source, question, next, /^(?!IOERR)/);
  }

  private get node() {
    return this.modules.cluster.node;
  }

  private connect(): { readonly source: Peer; readonly target: Peer } {
    const open = (nodeId: string): Peer => {
      const { core } = this.modules.cluster;
      if (nodeId === core.queries.myId) return new LocalPeer(this.node);
      const address = core.queries.node(nodeId) ?? { host: "", port: 0 };
      return new RemotePeer(this.node, this.modules.connect, address, keyByKeyReplyMsMax);
    };
    this.source = open(this.job.sourceId);
    this.target = open(this.job.targetId);
    return { source: this.source, target: this.target };
  }

  private disconnect(): void {
    this.source?.close();
    this.target?.close();
  }

  private setState(state: JobState): void {
    this.job.state = state;
    this.job.updatedMs = this.node.clock.nowMs();
  }

  private noteProgress(): void {
    const { clock } = this.node;
    this.progressMs = clock.monotonicMs();
    this.job.updatedMs = clock.nowMs();
  }

  /** Sends a command, and continues with `next` unless the reply is an error that `accepts` does not match. */
  private call(
    peer: Peer | undefined,
    words: readonly Text[],
    next: (reply: Reply) => void,
    accepts = /$^/,
  ): void {
    peer?.call(words, (reply) => {
      if (reply.type === "error" && !accepts.test(reply.text)) this.retry(reply.text);
      else next(reply);
    });
  }

  private moveNext(): void {
    const { job } = this;
    const slot = this.slots[0];
    if (slot === undefined || hasEnded(job)) {
      this.end("success", "");
      return;
    }
    const setSlot = (...action: string[]) => ["CLUSTER", "SETSLOT", String(slot), ...action];
    // After an interruption the target may have the slot already.
    const isOwner = /already the owner/;
    this.call(
      this.target,
      setSlot("IMPORTING", job.sourceId),
      (reply) => {
        if (reply.type === "error") this.changeOwner(slot);
        else {
          this.isSplit = true;
          this.call(this.source, setSlot("MIGRATING", job.targetId), () => this.moveKeys(slot));
        }
      },
      isOwner,
    );
  }

  /**
   * Moves the keys of a database, then those of the next. Ends when all databases in a row (`emptyCount`) had none:
   * MOVE may bring keys into one that was empty.
   */
  private moveKeys(slot: number, database = 0, emptyCount = 0): void {
    const isLocal = this.source instanceof LocalPeer;
    const count = String(isLocal ? keyByKeyBatch : keyByKeyRemoteBatch);
    const next = (reply: Reply): void => {
      const keys = reply.items.map(({ text }) => text);
      if (keys.length > 0) {
        this.call(this.source, this.migrateCommand(keys, database), () => {
          this.noteProgress();
          this.moveKeys(slot, database);
        });
      } else if (emptyCount + 1 >= this.databaseCount) this.changeOwner(slot);
      else this.moveKeys(slot, (database + 1) % this.databaseCount, emptyCount + 1);
    };
    const list = ["CLUSTER", "GETKEYSINSLOT", String(slot), count];
    if (this.databaseCount === 1) this.call(this.source, list, next);
    else {
      this.call(this.source, ["SELECT", String(database)], () => {
        this.call(this.source, list, next);
      });
    }
  }

  private migrateCommand(keys: readonly string[], database: number): Text[] {
    const { host = "", port = 0 } = this.modules.cluster.core.queries.node(this.job.targetId) ?? {};
    const [, ...credentials] = peerCredentials(this.node) ?? [];
    if (credentials.length > 0) credentials.unshift(credentials.length === 1 ? "AUTH" : "AUTH2");
    const where = [host, String(port), "", String(database), String(keyByKeyReplyMsMax)];
    return ["MIGRATE", ...where, "REPLACE", ...credentials, "KEYS", ...keys];
  }

  private changeOwner(slot: number): void {
    const words = ["CLUSTER", "SETSLOT", String(slot), "NODE", this.job.targetId];
    this.call(this.target, words, () => {
      // A source that has lost its last slot may already be a replica of the target.
      this.call(this.source, words, () => this.onSlotMoved(), /only with masters/);
    });
  }

  private onSlotMoved(): void {
    this.slots.shift();
    this.isSplit = false;
    this.noteProgress();
    this.moveNext();
  }

  /** A slot whose keys are on both nodes costs clients more than a late end, so errors are given some time to pass. */
  private retry(reason: string): void {
    const { clock, system } = this.node;
    this.disconnect();
    const idleMs = clock.monotonicMs() - this.progressMs;
    if (this.progressMs === 0 || idleMs > keyByKeyPatienceMs) {
      this.giveUp(reason);
      return;
    }
    system.after(keyByKeyRetryMs, () => {
      this.connect();
      this.moveNext();
    });
  }

  /** If the target has no key of the current slot, the slot stays with the source. */
  private giveUp(reason: string): void {
    const slot = String(this.slots[0]);
    const setSlot = ["CLUSTER", "SETSLOT", slot];
    const advice = `slot ${slot} is open (partly migrated) on both nodes; run "atoll cluster fix" to complete its move`;
    const leaveOpen = (): void => this.end("failed", `${reason}; ${advice}`);
    const ifEmpty = (then: () => void, otherwise: () => void): void =>
      this.target?.call(["CLUSTER", "COUNTKEYSINSLOT", slot], (count) => {
        if (count.text === "0" || !this.isSplit) then();
        else otherwise();
      });
    const closeSource = (): void =>
      this.source?.call([...setSlot, "STABLE"], () => this.end("failed", reason));
    const openAgain = (): void =>
      this.target?.call([...setSlot, "IMPORTING", this.job.sourceId], leaveOpen);
    // Clients may add keys until the target has closed the slot, so it counts again.
    const closeTarget = (): void =>
      this.target?.call([...setSlot, "STABLE"], () => ifEmpty(closeSource, openAgain));
    this.connect();
    ifEmpty(closeTarget, leaveOpen);
  }

  /** The current slot is still completed. */
  cancel(reason: string): void {
    if (hasEnded(this.job)) return;
    this.setState("cancelled");
    this.job.message = this.withSummary(reason);
  }

  /** Called when the target is known to own all slots. The last call to a node may still be on its way. */
  complete(): void {
    if (!hasEnded(this.job)) this.setState("success");
  }

  private withSummary(reason: string): string {
    const moved = this.total - this.slots.length;
    return moved === 0 ? reason : `${reason}; ${moved} of ${this.total} slots have moved`;
  }

  private end(state: "success" | "failed", message: string): void {
    const { job, node } = this;
    this.disconnect();
    if (!hasEnded(job)) {
      this.setState(state);
      if (state === "failed") job.message = this.withSummary(message);
    }
    const what = `Slot migration ${job.name} from ${job.sourceId} to ${job.targetId}`;
    if (state === "failed") node.log.warning(`${what} failed: ${message}`);
    else node.log.notice(`${what} ended: ${job.state}`);
    this.modules.onEnd();
  }
}
