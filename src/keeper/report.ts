/**
 * What boxes tell each other, and what a box knows about itself. Boxes of different versions exchange reports during an
 * upgrade: fields may be added, but not changed.
 */

import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { ComparisonReport } from "../resp/comparison-info.ts";
import type { DurableFacts } from "../resp/durable-info.ts";
import type { Health } from "../resp/keeper-info.ts";
import { type NodeLine, type SlotRange, slotSignature } from "../resp/node-lines.ts";
import type { SiteFacts } from "../resp/site-orders.ts";
import type { UplinkStanding } from "../resp/uplink-info.ts";
import { usedBytesTolerance } from "./limits.ts";
import { without } from "./ranges.ts";
import type { SharedReport } from "./shared-state.ts";
import type { Shape, Site } from "./site.ts";

/** The options of `atoll up --join`. */
export interface BoxSettings {
  readonly former?: FormerBox | undefined;
  /** The names of `--join`, as `addressText` makes them, in lower case. */
  readonly list: readonly string[];
  /** The host name of the machine. */
  readonly machineName?: string | undefined;
  /** The first client port. */
  readonly port: number;
  readonly isWitness: boolean;
  readonly shape: Shape;
  /** How many databases it wants in a site that it founds. */
  readonly databases?: number | undefined;
  /** All waiting times of the keeper are multiples of it. */
  readonly nodeTimeoutMs: number;
  /** The clients' password does not follow from the secret. */
  readonly hasOwnPassword?: boolean | undefined;
  readonly ownSettings?: readonly OwnSetting[] | undefined;
  /** `--sentinel-name`. It is set only for a box with a Sentinel port. */
  readonly sentinelName?: string | undefined;
  /** `--require-tls`. Such a box joins only an encrypted site. */
  readonly requiresTls?: boolean | undefined;
  /** `--durable`. Such a box founds or joins only a durable site. */
  readonly wantsDurable?: boolean | undefined;
  /** It was started with `appendonly no` for its nodes. */
  readonly lacksLog?: boolean | undefined;
  /** "0.2.0, commit 1a2b3c4d". */
  readonly release?: string | undefined;
}

/** What is left of a box whose record is damaged. It joins only this site, as a new box with its old nodes. */
export interface FormerBox {
  readonly siteId: string;
  readonly nodeCount: number;
}

export type DurableReport = Pick<
  DurableFacts,
  "state" | "memberIds" | "currentIds" | "trouble" | "waitUs" | "hasFreshReads"
>;

/** What a node's INFO says. */
export interface NodeFigures {
  readonly port: number;
  /** `cluster_state` is ok. */
  readonly isOk: boolean;
  /** A replica whose link is up, and that has the data of its present primary. */
  readonly isSynchronized: boolean;
  readonly hasKeys: boolean;
  /** A job exports or imports slots. */
  readonly isMoving: boolean;
  readonly usedBytes: number;
  /** `maxmemory`, or else the most that the node can hold. */
  readonly limitBytes: number;
  /** At its limit it evicts keys, and does not refuse writes. */
  readonly evicts: boolean;
  /** `cluster-keeper-paused`. */
  readonly isPaused: boolean;
  /** Its replication offset, unless the site is healthy. */
  readonly offset?: number | undefined;
  /** It receives the whole data of its primary. */
  readonly isTransferring?: boolean | undefined;
  /** A risk of this node alone, as a clause that follows its name. */
  readonly warning?: string | undefined;
  /** A clause about hidden samples of time series. They may be hidden on purpose, so the verdict ignores them. */
  readonly hiddenSamples?: string | undefined;
  /** Only a primary has it, since release 0.4.0. */
  readonly comparison?: ComparisonReport | undefined;
  /** Undefined for a node of release 0.1.0. */
  readonly site?: SiteFacts | undefined;
  /** Undefined for a node without the mode. */
  readonly durable?: DurableReport | undefined;
  /** Its release has the mode. A box that has crashed and was upgraded takes over older nodes. */
  readonly mayBeDurable?: boolean | undefined;
  /** `appendonly no`. */
  readonly lacksLog?: boolean | undefined;
  /** Of its users, and of the settings that all nodes need alike, by their names in messages. */
  readonly digests?: Readonly<Record<string, string>> | undefined;
}

