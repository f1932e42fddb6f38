/**
 * On a replica of Redis or Valkey, tracks the primary's atomic slot migrations, which its replication stream and files
 * announce (`slot-notices.ts`). The primary deletes the keys that end up on another node, so the replica only hides
 * them until then. If this node is promoted during a migration, it deletes them itself, as a Redis or Valkey replica
 * would.
 *
 * This state is not saved. After a restart during a migration, the keys are visible until the primary has finished it.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import { followedMovesMax } from "../../base/limits.ts";
import { slotNumbers, slotSet } from "../../cluster/slots/slot-bitmap.ts";
import { encodeCommand } from "../../resp/command.ts";
import { parseRanges, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

interface Move {
  /** Valkey announces only imports. */
  readonly kind: "Valkey import" | "Redis import" | "Redis export";
  readonly slots: readonly number[];
  /** Only the deletion of its keys is still to come. */
  readonly hasEnded: boolean;
}

/** Auxiliary fields of RDB files: that of Redis, and the start of those that `importing-slots.ts` makes for Valkey. */
const redisField = "cluster-asm-task";
const valkeyField = "slot-import:";

export class PrimaryMoves {
  /** By name. */
  private readonly moves = new Map<string, Move>();
  private hidden: readonly number[] = [];

  constructor(private readonly cluster: SlotOwner) {}

  onValkeyImport(name: string, slots: readonly number[]): void {
    this.set(name, { kind: "Valkey import", slots, hasEnded: false });
  }

  /** After a failure, the keys have been deleted before. */
  onValkeyFinish(name: string): void {
    this.set(name, undefined);
  }

  /** `id:source:target:operation:state:first-last first-last ...`. Returns false if the text has another form. */
  onRedisTask(text: string): boolean {
    if (text === "") return true;
    const [name = "", , , operation, state, rangesText = ""] = text.split(":");
    const ranges = parseRanges(rangesText.split(/[ -]/));
    const isImport = operation === "import";
    if (typeof ranges === "string" || (!isImport && operation !== "migrate")) return false;
    const hasEnded = state === "completed" || state === "failed";
    const keysStay = state === (isImport ? "completed" : "failed");
    const kind = isImport ? "Redis import" : "Redis export";
    // Redis runs one task at a time.
    this.moves.clear();
    this.set(name, keysStay ? undefined : { kind, slots: slotsOf(ranges), hasEnded });
    return true;
  }

  /** Called when an RDB file has replaced the data. */
  onFileLoaded(aux: ReadonlyMap<string, string>): void {
    this.clear();
    for (const [field, value] of aux) {
      if (field === redisField) this.onRedisTask(value);
      else if (field.startsWith(valkeyField) && value.length === slotSet([]).length) {
        this.onValkeyImport(field.slice(valkeyField.length), slotNumbers(latin1(value)));
      }
    }
  }

  /** Called when this node follows another primary, which deletes what is left. */
  clear(): void {
    this.moves.clear();
    this.hideForeignSlots();
  }

  /** Forgets the moves whose keys are gone. Their slots may get keys in other ways later. */
  cron(): void {
    const { engine } = this.cluster.node;
    for (const [name, { slots, hasEnded }] of this.moves) {
      if (hasEnded && slots.every((slot) => engine.slots.countKeys(slot) === 0)) {
        this.set(name, undefined);
      }
    }
  }

  /**
   * Called when this node is a primary, after a failover or at its start. The file of a source is complete, and may be
   * a backup: its keys are treated like any others in slots of other nodes.
   */
  takeOver(reason: "failover" | "start"): void {
    const { node, core } = this.cluster;
    const foreign = new Set<number>();
    for (const [name, { kind, slots }] of this.moves) {
      if (kind === "Redis export" && reason === "start") continue;
      for (const slot of slots) {
        // An append-only file names the move at each start, also when MIGRATE has brought other keys since.
        const { owner, importingFrom } = core.queries.slot(slot);
        if (owner !== "mine" && importingFrom === null) foreign.add(slot);
      }
      if (kind !== "Valkey import" || reason === "start") continue;
      // Valkey replicas would hide these slots for good.
      const finish = ["CLUSTER", "SYNCSLOTS", "FINISH", "STATE", "FAILED", "NAME", name];
      node.journal.sendToReplicas(-1, encodeCommand(finish));
      node.journal.schedule();
    }
    this.clear();
    const slots = [...foreign].filter((slot) => node.engine.slots.countKeys(slot) > 0);
    if (slots.length === 0) return;
    node.log.notice(
      `Deleting the keys that an interrupted migration has left in ${slots.length} slots`,
    );
    this.cluster.slotDeletions.add(slots);
  }

  /** Called when slots have changed their owners, too. */
  hideForeignSlots(): void {
    if (this.moves.size === 0 && this.hidden.length === 0) return;
    const { node, core } = this.cluster;
    const { primaryId, myId } = core.queries;
    node.engine.slots.hide(slotSet(this.hidden), false);
    this.hidden = [...this.moves.values()]
      .flatMap(({ slots }) => slots)
      .filter((slot) => core.queries.ownerOf(slot) !== (primaryId ?? myId));
    node.engine.slots.hide(slotSet(this.hidden), true);
  }

  private set(name: string, move: Move | undefined): void {
    if (move === undefined) this.moves.delete(name);
    else if (this.moves.size < followedMovesMax) this.moves.set(name, move);
    this.hideForeignSlots();
  }
}
