/**
 * Defines `Fleet`, the observed state of a deployment: a single server, a primary with replicas, a Sentinel setup, a
 * cluster or a site. `collect/` builds it, `judge.ts` assesses its health, and the dashboard and the tools display it.
 */

import type { Descent } from "../base/redis/lineage.ts";
import type { UplinkStatus } from "../health/uplink.ts";
import type { ClusterFacts } from "../resp/cluster-info.ts";
import type { DurableFacts } from "../resp/durable-info.ts";
import type { KeeperInfo } from "../resp/keeper-info.ts";
import type { LimitFacts } from "../resp/site-memory.ts";
import type { Group, Place, ServerSetup } from "./groups.ts";
import { isProblem, type Problem } from "./problem.ts";

export interface Fleet {
  /** `servers`: a single server, or a primary with its replicas. A site is a cluster with a keeper. */
  readonly kind: "cluster" | "servers" | "sentinel";
  /** See `Source.isThorough`. */
  readonly isThorough?: boolean;
  /** By the clock of the process that has asked. */
  readonly nowMs: number;
  readonly nodes: readonly FleetNode[];
  /** Only for a sentinel. */
  readonly groups: readonly Group[];
  /** From CLUSTER INFO, if the user may run that. */
  readonly cluster?: { readonly isDown: boolean; readonly replicasVote: boolean };
  /** Null, or the command that the user lacks to see the nodes. `nodes` then has only the node that was asked first. */
  readonly missingRight: string | null;
  /** For `servers` that sentinels are connected to: why those sentinels could not be asked. */
  readonly sentinelProblem?: Problem;
}

export type SlotRanges = readonly (readonly [first: number, last: number])[];

export interface FleetNode {
  /** `host:port`, with brackets for IPv6. It is the node's key in calls and in the page's addresses. */
  readonly address: string;
  readonly host: string;
  /** The shortest name that is unique in the fleet: `7002` if no other node has that port, else the address. */
  readonly label: string;
  /** In a cluster; else empty. */
  readonly id: string;
  /** True for the node that was asked first. All roles, slots and statuses are as that node sees them. */
  readonly isSelf: boolean;
  readonly role: "primary" | "replica" | "sentinel";
  /** True for a primary that only votes, and cannot have slots or replicas. */
  readonly isWitness?: boolean;
  /** True for a node of a cluster that has `cluster-replica-no-failover`. */
  readonly isBarred?: boolean;
  /** For a replica, the address of its primary. */
  readonly primary: string | null;
  /** The name of the sentinel's group. */
  readonly group: string | null;
  readonly slots: SlotRanges;
  /** In a cluster: the configuration epoch. */
  readonly epoch?: number;
  /** Slots that are being moved away, with the address of the target. */
  readonly migrating: readonly (readonly [slot: number, target: string])[];
  /** What the cluster or the sentinel thinks of it. */
  readonly standing: "up" | "suspected" | "failed" | "joining";
  /** For a replica, what the sentinel knows of its link. It counts only where `facts` is null. */
  readonly reportedLink?: "up" | "down";
  /** Null if the node has not answered; `problem` says why. */
  readonly facts: NodeFacts | null;
  readonly problem: Problem | null;
  /** True if the address is not known to lead to this node, so that it must not get the user's password. */
  readonly isUnverified?: boolean;
  /** True for a replica of an earlier collection that its primary no longer lists. */
  readonly isMissed?: boolean;
  /** True for a replica whose link counts as up, although nothing arrives over it. */
  readonly isCutOff?: boolean;
  /** Only where sentinels name the nodes. */
  readonly place?: Place;
  /** The remaining fields are only in a thorough fleet, and only for nodes to which they apply. */
  readonly view?: ClusterView | Problem;
  /** For a node that cannot be reached from here: the addresses of the nodes that are in contact with it, if any. */
  readonly reachedBy?: readonly string[];
  readonly setup?: ServerSetup;
  /** `min-replicas-to-write`, if it is in force. */
  readonly replicasToWrite?: number | Problem;
  /** After a failed save: true if the settings let the server accept writes anyway. */
  readonly ignoresFailedSave?: boolean;
  /** True for a primary without replicas that still keeps the backlog for one. */
  readonly hasLostReplica?: boolean;
}

/** What a node of a cluster says itself. It differs from the fleet's view during a partition or a failover. */
export interface ClusterView extends ClusterFacts {
  readonly id: string;
  readonly epoch: number;
  readonly primaryId: string | undefined;
  readonly slots: SlotRanges;
  /** For a replica, the slots of its primary. */
  readonly primarySlots?: SlotRanges;
  /** The slots that the node is moving away, with the ID of the target. */
  readonly migrating?: readonly (readonly [slot: number, targetId: string])[];
  /** The slots that the node is importing or migrating. */
  readonly openSlots: readonly number[];
  /** The other nodes that this node neither suspects nor counts as failed. */
  readonly reachedIds: readonly string[];
  /** Those of `reachedIds` to which it also has a connection. */
  readonly connectedIds: readonly string[];
  /** See `FleetNode.isBarred`. */
  readonly isBarred: boolean;
  /** Equal for all nodes that agree about the owners of the slots. */
  readonly signature: string;
}

