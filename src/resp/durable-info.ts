/** The fields of INFO CLUSTER about the durable mode. docs/reference/durable.md explains each. */

import { isMajority, VOTERS_MIN } from "../base/redis/votes.ts";
import type { Cause } from "../health/cause.ts";
import { causesOrQuote, decodeCauses } from "../health/wire.ts";
import { infoNumber, infoText } from "./info-fields.ts";
import { unescaped } from "./keeper-info.ts";

export const durableStates = ["none", "confirming", "waiting", "refusing"] as const;

export interface DurableFacts {
  /** What a primary does with writes. "none": the node has no slots. */
  readonly state: (typeof durableStates)[number];
  readonly term: number;
  /** Whether reads must be fresh by its settings. */
  readonly hasFreshReads: boolean;
  /** The nodes whose majority counts. On the primary: those of them whose disks have all but the last two seconds. */
  readonly memberIds: readonly string[];
  readonly currentIds: readonly string[];
  /** Why no write is confirmed, as far as this node knows. */
  readonly causes: readonly Cause[];
  /** Those causes as a sentence, or "". */
  readonly trouble: string;
  /** The mean wait of a reply in the last two seconds; 0 if none has waited. */
  readonly waitUs: number;
  /** Totals since the start. */
  readonly waits: number;
  readonly waitedUs: number;
  readonly closedClients: number;
  readonly heldClients: number;
  readonly heldBytes: number;
  /** What its disk lacks for a second copy of the data, which a rewrite needs. */
  readonly missingDiskBytes: number;
}

/** Returns undefined for a node without the mode. */
export function readDurableFacts(info: string): DurableFacts | undefined {
  const text = (name: string): string => infoText(info, `cluster_durable_${name}`) ?? "";
  const number = (name: string): number => infoNumber(info, `cluster_durable_${name}`) ?? 0;
  const state = durableStates.find((each) => each === text("state"));
  if (state === undefined) return undefined;
  const trouble = unescaped(text("trouble"));
  return {
    state,
    term: number("term"),
    hasFreshReads: text("reads") === "fresh",
    memberIds: text("members").match(/\w+/g) ?? [],
    currentIds: text("current").match(/\w+/g) ?? [],
    causes: causesOrQuote(decodeCauses(text("causes")), trouble),
    trouble,
    waitUs: number("wait_usec"),
    waits: number("waits"),
    waitedUs: number("waited_usec"),
    closedClients: number("closed_clients"),
    heldClients: number("held_clients"),
    heldBytes: number("held_bytes"),
    missingDiskBytes: number("missing_disk_bytes"),
  };
}

/**
 * Returns true if a primary claims to confirm writes, although the members that pass this test are no majority. That
 * does not apply to two members, because the primary then drops the other one.
 */
export function lacksMajority(
  { state, memberIds }: Pick<DurableFacts, "state" | "memberIds">,
  answers: (id: string) => boolean,
): boolean {
  return (
    state === "confirming" && memberIds.length >= VOTERS_MIN && !isMajority(memberIds, answers)
  );
}

/** The state of several shards that confirm writes, as one. */
export interface DurableTotals {
  readonly currentCount: number;
  readonly memberCount: number;
  /** The mean wait in the slowest shard. */
  readonly waitUs: number;
}

/** Takes the facts of each shard's primary. */
export function totalsOf(
  leaders: readonly Pick<DurableFacts, "currentIds" | "memberIds" | "waitUs">[],
): DurableTotals {
  return {
    currentCount: leaders.flatMap(({ currentIds }) => currentIds).length,
    memberCount: leaders.flatMap(({ memberIds }) => memberIds).length,
    waitUs: Math.max(0, ...leaders.map(({ waitUs }) => waitUs)),
  };
}

/** Returns the other current members of this member's shard, or none if that shard confirms no writes. */
export function currentIdsBeside(
  all: readonly (DurableFacts | undefined)[],
  memberId: string,
): readonly string[] {
  const leader = all.find((it) => it?.state === "confirming" && it.memberIds.includes(memberId));
  return leader?.currentIds.filter((id) => id !== memberId) ?? [];
}
