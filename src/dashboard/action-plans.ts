/**
 * Predicts the effects of a dashboard action, such as a failover or a rebalance, and finds reasons why it cannot run.
 * The page shows both in its confirmation dialog, and the node repeats the check.
 */

import { sharesOf } from "../base/redis/slot-shares.ts";
import { majorityOf } from "../base/redis/votes.ts";
import { bytesText } from "../base/text/format.ts";
import { isDurable } from "../deployment/findings/durable.ts";
import { votersOf } from "../deployment/findings/votes.ts";
import {
  type Fleet,
  type FleetNode,
  keyCountOf,
  type NodeFacts,
  nodeAt,
  slotCountOf,
} from "../deployment/fleet.ts";
import type { Action, FailoverMode, Words } from "./protocol.ts";

/** Sentinels listen on this channel of each server that they manage. The second element of the reply counts them. */
export const sentinelCount: Words = ["PUBSUB", "NUMSUB", "__sentinel__:hello"];

export function isAnswering({ facts }: FleetNode): boolean {
  return facts !== null;
}

export function slotOwnersOf({ nodes }: Fleet): FleetNode[] {
  return nodes.filter(({ slots }) => slots.length > 0);
}

/** Returns the primaries that answer and can have slots. */
export function dataPrimariesOf({ nodes }: Fleet): FleetNode[] {
  return nodes.filter((node) => node.role === "primary" && isAnswering(node) && !node.isWitness);
}

export interface SlotChange {
  readonly node: FleetNode;
  readonly before: number;
  readonly after: number;
}

/** Returns the primaries that give or get slots, in the order of the fleet. Primaries without slots get some, too. */
export function slotChanges(fleet: Fleet, leaving?: FleetNode): SlotChange[] {
  const holders = dataPrimariesOf(fleet).map((node) => ({
    node,
    slotCount: slotCountOf(node),
    weight: node === leaving ? 0 : 1,
  }));
  const shares = holders.some(({ weight }) => weight > 0) ? sharesOf(holders) : undefined;
  return holders.flatMap(({ node, slotCount }) => {
    const surplus = shares?.find((share) => share.node === node)?.surplus ?? 0;
    return surplus === 0 ? [] : [{ node, before: slotCount, after: slotCount - surplus }];
  });
}

/** Returns the mildest kind of failover that can succeed. */
export function failoverModeFor(fleet: Fleet, replica: FleetNode): FailoverMode {
  const primary = nodeAt(fleet, replica.primary);
  if (primary !== undefined && !isLost(primary)) return "safe";
  return fleet.kind !== "cluster" || canWinElection(fleet, replica) ? "force" : "takeover";
}

function canWinElection(fleet: Fleet, { facts }: FleetNode): boolean {
  const voters = facts?.boxVotes
    ? fleet.nodes.filter((node) => node.facts?.boxVotes?.hasOne)
    : votersOf(fleet);
  const needed = majorityOf(facts?.boxVotes?.count ?? voters.length);
  return voters.filter((node) => !isLost(node)).length >= needed;
}

/** A node that refuses the user's login is alive. */
export function isLost({ standing, problem }: FleetNode): boolean {
  return problem?.code === "silent" || (standing === "failed" && problem !== null);
}

/**
 * Returns `host:port` as a fleet writes it; undefined if the text is no such address. It never begins with a hyphen.
 */
export function typedAddress(text: string): string | undefined {
  const form = /^(\w[\w.-]{0,252}|\[[\da-f:.]{2,45}\]):([1-9]\d{0,4})$/i;
  return Number(form.exec(text.trim())?.[2]) <= 65535 ? text.trim().toLowerCase() : undefined;
}

/** Returns the addresses in the action that must be nodes of the fleet. */
export function nodesIn(action: Action): readonly string[] {
  switch (action.kind) {
    case "failover":
      return [action.replica];
    case "add-node":
      return action.primary === null ? [] : [action.primary];
    case "remove-node":
      return [action.node];
    case "save":
      return action.nodes;
    case "sentinel-failover":
    case "rebalance":
      return [];
  }
}

/** Returns why the action cannot be done now, or undefined. */
export function obstacleTo(action: Action, fleet: Fleet): string | undefined {
  const nodes = nodesIn(action).map((address) => nodeAt(fleet, address));
  if (nodes.includes(undefined)) return "This node is unknown. It may have been removed.";
  const [node] = nodes;
  const refusing = fleet.nodes.find(({ problem }) => problem?.code === "denied");
  // The tool would fail there, when it has changed other nodes already.
  if (refusing !== undefined && fleet.kind === "cluster" && action.kind !== "save")
    return absenceOf(refusing);
  switch (action.kind) {
    case "failover":
      return failoverObstacle(fleet, node!, action.mode);
    case "sentinel-failover":
      return groupObstacle(fleet, action.group);
    case "add-node":
      return additionObstacle(fleet, action.address, node);
    case "remove-node":
      return removalObstacle(fleet, node!);
    case "rebalance":
      return moveObstacle(fleet, slotChanges(fleet));
    case "save":
      return node === undefined ? "No node answers." : undefined;
  }
}

function absenceOf({ label, problem, facts }: FleetNode): string | undefined {
  if (problem?.code === "denied") return `${label} does not accept this user.`;
  if (facts === null) return `${label} does not answer.`;
  return facts.isLoading ? `${label} is loading its data.` : undefined;
}