/** A node of this box that answers, with its CLUSTER NODES. */
export interface OwnNode extends NodeFigures {
  readonly view: readonly NodeLine[];
}

export interface NodeReport extends NodeFigures {
  readonly id: string;
  readonly primaryId?: string | undefined;
  readonly slots: readonly SlotRange[];
  /** It has a slot that moves key by key. */
  readonly hasOpenSlots: boolean;
  /** The slots for which it knows no owner. */
  readonly unowned: readonly SlotRange[];
  /** Equal for nodes that agree about the owners of all slots. */
  readonly layout: number;
  /** `cluster-replica-no-failover`. */
  readonly isBarred?: boolean | undefined;
}

/** A node that should run, and does not answer. "starting": its process is new, and has not died before. */
export interface AbsentNode {
  readonly port: number;
  readonly reason: "starting" | "loading" | "down";
  /** Why it does not answer: "cannot be started: ...". */
  readonly problem?: string | undefined;
  /** It runs a script that does not end. */
  readonly isBusy?: boolean | undefined;
  /** It cannot load its files. The command lets an operator repair them. */
  readonly damage?: { readonly reason: string; readonly command: string } | undefined;
}

/** A box's look at itself, with which each round begins. Each of the record's nodes is in one of the two lists. */
export interface Look {
  readonly nodes: readonly OwnNode[];
  readonly absent: readonly AbsentNode[];
  /** The memory that the box can still give to its nodes. */
  readonly freeBytes: number;
  /** A clause that follows the name of the box: "has a full disk". */
  readonly diskTrouble?: string | undefined;
  /** The machine's clock minus the keeper's `nowMs`. */
  readonly wallOffsetMs?: number | undefined;
  /** The sum of the nodes' counts of changes. Undefined if some node has no heartbeat, or needs a look in each round. */
  readonly changeCount?: number | undefined;
  /** Set once, in the first look that began after the step of `begin` had ended. */
  readonly ended?: { readonly problem?: string | undefined } | undefined;
}

/** Empty if the box has opened the newest backup. */
export interface ProofReport {
  readonly isUntried?: boolean | undefined;
  readonly obstacle?: string | undefined;
  /** The obstacle may be the line, and has not lasted long. */
  readonly isUnsure?: boolean | undefined;
}

/** What a box knows of the site's backups, and what it does for them. */
export interface BackupReport {
  readonly planId: string;
  /** The backup with this number has the data of that moment, by the site's time. */
  readonly savedMs?: number | undefined;
  readonly number?: number | undefined;
  /** When it was made. It tells two backups with one number apart. */
  readonly madeMs?: number | undefined;
  /** Release 0.2.0 does not send it. */
  readonly proof?: ProofReport | undefined;
  /** "uploading (40 %)". */
  readonly doing?: string | undefined;
  /** It reads the nodes, so no slots may move. */
  readonly isReading?: boolean | undefined;
  readonly hasUpload?: boolean | undefined;
  readonly failures: number;
  readonly problem?: string | undefined;
}

/** A box sends it while its text has an uplink. Release 0.2.0 never does. */
export interface UplinkReport {
  /** Set if it claims to be the box that runs the tool. */
  readonly term?: number | undefined;
  /** With a claim: what its tool has last said, or why that has ended. */
  readonly standing?: UplinkStanding | undefined;
}

