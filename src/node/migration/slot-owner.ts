import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { Durable } from "../../cluster/durable/state.ts";
import type { AdminReply } from "../../cluster/effects.ts";
import type { AdminCommand } from "../../cluster/events.ts";
import type { DataNode } from "../data-node.ts";
import type { DurableWrites } from "../durable/durable.ts";
import type { Observers } from "../observers.ts";
import type { SlotDeletions } from "./slot-deletions.ts";

/** The interface through which slot migrations use this node's cluster state. `ClusterRuntime` implements it. */
export interface SlotOwner {
  readonly node: DataNode;
  readonly core: { readonly queries: ClusterQueries; readonly durable: Durable | null };
  readonly durable: Pick<DurableWrites, "requestCommit" | "step"> | undefined;
  readonly slotDeletions: SlotDeletions;
  readonly layoutChanging: Observers;
  /** Runs a CLUSTER subcommand that changes state. */
  admin(command: AdminCommand): AdminReply;
  /** Writes these ranges to nodes.conf, if they have changed (`copies.ts`). */
  saveCopiedSlots(ranges: readonly (readonly [number, number])[]): void;
}
