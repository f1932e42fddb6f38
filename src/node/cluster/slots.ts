/** Applies changes of slot ownership to the engine and to clients. */
import { ClientFlag, SlotState as SlotBit } from "../../../assembly/abi.ts";
import { CommandFlag } from "../../../assembly/command-ids.ts";
import { Gate } from "../../../assembly/settings.ts";
import { error } from "../../base/redis/reply.ts";
import type { SlotState, SlotStateRange } from "../../cluster/effects.ts";
import type { BareNode } from "../bare-node.ts";
import type { Client } from "../clients/client.ts";
import type { SlotDeletions } from "../migration/slot-deletions.ts";

const ownerBits = SlotBit.Owned | SlotBit.OfPrimary | SlotBit.Unbound;

const bitOfOwner = {
  none: SlotBit.Unbound,
  mine: SlotBit.Owned,
  replicated: SlotBit.OfPrimary,
  other: 0,
} as const;

/** Returns a slot's state as the byte that the engine uses. */
function slotBits(state: SlotState): number {
  const owner = bitOfOwner[state.owner];
  const migrating = state.migratingTo === null ? 0 : SlotBit.Migrating;
  const importing = state.importingFrom === null ? 0 : SlotBit.Importing;
  return owner | migrating | importing;
}

/** Writes the new slot states to the engine and removes subscribers of shard channels whose slots have left. */
export function publishSlots(
  node: BareNode,
  ranges: readonly SlotStateRange[],
  deletions: SlotDeletions,
): void {
  const { engine, publisher } = node;
  const bytes = engine.slots.statesView();
  const left = new Set<number>();
  for (const { first, last, ...state } of ranges) {
    const bits = slotBits(state);
    if ((bits & (SlotBit.Owned | SlotBit.Importing)) !== 0) deletions.finishRange(first, last);
    else if ((bits & SlotBit.OfPrimary) === 0) {
      node.tracking.onSlotsLeft();
      node.diagnostics.slotUsage.reset(first, last);
    }
    if (publisher.hasShardChannels) {
      for (let slot = first; slot <= last; slot++) {
        // As in Redis (clusterDelSlot), subscribers are removed even if the slot moves to our own replica or primary,
        // but not if we take it over from our primary.
        const before = (bytes[slot] as number) & ownerBits;
        const takesOver = before === SlotBit.OfPrimary && state.owner === "mine";
        if (before !== (bits & ownerBits) && !takesOver) left.add(slot);
      }
    }
    bytes.fill(bits, first, last + 1);
  }
  if (left.size > 0) publisher.unsubscribeSlots(left);
}

/**
 * Unblocks clients that wait for a key which this node no longer serves: its slot has moved, or the cluster is down
 * (clusterRedirectBlockedClientIfNeeded). All keys of a command are in one slot. `lost`: slots that have just moved,
 * which the engine does not know yet.
 */
export function redirectBlocked(
  node: BareNode,
  moved: (slot: number, client: Client) => string,
  lost?: ReadonlySet<number>,
): void {
  for (const { client, argv, firstKey, command } of [...node.clients.blocked]) {
    if (node.gates.has(Gate.ClusterDown)) {
      node.execution.unblock(client, error("CLUSTERDOWN The cluster is down"));
      continue;
    }
    const slot = node.engine.slots.ofKey(argv[firstKey] as Uint8Array);
    const state = lost?.has(slot) ? 0 : (node.engine.slots.statesView()[slot] as number);
    if ((state & (SlotBit.Owned | SlotBit.Importing)) !== 0) continue;
    const writes = ((node.commands.rowOf(command)?.flags ?? 0) & CommandFlag.Write) !== 0;
    const readsReplica = (node.engine.clientFlags(client.handle) & ClientFlag.ReadOnly) !== 0;
    if (readsReplica && !writes && (state & SlotBit.OfPrimary) !== 0) continue;
    node.execution.unblock(client, error(moved(slot, client)));
  }
}