export interface BoxReport {
  readonly id: string;
  /** New with each start of the box's process. */
  readonly runId: string;
  /** Undefined until the box has found itself in its list, or has learned its address. */
  readonly name?: string | undefined;
  readonly port: number;
  readonly isWitness: boolean;
  readonly list: readonly string[];
  readonly shape: Shape;
  /** As in its settings. Earlier releases do not send it. */
  readonly databases?: number | undefined;
  /** As in its settings. Undefined for a release without the durable mode. */
  readonly wantsDurable?: boolean | undefined;
  readonly lacksLog?: boolean | undefined;
  /** The ID of the site that a box without one is ready to found. */
  readonly proposal?: string | undefined;
  readonly site?: Site | undefined;
  /** Only releases that also have TLS send it. */
  readonly shared?: SharedReport | undefined;
  readonly nodes: readonly NodeReport[];
  readonly absent: readonly AbsentNode[];
  readonly freeBytes: number;
  /** The IDs of the primaries with slots that its nodes know. The nodes of a new box know no lost ones. */
  readonly ownerIds?: readonly string[] | undefined;
  /** Those of them that its nodes reach. A primary continues when only the process of its box has ended. */
  readonly reachedIds?: readonly string[] | undefined;
  /** The nodes that its nodes suspect, or know to have failed. */
  readonly suspectedIds?: readonly string[] | undefined;
  /** The members that have not answered its last call, and those that it has seen fail again and again. */
  readonly silentIds?: readonly string[] | undefined;
  readonly doubtedIds?: readonly string[] | undefined;
  /** Clauses that follow its name. */
  readonly diskTrouble?: string | undefined;
  readonly clockTrouble?: string | undefined;
  /** Its machine's time and the site's, and that the other fields are old. Both are used only from an answer. */
  readonly clock?: { readonly wallMs: number; readonly siteMs?: number | undefined } | undefined;
  readonly isStale?: boolean | undefined;
  /** Its verdict. A change makes the others look at once. */
  readonly level?: Health["level"] | undefined;
  readonly release?: string | undefined;
  /** Settings that should be the same on all boxes. */
  readonly nodeTimeoutMs?: number | undefined;
  readonly hasOwnPassword?: boolean | undefined;
  /** As they were when the box started. Releases before 0.4.0 do not send them. */
  readonly ownSettings?: readonly OwnSetting[] | undefined;
  /** Empty if the box has no Sentinel port. Releases before 0.4.0 do not send it. */
  readonly sentinelName?: string | undefined;
  readonly backup?: BackupReport | undefined;
  readonly uplink?: UplinkReport | undefined;
  /** It understands heartbeats, and its nodes let it rest. Releases before 0.4.0 do not send it. */
  readonly hasHeartbeats?: boolean | undefined;
  /** `atoll restart` waits for its turn. */
  readonly wantsRestart: boolean;
  /** It asks for the turn to take a step, or is taking one. */
  readonly wantsTurn: boolean;
  /** The run of the box to which it gives the turn. */
  readonly backs?: string | undefined;
  /** The step that it is taking. */
  readonly doing?: string | undefined;
  /** Why its last step has failed, until it tries again. */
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
      /** By the keeper's `nowMs`. Undefined: at the end of the round. */
      readonly receivedMs?: number | undefined;
    }
  | {
      readonly contact: string;
      /** Follows the name in a sentence: "refuses the connection", "has another secret". */
      readonly silence: string;
    };

/**
 * Leaves out what each write changes, because the others must read a changed report again. Offsets only order the advice
 * when a primary is lost, and are back a round after that. `before` are the last reports.
 */
export function calmed(node: OwnNode, before: readonly NodeReport[]): OwnNode {
  const { usedBytes } = before.find(({ port }) => port === node.port) ?? node;
  const isNear = Math.abs(node.usedBytes - usedBytes) < usedBytesTolerance;
  return { ...node, offset: undefined, usedBytes: isNear ? usedBytes : node.usedBytes };
}

/**
 * The fields that move with the time or with ordinary traffic. The verdict depends on none of them. The keeper uses some to
 * plan a step, but then it makes rounds, and each report has their present values.
 * A name matches at any depth, so a new field that matters must not reuse one of these.
 */
const driftingFields: ReadonlySet<string> = new Set([
  "clock",
  "freeBytes",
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

/** Returns a text that is equal for two reports of a box unless their difference is a reason for a round. */
export function essenceOf(report: BoxReport | UplinkReport | undefined): string {
  return JSON.stringify(report ?? null, (name, value) =>
    driftingFields.has(name) ? undefined : value,
  );
}

export function reportOf({ view, ...figures }: OwnNode): NodeReport {
  const own = view.find(({ flags }) => flags.includes("myself"));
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

/** A directive that a box has from its `site.conf` or its command line. */
export interface OwnSetting {
  readonly name: string;
  /** Left out if it is secret or very long. */
  readonly value?: string | undefined;
  readonly isOption: boolean;
}
