/** Groups the running durable copies by shard, and decides for `steps.ts` which shards need LOSE-DATA. */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { type Fleet, type FleetNode, slotCountOf } from "../../deployment/fleet.ts";
import type { Cause } from "../../health/cause.ts";
import { lacksMajority } from "../../resp/durable-info.ts";
import { copiesOf, type Succession, successionOf } from "./copies.ts";
import { announcedAddress, isPresent, type Situation } from "./situation.ts";

export interface DurableShard {
  /** The node that has the shard's slots, running or not. Undefined if the cluster knows no owner of any slot. */
  readonly owner: FleetNode | undefined;
  /** The running copies. There is at least one. */
  readonly copies: readonly FleetNode[];
}

export function memberIdsOf({ facts }: FleetNode): readonly string[] {
  return facts?.durable?.memberIds ?? [];
}

/** A replica that the members have dropped may be all that is left of a durable shard. */
function isDurableCopy(node: FleetNode): boolean {
  const memberIds = memberIdsOf(node);
  const hasRole = node.role === "replica" || node.slots.length > 0;
  return memberIds.includes(node.id) || (memberIds.length > 0 && hasRole);
}

/** Returns the durable shards of which a copy is running. */
export function durableShardsOf(fleet: Fleet): DurableShard[] {
  const all = fleet.nodes.filter((node) => isPresent(node) && isDurableCopy(node));
  const owners = fleet.nodes.filter(({ slots }) => slots.length > 0);
  const shards = owners.every((owner) => slotCountOf(owner) === SLOT_COUNT)
    ? [{ owner: owners[0], copies: all }]
    : owners.map((owner) => ({ owner, copies: copiesAmong(all, fleet, owner) }));
  return shards.filter(({ copies }) => copies.length > 0);
}

/** A member may follow nobody, or a former primary. Its list then shows which shard it belongs to. */
function copiesAmong(all: readonly FleetNode[], fleet: Fleet, owner: FleetNode): FleetNode[] {
  const followers = copiesOf(fleet, owner);
  const isUnplaced = ({ slots, primary }: FleetNode): boolean =>
    slots.length === 0 &&
    !fleet.nodes.some((other) => other.address === primary && other.slots.length > 0);
  return all.filter(
    (node) =>
      node === owner ||
      followers.includes(node) ||
      (isUnplaced(node) && memberIdsOf(node).includes(owner.id)),
  );
}

/**
 * Returns the copy with which a shard must continue, or undefined if it can confirm writes or elect a primary. Only the
 * copies know whether a loss is needed, and whose files are the best.
 */
export function lossyHeirOf(
  situation: Situation,
  { copies }: DurableShard,
  keptNames: readonly string[],
): Succession | undefined {
  const primary = copies.find(({ slots }) => slots.length > 0);
  // An idle primary reports no trouble until its replication links time out.
  const own = primary?.facts?.durable;
  const isAlone =
    own?.trouble === "" && lacksMajority(own, (id) => copies.some((node) => node.id === id));
  if (primary !== undefined && isAlone) return { heir: primary };
  const needsLoss = ({ code }: Cause): boolean =>
    code === "durable-minority" || code === "durable-voteless";
  const named = (primary ? [primary] : copies).map(
    ({ facts }) => facts?.durable?.causes.find(needsLoss)?.subject,
  );
  if (named.includes(undefined)) return undefined;
  const heir = copies.find((node) => announcedAddress(node) === named[0]);
  return heir ? { heir } : successionOf(situation, copies, keptNames);
}

/** Returns true for a primary that has accepted LOSE-DATA, or has never had a list, and still needs votes or copies. */
export function awaitsList(node: FleetNode): boolean {
  return node.slots.length > 0 && node.facts?.durable?.memberIds.length === 0;
}
