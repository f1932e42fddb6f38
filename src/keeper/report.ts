/**
 * The types of the reports that boxes exchange, and of a box's observations of itself. A rolling upgrade mixes this
 * release with the previous one, so a new field stays optional for one release, and no field may change.
 */

import type { Death } from "../base/redis/deaths.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { Silence } from "../health/box-phrases.ts";
import type { Cause } from "../health/cause.ts";
import type { Health } from "../health/site.ts";
import type { UplinkStatus } from "../health/uplink.ts";
import type { ComparisonReport } from "../resp/comparison-info.ts";
import type { DurableFacts } from "../resp/durable-info.ts";
import { type NodeLine, type SlotRange, slotSignature } from "../resp/node-lines.ts";
import type { SiteFacts } from "../resp/site-instructions.ts";
import { usedBytesTolerance } from "./limits.ts";
import { without } from "./ranges.ts";
import type { SharedReport } from "./shared-state.ts";
import type { Member, Shape, Site } from "./site.ts";

/** The options of `atoll up --join`. */
export interface BoxSettings {
  readonly former?: FormerBox | undefined;
  /** The boxes listed in `--join`, each as `host:port` (see `addressText`) in lower case. */
  readonly list: readonly string[];
  /** The host name of the machine. */
  readonly machineName?: string | undefined;
  readonly bootId?: string | undefined;
  /** The first client port. */
  readonly port: number;
  readonly isWitness: boolean;
  readonly shape: Shape;
  /** True with `--plain-port` or `--plain-socket`. */
  readonly hasPlainClients?: boolean | undefined;
  /** The number of databases that this box asks for when it founds a site. */
  readonly databases: number;
  /** The cluster's node timeout. The keeper's delays before its steps are multiples of it. */
  readonly nodeTimeoutMs: number;
  /** True unless the operator has given `--node-timeout`. */
  readonly hasDefaultTimeout?: boolean | undefined;
  /**
   * True if the box's local settings define the clients' password, so that it is not derived from the site's secret.
   */
  readonly hasOwnPassword: boolean;
  readonly ownSettings: readonly OwnSetting[];
  /** The value of `--sentinel-name`. It is set only for a box with a Sentinel port. */
  readonly sentinelName?: string | undefined;
  /** True with `--durable`. Such a box founds or joins only a durable site. */
  readonly wantsDurable?: boolean | undefined;
  /** True if the box was started with `appendonly no` for its nodes. */
  readonly lacksLog?: boolean | undefined;
  /** The number of nodes for which the box's ranges of ports have room. */
  readonly nodeCountMax: number;
  /** The box's version of Atoll, for example "0.6.0, commit 1a2b3c4d". */
  readonly release: string;
}

/**
 * What could be recovered about a box whose record is damaged. The box may rejoin only this site, as a new member that
 * keeps its old nodes.
 */
export interface FormerBox {
  readonly siteId: string;
  readonly nodeCount: number;
  /** Tells the operator how to reach the data if the site has no other box. */
  readonly rescue: string;
}

export type DurableReport = Pick<
  DurableFacts,
  "state" | "memberIds" | "currentIds" | "causes" | "trouble" | "waitUs" | "hasFreshReads"
>;

/** The state of a node, mostly taken from its reply to INFO. */
export interface NodeFigures {
  readonly port: number;
  /** True if the node reports `cluster_state:ok`. */
  readonly isOk: boolean;
  /** True for a replica whose replication link is up, and that has the data of its current primary. */
  readonly isSynchronized: boolean;
  readonly hasKeys: boolean;
  /** True while a slot migration to or from this node is running. */
  readonly isMoving: boolean;
  readonly usedBytes: number;
  /** The limit in effect: the node's `maxmemory`, or that of the site's memory plan if it is lower. */
  readonly limitBytes: number;
  /** True if the node evicts keys at its memory limit, instead of refusing writes. */
  readonly evicts: boolean;
  /** True if `cluster-keeper-paused` is set on the node. */
  readonly isPaused: boolean;
  /** The node's replication offset. It is left out while the site is healthy. */
  readonly offset?: number | undefined;
  /** True while the node is receiving a full synchronization from its primary. */
  readonly isTransferring?: boolean | undefined;
  /** The problems that concern only this node. Their subjects are empty. */
  readonly causes?: readonly Cause[] | undefined;
  /** The first of them as a phrase to print after the node's name, for boxes that do not know its code. */
  readonly warning?: string | undefined;
  /**
   * A status phrase about the node's hidden time series samples. They may be hidden on purpose, so they do not affect
   * the site's health.
   */
  readonly hiddenSamples?: string | undefined;
  /** The result of comparing this primary's data with its replicas'. Only primaries report it. */
  readonly comparison?: ComparisonReport | undefined;
  /** The node's site-related state, such as its vote and its configuration version. */
  readonly site: SiteFacts;
  /** The node's state in durable mode. Undefined if it is not in that mode. */
  readonly durable?: DurableReport | undefined;
  /** An estimate of what the node has written to its disk in the last 24 hours, or since its start. */
  readonly dailyWrittenBytes?: number | undefined;
  /** True if the node runs with `appendonly no`. */
  readonly lacksLog?: boolean | undefined;
  /**
   * Hashes of the node's users and of the settings that must match on all nodes. Each key is the name to use in the
   * message about a mismatch.
   */
  readonly digests?: Readonly<Record<string, string>> | undefined;
}

