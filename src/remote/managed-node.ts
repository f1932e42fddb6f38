/**
 * Represents a node for `atoll cluster`, backups and other tools: the connection to the node, and the line of CLUSTER
 * NODES in which it describes itself.
 */

import type { BuiltInModule } from "../base/redis/built-in-modules.ts";
import type { KeeperState } from "../health/site.ts";
import type { DurableFacts } from "../resp/durable-info.ts";
import { infoNumber } from "../resp/info-fields.ts";
import { type NodeLine, rangesText, type SlotRange } from "../resp/node-lines.ts";
import type { ServerConnection } from "./connection.ts";

export class ManagedNode {
  connection: ServerConnection | undefined;
  /** True if the connection has ended during the command. */
  isLost = false;
  /** True if its last reply was LOADING. */
  isLoading = false;
  id = "";
  busPort = 0;
  flags: readonly string[] = [];
  /** For a replica, the ID of its primary. */
  primaryId: string | undefined;
  epoch = 0;
  /** In ascending order, unless the slots were moved. */
  slots = new Set<number>();
  /** Slots in migration, with the ID of the node at the other end. */
  readonly migrating = new Map<number, string>();
  readonly importing = new Map<number, string>();
  replicaCount = 0;
  /** Undefined until the node was asked. */
  keyCount: number | undefined;
  /** Undefined until the node was asked. */
  hasPlainPort: boolean | undefined;
  /** Undefined until the node was asked, and outside of a site. */
  keeperState: KeeperState | undefined;
  /** Undefined until the node was asked, and without the mode. */
  durable: DurableFacts | undefined;
  /** The slots in which it has values of a module, for the modules that it was searched for. */
  readonly moduleSlots = new Map<BuiltInModule, ReadonlySet<number>>();
  /** 0: not known yet. See `forEachDatabase`. */
  databaseCount = 0;

  constructor(
    readonly host: string,
    readonly port: number,
  ) {}

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  get isReplica(): boolean {
    return this.primaryId !== undefined;
  }

  /** Takes over what the node says about itself. */
  update(line: NodeLine): void {
    this.id = line.id;
    this.busPort = line.busPort;
    this.flags = line.flags;
    this.primaryId = line.flags.includes("slave") ? line.primaryId : undefined;
    this.epoch = line.epoch;
    this.slots = new Set(line.slots.flatMap(numbersOf));
    for (const open of line.openSlots) {
      const [, slot, direction, id = ""] = /^\[(\d+)-([<>])-(.*)\]$/.exec(open) ?? [];
      if (slot === undefined) continue;
      (direction === ">" ? this.migrating : this.importing).set(Number(slot), id);
    }
  }
}

/** `info` is a reply to INFO. */
export function isPlainPort(info: string): boolean {
  return infoNumber(info, "plain_client") === 1;
}

export function whyNoCluster(info: string): string {
  return isPlainPort(info)
    ? "is a plain port, which hides the cluster. Use the node's usual port."
    : "is not configured as a cluster node.";
}

export function numbersOf({ first, last }: SlotRange): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** Returns a text such as `[0-5460],[7000]`. */
export function slotsText(slots: Iterable<number>): string {
  return rangesText(slotRanges(slots));
}

export function slotRanges(slots: Iterable<number>): SlotRange[] {
  const ranges: { first: number; last: number }[] = [];
  for (const slot of [...slots].sort((left, right) => left - right)) {
    const range = ranges.at(-1);
    if (range?.last === slot - 1) range.last = slot;
    else ranges.push({ first: slot, last: slot });
  }
  return ranges;
}

/** Describes a node in two or three lines. */
export function describeNode(node: ManagedNode, indent = ""): string {
  const { id, address, slots, flags, isReplica, primaryId, replicaCount } = node;
  const shownFlags = flags.filter((flag) => flag !== "myself").join();
  const relation = isReplica
    ? `\n${indent}   replicates ${primaryId}`
    : replicaCount > 0
      ? `\n${indent}   ${replicaCount} additional replica(s)`
      : "";
  return (
    `${indent}${isReplica ? "S" : "M"}: ${id} ${address}\n` +
    `${indent}   slots:${slotsText(slots)} (${slots.size} slots) ${shownFlags}${relation}\n`
  );
}
