/**
 * The data that a box and its nodes exchange: the options of CLUSTER KEEPER, the node's fields in INFO, and the site's
 * shared configuration.
 */

import { type Death, readDeaths, textOfDeaths } from "../base/redis/deaths.ts";
import type { DurablePlan } from "../base/redis/votes.ts";
import { type BackupStatus, type Health, healthLevels } from "../health/site.ts";
import { encodeCauses } from "../health/wire.ts";
import { infoNumber, infoText } from "./info-fields.ts";
import { readBackup, readHealth } from "./keeper-info.ts";
import { type NodePorts, readNodePorts, textOfNodePorts } from "./node-ports.ts";
import { type LimitFacts, readLimitFacts } from "./site-memory.ts";

/** Set for a node that a box starts. It then waits for the site's time before it lets any key expire. */
export const BOX_VARIABLE = "ATOLL_BOX";
/**
 * This key exists in database 0 from a restore's FLUSHALL to its end, also after a failure. No backup is made of such
 * data.
 */
export const UNFINISHED_KEY = "atoll-restore-is-unfinished";
/** A restore builds a large value under a name that begins with this. */
export const STAGING_PREFIX = "atoll-restoring:";
/** In the directory of a box. */
export const BOX_SOCKET = "atoll-box.sock";
/**
 * For a node that has more databases than the site: how many of them its clients may use, until the instructions name
 * more.
 */
export const BOX_DATABASES_VARIABLE = "ATOLL_BOX_DATABASES";
/** In a small site: the ID of the only voter, which applies until the first instructions arrive. */
export const BOX_VOTER_VARIABLE = "ATOLL_BOX_VOTER";
/** "1" if the box has the only vote. A replica may ask to synchronize before the first instructions say so. */
export const BOX_SOLE_VOTER_VARIABLE = "ATOLL_BOX_SOLE_VOTER";
/** The hosts of `--join`, for the node's certificate. */
export const BOX_HOSTS_VARIABLE = "ATOLL_BOX_HOSTS";

/** The part of the instructions that the site's memory plan makes for the shard of one node. */
export interface ShardInstructions {
  /** The size that the shard may reach. */
  readonly limitBytes?: number | undefined;
  /** The limit that the shard would have without its present data. */
  readonly emptyLimitBytes?: number | undefined;
  /** The boxes whose memory sets `limitBytes`. */
  readonly limitingBoxes?: readonly string[] | undefined;
  /** Above this size, the primary holds its writes back until an extra replica has given way. */
  readonly holdBytes?: number | undefined;
}

export interface SiteInstructions extends ShardInstructions {
  readonly health: Health;
  /** One node of each box. Undefined: the nodes vote as in any cluster. */
  readonly voterIds?: readonly string[] | undefined;
  /** True if the site cannot serve without this box, so that its primaries keep their slots when they stop. */
  readonly isSoleVoter?: boolean | undefined;
  /** True if this box has the only vote, and no other box with data answers. */
  readonly isAlone?: boolean | undefined;
  /** True once the boxes vote with any number of shards. The node then stores the voters. */
  readonly keepsVoters?: boolean | undefined;
  /** Another replica should be elected first. */
  readonly isUnfit: boolean;
  /**
   * The site's time at which this machine has started. Unlike the present time, it stays true while it waits in a
   * socket.
   */
  readonly bootMs?: number | undefined;
  /** Where the other boxes reach this one, if its connections come from another address. */
  readonly ip?: string | undefined;
  /** The machine's memory, and among how many nodes it is divided. */
  readonly machineBytes?: number | undefined;
  readonly shares?: number | undefined;
  /** What the engine of each of those nodes may allocate. */
  readonly budgetBytes?: number | undefined;
  /** Whether the node is to be in the durable mode. Undefined: it stays as it is. */
  readonly isDurable?: boolean | undefined;
  /** True while the primaries with slots must wait for the other nodes to change their mode. */
  readonly primariesKeepMode?: boolean | undefined;
  /** Undefined: the node keeps the last plan. */
  readonly durablePlan?: DurablePlan | undefined;
  /** How many databases all nodes of the site have. */
  readonly databases?: number | undefined;
  readonly backup?: BackupStatus | undefined;
  /** For a box with a Sentinel port: the ports of the nodes that answer, and the number of the site's boxes. */
  readonly nodePorts?: readonly NodePorts[] | undefined;
  readonly boxCount?: number | undefined;
  /** A `NodeShare` as JSON, for a node that may lack it. */
  readonly share?: string | undefined;
  /** The primaries whose processes have ended. */
  readonly deaths?: readonly Death[] | undefined;
  /** In a durable site with the default timeout: the nodes whose boxes are silent. */
  readonly silentNodeIds?: readonly string[] | undefined;
  /** The nodes of boxes whose release is too old. Their votes, claims and acknowledgements are ignored. */
  readonly refusedNodeIds?: readonly string[] | undefined;
}