/** A node of this box that answers. `view` is its parsed reply to CLUSTER NODES. */
export interface OwnNode extends NodeFigures {
  readonly view: readonly NodeLine[];
}

export interface NodeReport extends NodeFigures {
  readonly id: string;
  readonly primaryId?: string | undefined;
  readonly slots: readonly SlotRange[];
  /** True if the node has a slot in the MIGRATING or IMPORTING state of a key-by-key migration. */
  readonly hasOpenSlots: boolean;
  /** The slots for which this node knows no owner. */
  readonly unowned: readonly SlotRange[];
  /** A hash of the node's slot map. It is equal for nodes that agree about the owners of all slots. */
  readonly layout: number;
  /** True if `cluster-replica-no-failover` is set on the node. */
  readonly isBarred?: boolean | undefined;
}

/**
 * A node that should be running but does not answer. The reason "starting" means that it was just launched and has not
 * crashed before.
 */
export interface AbsentNode {
  readonly port: number;
  readonly reason: "starting" | "loading" | "down";
  /** Why the node does not answer, for example "cannot be started: ...". */
  readonly problem?: string | undefined;
  /** True if the node is blocked by a long-running script. */
  readonly isBusy?: boolean | undefined;
  /** Set if the node cannot load its files. `command` is what an operator can run to repair them. */
  readonly damage?: { readonly reason: string; readonly command: string } | undefined;
  /** True if the box keeps the node down, because it has run out of memory repeatedly. */
  readonly isStarved?: boolean | undefined;
  /** Set from the end of a primary's process until the next one answers. */
  readonly death?: Death | undefined;
}

/** A node that the kernel has recently killed for lack of memory. */
export interface KillReport {
  readonly port: number;
  /** True if another node of the box, or the same one, was killed shortly before. */
  readonly isRepeated: boolean;
}

/** The facts about a box from which the site's memory plan is made. */
export interface MemoryReport {
  /** The memory of the machine or its cgroup, divided by `ATOLL_MEMORY_SHARES`. */
  readonly totalBytes: number;
  readonly swapBytes: number;
  readonly kill?: KillReport | undefined;
}

/**
 * The result of a box's poll of its own nodes and machine, with which each round begins. Every node of the box is in
 * either `nodes` or `absent`.
 */
export interface Observation {
  readonly nodes: readonly OwnNode[];
  readonly absent: readonly AbsentNode[];
  /** The memory that the box can still give to its nodes. */
  readonly freeBytes: number;
  readonly memory?: MemoryReport | undefined;
  /** Undefined if the file system does not tell its size. */
  readonly diskFreeBytes?: number | undefined;
  /** The disk's problem, as a phrase to print after the box's name, such as "has a full disk". */
  readonly diskTrouble?: string | undefined;
  /** The folder with the writes that the box's nodes have set aside, or undefined if there are none. */
  readonly asideFolder?: string | undefined;
  /** An entry of that folder with confirmed writes, which the operator has not dealt with. */
  readonly confirmedAside?: string | undefined;
  /** For the only box of a site: the address at which other machines probably reach it. */
  readonly outerIp?: string | undefined;
  /** The machine's wall-clock time minus the keeper's monotonic time (`nowMs`). */
  readonly wallOffsetMs?: number | undefined;
  /**
   * The sum of the nodes' change counters, by which an idle box detects changes without polling. Undefined if some node
   * has no heartbeat, or must be polled in every round.
   */
  readonly changeCount?: number | undefined;
  /**
   * The outcome of the step that a "begin" effect started. It is set only once, in the first poll that began after the
   * step had finished.
   */
  readonly ended?: { readonly problem?: string | undefined } | undefined;
}

/** The result of a box's attempt to open the newest backup. An empty object means success. */
export interface ProofReport {
  readonly isUntried?: boolean | undefined;
  readonly obstacle?: string | undefined;
  /** True if the failure may be just a network outage, and has not lasted long enough to affect the site's health. */
  readonly isUnsure?: boolean | undefined;
}