export interface ReplicationFacts {
  /** The history of the node's data, and the history that it continues. */
  readonly id: string;
  readonly formerId: string;
  readonly offset: number;
  /** For a restarted replica of Atoll that has no offset yet: the offset of the data in its file. */
  readonly fileOffset?: number | undefined;
  /** For a replica: the history of its data. `offset` is at or after the end of its last write. */
  readonly descent?: (Descent & { readonly replid: string }) | undefined;
  readonly replicaCount: number;
  /** The replicas that count for `min-replicas-to-write`. Null if that setting is off. */
  readonly goodReplicaCount: number | null;
  /** The connected replicas, each with the time since it last acknowledged the stream. */
  readonly replicas?: readonly {
    readonly host: string;
    readonly port: number;
    readonly lagSeconds: number;
  }[];
  /** True while FAILOVER pauses writes until a replica has caught up. */
  readonly awaitsSuccessor?: boolean;
  /** The rest is about a replica. This is the address that it replicates from. */
  readonly source: string | null;
  /** Why a replica of Atoll knows that its data is incomplete, and not merely behind. */
  readonly shortfall?: string;
  /** True if it has recently received something from its primary. */
  readonly hearsPrimary?: boolean;
  readonly priority: number;
  /** Negative if the link was never up. */
  readonly linkDownMs: number;
}

/** From INFO. */
export interface NodeFacts {
  readonly product: "Atoll" | "Redis" | "Valkey";
  readonly version: string;
  readonly runId: string;
  /** The role that the node itself reports. */
  readonly role: FleetNode["role"];
  readonly uptimeSeconds: number;
  readonly isLoading: boolean;
  /** True for a sentinel that does not act, because it distrusts its clock. */
  readonly isTilted?: boolean;
  /** The time until a CLIENT PAUSE ends. Redis does not report pauses. */
  readonly pauseLeftMs?: number;
  readonly memoryBytes: number;
  /** The part of `memoryBytes` that does not count for the ceiling, such as buffers for replicas. */
  readonly uncountedBytes: number;
  /** `maxmemory`, or else what the node can have at most; 0 if that is unknown. */
  readonly ceilingBytes: number;
  /** In a site: what sets that ceiling. */
  readonly limit?: LimitFacts;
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
  readonly replication: ReplicationFacts;
  readonly save: {
    readonly ageSeconds: number;
    readonly changes: number;
    readonly isRunning: boolean;
    /** Of the last snapshot or write to the append-only file. */
    readonly hasFailed: boolean;
    readonly hasFailedRewrite?: boolean;
    /** That rewrite was to create the append-only file. */
    readonly lacksFile?: boolean;
    /** The disk has no room for the next rewrite. */
    readonly lacksRoom?: boolean;
    readonly isAppendOnly: boolean;
  };
  /** For a cluster node of Atoll that is cut off: the time since its data was last known to be current. */
  readonly dataAgeSeconds?: number | undefined;
  /** For a cluster node of Atoll: a sentence on what is wrong with the files from which it has its data. */
  readonly fileDamage?: string;
  /** True for a primary that serves nobody because of its files. */
  readonly refusesFiles?: true;
  readonly durable?: DurableFacts;
  readonly uplink?: UplinkStatus;
  /** What the checks of copies and files have found, as a clause that follows the node's name. */
  readonly damage?: string;
  /** How many time series have hidden samples. */
  readonly hiddenSeries?: number;
  /** Only for a node of a box. */
  readonly keeper?: KeeperInfo;
  /** Only where the boxes vote: whether this node has the vote of its box, and how many votes there are. */
  readonly boxVotes?: { readonly hasOne: boolean; readonly count: number };
}

export function viewOf({ view }: FleetNode): ClusterView | undefined {
  return view === undefined || isProblem(view) ? undefined : view;
}

export function hearsPrimary({ facts }: FleetNode): boolean {
  return facts?.replication.hearsPrimary === true;
}

export function roleOf(node: FleetNode): FleetNode["role"] | "witness" {
  return node.isWitness ? "witness" : node.role;
}

export function slotCountOf({ slots }: Pick<FleetNode, "slots">): number {
  return slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

export function doOverlap(left: SlotRanges, right: SlotRanges): boolean {
  return left.some(([first, last]) => right.some(([from, to]) => first <= to && from <= last));
}

export function keyCountOf({ facts }: Pick<FleetNode, "facts">): number {
  return facts?.keys.reduce((sum, [, count]) => sum + count, 0) ?? 0;
}

export function replicasOf({ nodes }: Fleet, { address }: FleetNode): FleetNode[] {
  return nodes.filter(({ primary }) => primary === address);
}

export function nodeAt({ nodes }: Fleet, address: string | null): FleetNode | undefined {
  return nodes.find((node) => node.address === address);
}

/** `0–5460, 6000`, or the first ranges and the number of the others. */
export function rangesText({ slots }: Pick<FleetNode, "slots">, countMax = 2): string {
  const texts = slots
    .slice(0, countMax)
    .map(([first, last]) => (first === last ? first : `${first}–${last}`));
  return texts.join(", ") + (slots.length > countMax ? ` +${slots.length - countMax}` : "");
}