export function hasAbsences(instructions: SiteInstructions | undefined): boolean {
  return (instructions?.deaths ?? instructions?.silentNodeIds) !== undefined;
}

export function wordsOfInstructions({
  health,
  voterIds,
  isUnfit,
  backup,
  nodePorts,
  deaths,
  durablePlan,
  ...rest
}: SiteInstructions): string[] {
  const values = {
    level: health.level,
    reason: health.reason,
    causes: encodeCauses(health.causes),
    notes: health.notes && encodeCauses(health.notes),
    voterIds: voterIds?.join(),
    isUnfit,
    ...rest,
    nodePorts: nodePorts && textOfNodePorts(nodePorts),
    deaths: deaths && textOfDeaths(deaths),
    durableVoterIds: durablePlan?.voterIds?.join(),
    durableMembersMin: durablePlan?.membersMin,
    hasReplicas: durablePlan?.hasReplicas,
    hasLeaseReads: durablePlan?.hasLeaseReads,
    backup_state: backup?.state,
    backup_age_seconds: backup?.ageSeconds,
    backup_number: backup?.number,
    backup_note: backup?.note,
    backup_failure: backup?.failure,
  };
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [name, String(value)],
  );
}

const numberNames = [
  "bootMs",
  "machineBytes",
  "shares",
  "budgetBytes",
  "limitBytes",
  "emptyLimitBytes",
  "holdBytes",
  "boxCount",
  "databases",
] satisfies (keyof SiteInstructions)[];

/** Ignores names that it does not know. Returns undefined if the words are not instructions. */
export function instructionsOfWords(words: readonly string[]): SiteInstructions | undefined {
  const values = new Map<string | undefined, string | undefined>();
  for (let at = 0; at < words.length; at += 2) values.set(words[at], words[at + 1]);
  const numbers = Object.fromEntries(
    numberNames.flatMap((name) => (values.has(name) ? [[name, Number(values.get(name))]] : [])),
  );
  const nodePorts = values.get("nodePorts");
  const deaths = values.get("deaths");
  const membersMin = Number(values.get("durableMembersMin"));
  const durablePlan = {
    voterIds: values.get("durableVoterIds")?.split(","),
    membersMin,
    hasReplicas: values.get("hasReplicas") === "true" || undefined,
    hasLeaseReads: values.get("hasLeaseReads") === "true" || undefined,
  };
  const level = healthLevels.find((each) => each === values.get("level"));
  const areNumbers = Object.entries(numbers).every(
    ([name, value]) => Number.isSafeInteger(value) && (value >= 1 || name === "bootMs"),
  );
  if (level === undefined || words.length % 2 !== 0 || !areNumbers) return undefined;
  return {
    health: readHealth(level, values.get("reason") ?? "", (name) => values.get(name)),
    voterIds: values.get("voterIds")?.split(","),
    keepsVoters: values.get("keepsVoters") === "true" || undefined,
    isUnfit: values.get("isUnfit") === "true",
    ip: values.get("ip"),
    isSoleVoter: values.get("isSoleVoter") === "true" || undefined,
    isAlone: values.get("isAlone") === "true" || undefined,
    isDurable: values.has("isDurable") ? values.get("isDurable") === "true" : undefined,
    primariesKeepMode: values.get("primariesKeepMode") === "true" || undefined,
    durablePlan: Number.isSafeInteger(membersMin) && membersMin >= 1 ? durablePlan : undefined,
    backup: readBackup((word) => values.get(`backup_${word}`)),
    share: values.get("share"),
    nodePorts: nodePorts === undefined ? undefined : readNodePorts(nodePorts),
    limitingBoxes: values.get("limitingBoxes")?.split(","),
    deaths: deaths === undefined ? undefined : readDeaths(deaths),
    silentNodeIds: values.get("silentNodeIds")?.split(","),
    refusedNodeIds: values.get("refusedNodeIds")?.split(","),
    ...numbers,
  };
}

/** Why a primary takes no writes although the cluster is ok. */
export const refusals = ["disk", "memory", "replicas", "majority", "time", "pause"] as const;
export type WriteRefusal = (typeof refusals)[number];