/** What a box knows about the site's newest backup, and the state of its own backup attempts. */
export interface BackupReport {
  readonly planId: string;
  /** The newest known backup, identified by `number`, holds the data as of `savedMs`, measured by the site's clock. */
  readonly savedMs?: number | undefined;
  readonly number?: number | undefined;
  /** When the backup was created. This distinguishes two backups that have the same number. */
  readonly madeMs?: number | undefined;
  /** Whether this box could open the newest backup. */
  readonly proof?: ProofReport | undefined;
  /** The progress of the backup that this box is making, for example "uploading (40 %)". */
  readonly doing?: string | undefined;
  /** True while the backup is reading data from the nodes. No slots may be migrated during that time. */
  readonly isReading?: boolean | undefined;
  readonly hasUpload?: boolean | undefined;
  readonly failures: number;
  readonly problem?: string | undefined;
}

/** A box's report about the uplink. It is sent while the box's shared configuration defines an uplink. */
export interface UplinkReport {
  /** Set if this box claims to be the one that runs the uplink. The claim with the highest term wins. */
  readonly term?: number | undefined;
  /**
   * The latest status of this box's uplink process, or the reason why it stopped. Sent only by a box that claims to run
   * the uplink.
   */
  readonly standing?: UplinkStatus | undefined;
}

/** An empty box that waits to join a site (`admission.ts`). */
export type Applicant = Pick<Member, "id" | "name" | "isWitness">;

export interface BoxReport {
  readonly id: string;
  /** A random ID that changes each time the box process starts. */
  readonly runId: string;
  /**
   * The name under which other boxes should call this one. Undefined until the box has found itself in its `--join`
   * list, or has learned its address.
   */
  readonly name?: string | undefined;
  readonly port: number;
  readonly isWitness: boolean;
  readonly list: readonly string[];
  readonly shape: Shape;
  /** True with `--plain-port` or `--plain-socket`. Release 0.5.0 does not report it. */
  readonly hasPlainClients?: boolean | undefined;
  /** The number of databases that the box asks for when it founds a site. */
  readonly databases: number;
  /** Whether the box was started with `--durable`. */
  readonly wantsDurable: boolean;
  readonly lacksLog?: boolean | undefined;
  /** The ID of the site that this box is ready to found. Set only while it has no site. */
  readonly proposal?: string | undefined;
  readonly site?: Site | undefined;
  /** The ID of the site that this box waits to join. It reports no `site` meanwhile. */
  readonly appliesTo?: string | undefined;
  /** The boxes that wait to join, and have answered this box. */
  readonly applicants: readonly Applicant[];
  /** The state of the box's copy of the shared configuration. */
  readonly shared: SharedReport;
  readonly nodes: readonly NodeReport[];
  readonly absent: readonly AbsentNode[];
  readonly freeBytes: number;
  /** Undefined until the box has polled its machine. */
  readonly memory?: MemoryReport | undefined;
  readonly diskFreeBytes?: number | undefined;
  /** See `BoxSettings`. */
  readonly nodeCountMax: number;
  /**
   * The IDs of all slot-owning primaries that this box's nodes know of. The nodes of a new box do not know of primaries
   * that were lost earlier.
   */
  readonly ownerIds?: readonly string[] | undefined;
  /**
   * The primaries in `ownerIds` that this box's nodes can reach. A primary keeps running if only its box process has
   * died.
   */
  readonly reachedIds?: readonly string[] | undefined;
  /** The IDs of the nodes that this box's nodes have flagged as `fail?` or `fail`, or whose pongs are overdue. */
  readonly suspectedIds?: readonly string[] | undefined;
  /**
   * `silentIds` lists the members that did not answer this box's last call. `doubtedIds` lists those that it has seen
   * fail repeatedly.
   */
  readonly silentIds?: readonly string[] | undefined;
  readonly doubtedIds?: readonly string[] | undefined;
  /** Problems with the box's disk and clock, as phrases to print after its name. */
  readonly diskTrouble?: string | undefined;
  readonly clockTrouble?: string | undefined;
  /** See `Observation.asideFolder`. */
  readonly asideFolder?: string | undefined;
  /** See `Observation.confirmedAside`. */
  readonly confirmedAside?: string | undefined;
  /**
   * `clock` holds the machine's wall-clock time and the site's time. `isStale` is true if the rest of the report is out
   * of date. The keeper's rounds take both only from answers, not from incoming calls.
   */
  readonly clock?: { readonly wallMs: number; readonly siteMs?: number | undefined } | undefined;
  readonly isStale?: boolean | undefined;
  /** The site's health as this box sees it. When it changes, the other boxes start a round immediately. */
  readonly level: Health["level"];
  readonly release: string;
  /** The boot ID of the kernel, which boxes on one machine share. */
  readonly bootId?: string | undefined;
  /** Settings that should be the same on all boxes. */
  readonly nodeTimeoutMs: number;
  readonly hasOwnPassword: boolean;
  /** The box's local settings, as they were when it started. */
  readonly ownSettings: readonly OwnSetting[];
  /** The box's `--sentinel-name`, or empty if it has no Sentinel port. */
  readonly sentinelName: string;
  readonly backup?: BackupReport | undefined;
  readonly uplink?: UplinkReport | undefined;
  /** True if the box can rest, because none of its nodes must be polled in every round. */
  readonly hasHeartbeats: boolean;
  /** True while a restart requested with `atoll restart` is pending on this box. */
  readonly wantsRestart: boolean;
  /** True if the box is requesting the turn (the site-wide lock) in order to perform a step, or is performing one. */
  readonly wantsTurn: boolean;
  /** The run ID of the box that this box votes for as the holder of the turn (the site-wide lock). */
  readonly backs?: string | undefined;
  /** A description of the keeper step that this box is performing. */
  readonly doing?: string | undefined;
  /** Why this box's last keeper step failed, while that step is waiting to be retried. */
  readonly problem?: string | undefined;
}

