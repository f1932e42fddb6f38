/**
 * `Situation`, the state of the deployment as `atoll recover` has observed it at one moment, and the functions with
 * which the planner queries it.
 */

import { addressText, splitAddress } from "../../base/net/address.ts";
import type { BrokenMove } from "../../deployment/findings/stranded.ts";
import { type Fleet, type FleetNode, viewOf } from "../../deployment/fleet.ts";
import type { Health } from "../../health/site.ts";
import type { BoxLine, Outlook } from "../../keeper/effects.ts";
import type { Shape } from "../../keeper/site.ts";

export interface Situation {
  readonly fleet: Fleet;
  readonly health: Health;
  /** The judge's advice for its worst finding, or "". */
  readonly advice: string;
  /** Set if the command runs on a box. */
  readonly site?: SiteState | undefined;
  readonly nodeTimeoutMs: number;
  /** For how long the command has seen no node appear, restart, fail, or change its role or cluster state. */
  readonly steadyMs: number;
  /** The time since the verdict or its reason last changed. Infinity if the command has seen no such change. */
  readonly verdictMs: number;
  /** The highest replication offset that any node has heard from each silent primary, by its ID. */
  readonly lastOffsets: ReadonlyMap<string, number>;
  readonly differences: readonly Difference[];
  /** In a cluster by hand: the slot migrations whose target is lost. */
  readonly moves?: readonly StrandedMove[];
  /** True in a cluster by hand that misses nodes, if a running node lacks CLUSTER BUMPEPOCH OUTRANK. */
  readonly cannotOutrank?: boolean;
}

export interface StrandedMove extends BrokenMove {
  /** The nodes with keys that had already moved: replicas of the lost target, or its successor. */
  readonly holders: readonly FleetNode[];
}

export interface SiteState {
  readonly boxes: readonly BoxLine[];
  readonly outlook: Outlook;
  readonly shape: Shape;
  readonly isReshaped?: boolean;
  /** True while the keeper still expects an election. */
  readonly isSettling: boolean;
  /** True if the box is named by an IP address at which it does not listen. */
  readonly hasMoved: boolean;
  /** True with `--alone`. */
  readonly wantsAlone?: boolean | undefined;
}

/** A shard whose copies differ in a way that the nodes do not settle themselves. */
export interface Difference {
  readonly primary: FleetNode;
  /** The nodes, grouped by equal data. */
  readonly versions: readonly (readonly FleetNode[])[];
  /** Some of the things that differ, such as `"photo" in database 0`. */
  readonly examples: readonly string[];
}

/** A new node may answer at the address of a lost one, so the ID must match. */
export function isPresent(node: FleetNode): boolean {
  return viewOf(node)?.id === node.id;
}

export function missingNodes({ nodes }: Fleet): FleetNode[] {
  return nodes.filter((node) => node.standing !== "joining" && !isPresent(node));
}

export function lostPrimaries(fleet: Fleet): FleetNode[] {
  return missingNodes(fleet).filter(({ slots }) => slots.length > 0);
}

/** Returns the address by which the other nodes know this one. */
export function announcedAddress({ host, address }: FleetNode): string {
  return addressText(host, splitAddress(address).port);
}

/** Returns the name that `atoll status` shows for a node. */
export function nodeName({ site }: Situation, node: FleetNode): string {
  if (node.host === "") return `node ${node.id.slice(0, 8)}`;
  const box = site?.boxes.find(({ nodes }) => nodes.some(({ id }) => id === node.id));
  return announcedAddress(box ? { ...node, host: splitAddress(box.name).host } : node);
}

export function nodeNames(situation: Situation, nodes: readonly FleetNode[]): string {
  return nodes.map((node) => nodeName(situation, node)).join(", ");
}

export function answeringBoxes({ boxes }: SiteState): BoxLine[] {
  return boxes.filter(({ silence }) => silence === undefined);
}

export function silentBoxes({ boxes }: SiteState): BoxLine[] {
  return boxes.filter(({ silence }) => silence !== undefined);
}

/** Returns the silent boxes whose name no new box has taken. */
export function awaitedBoxes(site: SiteState): BoxLine[] {
  const taken = answeringBoxes(site).map(({ name }) => name);
  return site.boxes.filter(({ name }) => !taken.includes(name));
}

export function boxNames(boxes: readonly BoxLine[]): string {
  return [...new Set(boxes.map(({ name }) => name))].join(", ");
}

/** Returns the nodes that an answering box should run, but that do not answer it. */
export function absentNodes(site: SiteState | undefined) {
  return (site?.boxes ?? []).flatMap(({ name, absent }) => {
    const { host } = splitAddress(name);
    return absent.map((node) => ({ ...node, host, name: addressText(host, node.port) }));
  });
}