/** What a node knows about its part in the site. */
export interface SiteFacts extends LimitFacts {
  readonly hasVote: boolean;
  readonly voterCount: number;
  /** Whether the node has stored its voters. */
  readonly keepsVoters: boolean;
  /** The replicas that have all but the last moments of this primary's writes. */
  readonly currentIds: readonly string[];
  /** The nodes that have not answered this node's ping in time. */
  readonly unansweredIds?: readonly string[] | undefined;
  /** How often the node has accepted CLUSTER FAILOVER TAKEOVER or LOSE-DATA since its start, if ever. */
  readonly forcedCount?: number | undefined;
  /** `min-replicas-to-write`, if that is in force. */
  readonly replicasMin?: number | undefined;
  /** True if the node runs with a setting that keeps its site from becoming durable by itself. */
  readonly isAsynchronous?: boolean | undefined;
  readonly configVersion?: string | undefined;
  /** The directives of the shared configuration that have another value here. */
  readonly oddSettings?: readonly string[] | undefined;
  readonly plainPort?: number | undefined;
  readonly sentinelPort?: number | undefined;
  /** The value of `cluster-databases`. */
  readonly databases?: number | undefined;
  /** For a replica, "disk" and "memory" say what it would do as a primary. */
  readonly refusal?: WriteRefusal | undefined;
}

/** Returns undefined for a node that belongs to no site. */
export function readSiteFacts(info: string): SiteFacts | undefined {
  const voterCount = infoNumber(info, "cluster_site_voters");
  if (voterCount === undefined) return undefined;
  return {
    ...readLimitFacts(info),
    keepsVoters: infoNumber(info, "cluster_site_keeps_voters") === 1,
    hasVote: infoNumber(info, "cluster_site_has_vote") === 1,
    voterCount,
    currentIds: infoText(info, "cluster_site_current_replicas")?.match(/\w+/g) ?? [],
    unansweredIds: infoText(info, "cluster_site_unanswered_nodes")?.match(/\w+/g) ?? undefined,
    forcedCount: infoNumber(info, "cluster_site_forced_failovers") || undefined,
    configVersion: infoText(info, "cluster_site_config_version"),
    oddSettings: infoText(info, "cluster_site_config_differs")?.match(/\S+/g) ?? undefined,
    databases: infoNumber(info, "cluster_site_databases"),
    replicasMin: infoNumber(info, "cluster_site_replicas_min"),
    isAsynchronous: infoNumber(info, "cluster_site_prefers_asynchronous") === 1 || undefined,
    plainPort: infoNumber(info, "cluster_plain_port") || undefined,
    sentinelPort: infoNumber(info, "cluster_site_sentinel_port") || undefined,
    refusal: refusals.find((each) => each === infoText(info, "cluster_site_refusal")),
  };
}

// The shared configuration of the site. Strings have one character for each byte.

/** In a node's folder: the `NodeShare` with which it starts. */
export const SHARE_FILE = "shared.json";

/** The shared configuration, as it applies to the nodes of one box. */
export interface NodeShare {
  readonly version: string;
  /** Values as CONFIG SET takes them. */
  readonly settings: Readonly<Record<string, string>>;
  /** What a directive returns to when it leaves the text, if that is not its default. */
  readonly fallbacks: Readonly<Record<string, string>>;
  /** The words of each `user` line, without `user`. */
  readonly users: readonly (readonly string[])[];
  readonly deletedUsers: readonly string[];
}

export type ShareRequest =
  | { readonly kind: "show" }
  | {
      readonly kind: "apply";
      readonly text: string;
      readonly isTrial: boolean;
      readonly isConfirmed?: boolean | undefined;
    }
  /** `words` are those after `atoll config set` or `unset`. */
  | {
      readonly kind: "set" | "unset";
      readonly words: readonly string[];
      readonly isTrial: boolean;
      readonly isConfirmed?: boolean | undefined;
    }
  /** `base` has the rules with which the user begins if the text does not name it. */
  | {
      readonly kind: "setUser";
      readonly name: string;
      readonly rules: readonly string[];
      readonly base: readonly string[];
      readonly channelDefault: "allchannels" | "resetchannels";
    }
  /** `own` are those of them that the node has, but not from the text. */
  | {
      readonly kind: "deleteUsers";
      readonly names: readonly string[];
      readonly own: readonly string[];
    };

export interface ShareReply {
  readonly refusal?: string | undefined;
  /** The text, or one line for each change. */
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
  /** Clauses. Unless the request is confirmed, they are the cause of its refusal. */
  readonly dangers?: readonly string[] | undefined;
}