/** The result of calling one of the contacts in this round. */
export type Answer =
  | {
      readonly contact: string;
      readonly report: BoxReport;
      /** The addresses of the connection: the other box's, and our own. */
      readonly ip: string;
      readonly ownIp: string;
      /**
       * When the answer arrived, on the keeper's monotonic clock (`nowMs`). If undefined, the end of the round is
       * assumed.
       */
      readonly receivedMs?: number | undefined;
    }
  | {
      readonly contact: string;
      /** Why the box gave no answer, as a phrase to print after its name, such as "refuses the connection". */
      readonly silence: Silence;
      /** The nodes that the box last ran, if it was refused because its release is too old. */
      readonly refusedNodeIds?: readonly string[] | undefined;
    };

/**
 * Removes the replication offset and small changes in memory use from a node's state. They change with every write, and
 * the other boxes must decode each changed report again. Offsets are needed only to recommend a replica when a primary
 * is lost, and are reported again one round after that. `before` holds the nodes' previous reports.
 */
export function calmed(node: OwnNode, before: readonly NodeReport[]): OwnNode {
  const { usedBytes } = before.find(({ port }) => port === node.port) ?? node;
  const isNear = Math.abs(node.usedBytes - usedBytes) < usedBytesTolerance;
  return { ...node, offset: undefined, usedBytes: isNear ? usedBytes : node.usedBytes };
}

/**
 * Report fields that change with time or with ordinary traffic, and are ignored when reports are compared. The site's
 * health depends on none of them. The keeper uses some to plan a step, but it is then running full rounds, which bring
 * their current values.
 *
 * These names match at any depth, so a new field whose changes matter must not reuse one of them.
 */
const driftingFields: ReadonlySet<string> = new Set([
  "clock",
  "freeBytes",
  "diskFreeBytes",
  "dailyWrittenBytes",
  "usedBytes",
  "limitBytes",
  "offset",
  "hasKeys",
  "hiddenSamples",
  "waitUs",
  "waits",
  "waitedUs",
  "heldClients",
  "heldBytes",
  "closedClients",
  "state_seconds",
  "lag_seconds",
  "keys",
  "waiting",
  "sent",
  "sent_bytes",
]);

/**
 * Returns a fingerprint of a report that leaves out the constantly changing fields. Two reports of a box have different
 * fingerprints only if the change calls for a full round.
 */
export function essenceOf(report: BoxReport | UplinkReport | undefined): string {
  return JSON.stringify(report ?? null, (name, value) =>
    driftingFields.has(name) ? undefined : value,
  );
}

export function deathsIn({ absent }: BoxReport): Death[] {
  return absent.flatMap(({ death }) => death ?? []);
}

export function ownLineOf(view: readonly NodeLine[]): NodeLine | undefined {
  return view.find(({ flags }) => flags.includes("myself"));
}

export function reportOf({ view, ...figures }: OwnNode): NodeReport {
  const own = ownLineOf(view);
  let layout = 0;
  for (const character of slotSignature(view)) {
    layout = (Math.imul(layout, 31) + character.charCodeAt(0)) >>> 0;
  }
  return {
    ...figures,
    id: own?.id ?? "",
    primaryId: own?.primaryId,
    slots: own?.slots ?? [],
    hasOpenSlots: (own?.openSlots.length ?? 0) > 0,
    unowned: without(
      [{ first: 0, last: SLOT_COUNT - 1 }],
      view.flatMap(({ slots }) => slots),
    ),
    layout,
    ...(own?.flags.includes("nofailover") && { isBarred: true }),
  };
}

/** A local setting of a box: a directive from its `site.conf` or its command line. */
export interface OwnSetting {
  readonly name: string;
  /** Left out if it is secret or very long. */
  readonly value?: string | undefined;
  readonly isOption: boolean;
}
