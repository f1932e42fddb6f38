/** What a box and its nodes tell each other: the options of CLUSTER KEEPER, and the node's fields in INFO. */
import { infoNumber, infoText } from "./info-fields.ts";
import { type Health, healthLevels } from "./keeper-info.ts";

/** Set for a node that a box starts. It then waits for the site's time before it lets any key expire. */
export const BOX_VARIABLE = "ATOLL_BOX";

export interface SiteTerms {
  readonly health: Health;
  /** One node of each box. Undefined: the nodes vote as in any cluster. */
  readonly voterIds?: readonly string[] | undefined;
  /** Another replica should be elected first. */
  readonly isUnfit: boolean;
  /** The site's time at which this machine has started. Unlike the present time, it stays true while it waits in a socket. */
  readonly bootMs?: number | undefined;
  /** Where the other boxes reach this one, if its connections come from another address. */
  readonly ip?: string | undefined;
  /** The machine's memory, and among how many nodes it is divided. */
  readonly machineBytes?: number | undefined;
  readonly shares?: number | undefined;
  /** How much more a primary may take while its box holds more copies than usual. */
  readonly roomBytes?: number | undefined;
}

export function wordsOfTerms({ health, voterIds, isUnfit, ...rest }: SiteTerms): string[] {
  const values = { ...health, voterIds: voterIds?.join(), isUnfit, ...rest };
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [name, String(value)],
  );
}

/** Ignores names that it does not know. Returns undefined if the words are no terms. */
export function termsOfWords(words: readonly string[]): SiteTerms | undefined {
  const values = new Map<string | undefined, string | undefined>();
  for (let at = 0; at < words.length; at += 2) values.set(words[at], words[at + 1]);
  const numbers = ["bootMs", "machineBytes", "shares", "roomBytes"].map((name) =>
    values.has(name) ? Number(values.get(name)) : undefined,
  );
  const [bootMs, machineBytes, shares, roomBytes] = numbers;
  const level = healthLevels.find((each) => each === values.get("level"));
  const areNumbers = numbers.every((each) => Number.isSafeInteger(each ?? 0));
  if (level === undefined || words.length % 2 !== 0 || !areNumbers) return undefined;
  if (Math.min(shares ?? 1, machineBytes ?? 1) < 1 || (roomBytes ?? 0) < 0) return undefined;
  return {
    health: { level, reason: values.get("reason") ?? "" },
    voterIds: values.get("voterIds")?.split(","),
    isUnfit: values.get("isUnfit") === "true",
    ip: values.get("ip"),
    ...{ bootMs, machineBytes, shares, roomBytes },
  };
}

/** Why a primary takes no writes although the cluster is ok. */
export const refusals = ["disk", "memory", "replicas", "majority", "time"] as const;
export type Refusal = (typeof refusals)[number];

/** What a node knows about its part in the site. */
export interface SiteFacts {
  readonly hasVote: boolean;
  readonly voterCount: number;
  /** The replicas that have all but the last moments of this primary's writes. */
  readonly currentIds: readonly string[];
  /** `min-replicas-to-write`, if that is in force. */
  readonly replicasMin?: number | undefined;
  /** For a replica, "disk" and "memory" say what it would do as a primary. */
  readonly refusal?: Refusal | undefined;
}

/** Returns undefined for a node of release 0.1.0. */
export function readSiteFacts(info: string): SiteFacts | undefined {
  const voterCount = infoNumber(info, "cluster_site_voters");
  if (voterCount === undefined) return undefined;
  return {
    hasVote: infoNumber(info, "cluster_site_has_vote") === 1,
    voterCount,
    currentIds: infoText(info, "cluster_site_current_replicas")?.match(/\w+/g) ?? [],
    replicasMin: infoNumber(info, "cluster_site_replicas_min"),
    refusal: refusals.find((each) => each === infoText(info, "cluster_site_refusal")),
  };
}
