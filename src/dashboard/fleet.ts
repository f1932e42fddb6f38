/**
 * The fleet: all nodes that the dashboard's node knows, as the user may see them. It may be a cluster, servers without one,
 * or what a sentinel monitors. Every view starts from it.
 */
import type { DurableFacts } from "../resp/durable-info.ts";
import type { KeeperInfo } from "../resp/keeper-info.ts";
import type { UplinkStanding } from "../resp/uplink-info.ts";

export interface Fleet {
  /** `servers`: a single server, or a primary with its replicas. */
  readonly kind: "cluster" | "servers" | "sentinel";
  /** By the clock of the node that serves the page. */
  readonly nowMs: number;
  readonly nodes: readonly FleetNode[];
  /** Only for a sentinel. */
  readonly groups: readonly Group[];
  /** From CLUSTER INFO, if the user may run that. */
  readonly cluster?: { readonly isDown: boolean; readonly replicasVote: boolean };
  /** Null, or the command that the user lacks to see the nodes. `nodes` then has only the one that serves the page. */
  readonly missingRight: string | null;
}

export interface FleetNode {
  /** `host:port`, with brackets for IPv6. It is the node's key in calls and in the page's addresses. */
  readonly address: string;
  readonly host: string;
  /** The shortest name that is unique in the fleet: `7002` if no other node has that port, else the address. */
  readonly label: string;
  /** In a cluster; else empty. */
  readonly id: string;
  /** True for the node that serves the page. */
  readonly isSelf: boolean;
  readonly role: "primary" | "replica" | "sentinel";
  /** True for a primary that only votes, and cannot have slots or replicas. */
  readonly isWitness?: boolean;
  /** For a replica, the address of its primary. */
  readonly primary: string | null;
  /** The name of the sentinel's group. */
  readonly group: string | null;
  readonly slots: readonly (readonly [first: number, last: number])[];
  /** Slots that are being moved away, with the address of the target. */
  readonly migrating: readonly (readonly [slot: number, target: string])[];
  /** What the cluster or the sentinel thinks of it. */
  readonly standing: "up" | "suspected" | "failed" | "joining";
  /** For a replica, what the sentinel knows of its link. It counts only where `facts` is null. */
  readonly reportedLink?: "up" | "down";
  /** Null if the node has not answered; `problem` says why. */
  readonly facts: NodeFacts | null;
  readonly problem: { readonly code: "silent" | "denied"; readonly text: string } | null;
}

/** From INFO. */
export interface NodeFacts {
  readonly product: "Atoll" | "Redis" | "Valkey";
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly isLoading: boolean;
  /** True for a sentinel that does not act, because it distrusts its clock. */
  readonly isTilted?: boolean;
  readonly memoryBytes: number;
  /** `maxmemory`, or else what the node can have at most; 0 if that is unknown. */
  readonly ceilingBytes: number;
  /** False if writes fail at the ceiling. */
  readonly evicts: boolean;
  /** Of all databases that have keys. */
  readonly keys: readonly (readonly [database: number, count: number])[];
  readonly clients: number;
  readonly commandsPerSecond: number;
  /** Null for a primary. `lagBytes` is null if the primary has not answered. */
  readonly link: {
    readonly state: "up" | "down" | "synchronizing";
    readonly lagBytes: number | null;
  } | null;
  readonly save: {
    readonly ageSeconds: number;
    readonly changes: number;
    readonly isRunning: boolean;
    /** Of the last snapshot or write to the append-only file. */
    readonly hasFailed: boolean;
    readonly isAppendOnly: boolean;
  };
  readonly durable?: DurableFacts;
  readonly uplink?: UplinkStanding;
  /** How many time series have hidden samples. */
  readonly hiddenSeries?: number;
  /** Only for a node of a box. */
  readonly keeper?: KeeperInfo;
  /** Only where the boxes vote: whether this node has the vote of its box, and how many votes there are. */
  readonly boxVotes?: { readonly hasOne: boolean; readonly count: number };
}

/** A primary that the sentinel monitors. */
export interface Group {
  readonly name: string;
  readonly primary: string;
  readonly quorum: number;
  /** Addresses, including this sentinel's. */
  readonly sentinels: readonly string[];
  readonly reachableSentinelCount: number;
  readonly isFailingOver: boolean;
}

export function roleOf(node: FleetNode): FleetNode["role"] | "witness" {
  return node.isWitness ? "witness" : node.role;
}

export function slotCountOf({ slots }: FleetNode): number {
  return slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

export function keyCountOf({ facts }: FleetNode): number {
  return facts?.keys.reduce((sum, [, count]) => sum + count, 0) ?? 0;
}

export function replicasOf({ nodes }: Fleet, { address }: FleetNode): FleetNode[] {
  return nodes.filter(({ primary }) => primary === address);
}

export function nodeAt({ nodes }: Fleet, address: string | null): FleetNode | undefined {
  return nodes.find((node) => node.address === address);
}

/** `0–5460, 6000`, or the first ranges and the number of the others. */
export function rangesText({ slots }: FleetNode, countMax = 2): string {
  const texts = slots
    .slice(0, countMax)
    .map(([first, last]) => (first === last ? first : `${first}–${last}`));
  return texts.join(", ") + (slots.length > countMax ? ` +${slots.length - countMax}` : "");
}