function failoverObstacle(
  fleet: Fleet,
  replica: FleetNode,
  mode: FailoverMode,
): string | undefined {
  const primary = nodeAt(fleet, replica.primary);
  if (replica.role !== "replica") return `${replica.label} is a primary already.`;
  if (primary === undefined) return `The primary of ${replica.label} is not known.`;
  if (primary.role === "replica")
    return `${replica.label} follows ${primary.label}, which is a replica itself.`;
  if (fleet.kind === "cluster" && primary.slots.length === 0)
    return `${primary.label} has no slots to take over.`;
  const absence = absenceOf(replica) ?? (mode === "safe" ? absenceOf(primary) : undefined);
  if (absence !== undefined) return absence;
  if (mode === "takeover" && isDurable(fleet))
    return "In the durable mode, no node can serve clients without a majority. See the overview for what to do.";
  if (mode !== "safe")
    return isLost(primary) ? undefined : `${primary.label} answers, so no force is needed.`;
  return replica.facts?.link?.state === "up" && !replica.isCutOff
    ? undefined
    : `${replica.label} is not in sync with ${primary.label}. Wait until it is.`;
}

function groupObstacle({ groups }: Fleet, name: string): string | undefined {
  const group = groups.find((each) => each.name === name);
  if (group === undefined) return "The sentinel monitors no primary of this name.";
  return group.isFailingOver ? "A failover is running already." : undefined;
}

function additionObstacle(
  fleet: Fleet,
  text: string,
  primary: FleetNode | undefined,
): string | undefined {
  const address = typedAddress(text);
  if (address === undefined) return "Give the address as host:port, such as 10.0.0.7:7000.";
  if (nodeAt(fleet, address) !== undefined) return `${address} is in the cluster already.`;
  if (primary !== undefined && !dataPrimariesOf(fleet).includes(primary))
    return absenceOf(primary) ?? `${primary.label} cannot have replicas.`;
  return undefined;
}

function removalObstacle(fleet: Fleet, node: FleetNode): string | undefined {
  if (fleet.nodes.length === 1) return `${node.label} is the only node.`;
  if (node.standing === "joining") return `${node.label} has not joined yet.`;
  const absence = absenceOf(node);
  if (absence !== undefined && !isLost(node)) return absence;
  if (node.slots.length === 0) return undefined;
  if (absence !== undefined)
    return `${absence} It still has slots: start it again, or let a replica take over first.`;
  if (dataPrimariesOf(fleet).length === 1 && slotOwnersOf(fleet).length === 1)
    return `${node.label} is the last primary. Let a replica take over, or add a primary first.`;
  return moveObstacle(fleet, slotChanges(fleet, node));
}

function moveObstacle(fleet: Fleet, changes: readonly SlotChange[]): string | undefined {
  if (isDurable(fleet) && !fleet.nodes.some(({ facts }) => facts?.keeper))
    return "Outside a site, the durable mode keeps all slots in one shard.";
  const absence = slotOwnersOf(fleet).map(absenceOf).find(Boolean);
  if (absence !== undefined) return `${absence} Slots move only while all primaries work.`;
  const busy = fleet.nodes.find(({ migrating }) => migrating.length > 0);
  if (busy !== undefined)
    return `${busy.label} is moving a slot. If that was interrupted, run "atoll cluster fix" first.`;
  return changes.length === 0
    ? "Each primary has its share of the slots. Nothing needs to move."
    : (foreignFormat(changes) ?? lackOfRoom(changes));
}

/** The move would fail at its first key, and leave that slot open. Atoll exchanges keys with all others. */
function foreignFormat(changes: readonly SlotChange[]): string | undefined {
  const others = changes.filter(({ node }) => node.facts?.product !== "Atoll");
  const name = ({ label, facts }: FleetNode): string =>
    `${label} (${facts?.product} ${facts?.version})`;
  for (const { node, before, after } of others) {
    if (after > before || keyCountOf(node) === 0) continue;
    const target = others.find((it) => it.after > it.before && !reads(it.node.facts!, node.facts!));
    if (target !== undefined)
      return (
        `${name(target.node)} cannot read the keys of ${name(node)}. ` +
        `Choose the targets yourself, with "atoll cluster reshard".`
      );
  }
  return undefined;
}

/** A server reads its own format and older ones. Redis and Valkey have parted after the format 11. */
function reads(target: NodeFacts, source: NodeFacts): boolean {
  const format = formatOf(source);
  return format <= formatOf(target) && (format <= 11 || source.product === target.product);
}

/** The version of RDB. Those of Redis after 12 are not told apart. */
function formatOf({ product, version }: NodeFacts): number {
  const release = Number.parseFloat(version);
  if (product === "Valkey") return release >= 9 ? 80 : 11;
  return 9 + [7, 7.2, 7.4].filter((first) => release >= first).length;
}

/** Assumes that the slots of a node are of equal size. */
export function movedBytes(changes: readonly SlotChange[]): number {
  const bytesOf = ({ node, before, after }: SlotChange): number =>
    after < before && keyCountOf(node) > 0 ? node.facts!.memoryBytes * (1 - after / before) : 0;
  return changes.reduce((sum, change) => sum + bytesOf(change), 0);
}

export function movedSlots(changes: readonly SlotChange[]): number {
  return changes.reduce((sum, { before, after }) => sum + Math.max(0, after - before), 0);
}

function lackOfRoom(changes: readonly SlotChange[]): string | undefined {
  const slotBytes = movedBytes(changes) / movedSlots(changes);
  for (const { node, before, after } of changes) {
    const { memoryBytes, ceilingBytes } = node.facts!;
    const comingBytes = (after - before) * slotBytes;
    const freeBytes = Math.max(0, ceilingBytes - memoryBytes);
    if (ceilingBytes > 0 && comingBytes > freeBytes)
      return (
        `${node.label} would get about ${bytesText(comingBytes)}, but has room for ${bytesText(freeBytes)}. ` +
        "Raise its maxmemory, or add a primary first."
      );
  }
  return undefined;
}
