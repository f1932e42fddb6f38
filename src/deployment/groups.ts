/**
 * The types for the Sentinel-specific part of a deployment's state: what each sentinel sees, and how the servers are
 * configured for a failover.
 */

import type { Address } from "../base/net/address.ts";
import type { Problem } from "./problem.ts";

/** A primary that sentinels monitor. Except for `views` and `unasked`, this is what the first sentinel says. */
export interface Group {
  readonly name: string;
  readonly primary: string;
  readonly quorum: number;
  /** Addresses, including the first sentinel's. */
  readonly sentinels: readonly string[];
  readonly reachableSentinelCount: number;
  readonly isFailingOver: boolean;
  /** The first sentinel's view comes first. Only a thorough fleet has those of the others. */
  readonly views: readonly SentinelView[];
  readonly unasked: readonly Unasked[];
}

/** The `machine` of the process that asks. */
export const THIS_MACHINE = "this machine";

/** An address as a sentinel names it. */
export interface Place extends Address {
  /** The host itself, if it is a name without an address. */
  readonly ip: string;
  /** Equal for all addresses that are known to be of one machine. */
  readonly machine: string;
}

/** A server or another sentinel, as one sentinel sees it. */
export interface Seen {
  readonly place: Place;
  /** Empty for a server that has never answered INFO. */
  readonly id: string;
  /** `refused`: it answers PING with an error, as it does without the right password. */
  readonly contact: "good" | "silent" | "refused";
  readonly flags: readonly string[];
  readonly downMs: number;
  /** The rest is about a replica, and may be ten seconds old. */
  readonly priority: number;
  readonly offset: number;
  readonly isLinkUp: boolean;
  /** Negative if the link was never up. */
  readonly linkDownMs: number;
}

export interface SentinelView {
  readonly place: Place;
  readonly id: string;
  readonly isFailingOver: boolean;
  readonly quorum: number;
  readonly downAfterMs: number;
  readonly epoch: number;
  readonly primary: Seen;
  readonly replicas: readonly Seen[];
  readonly peers: readonly Seen[];
}

/** What a server says about one of its users. */
export interface UserFacts {
  /** False if the user does not exist, too. */
  readonly isOn: boolean;
  readonly needsPassword: boolean;
  readonly passwordHashes: readonly string[];
  /** Undefined if the server does not say. */
  readonly mayReplicate: boolean | undefined;
}

export interface ServerSettings {
  /** `masteruser`, or empty. */
  readonly user: string;
  /** The SHA-256 of `masterauth`, or undefined without one. */
  readonly passwordHash: string | undefined;
  readonly replicasToWrite: number;
}

export interface ServerSetup {
  readonly hasFile: boolean;
  /** Every CONFIG REWRITE since its start has failed, and there was one. */
  readonly hasFailedRewrite: boolean;
  readonly settings: ServerSettings | Problem;
  /** The commands of a failover that it does not have. */
  readonly absent: readonly string[] | Problem;
  /** Those that a user of the sentinels must not run. */
  readonly forbidden: readonly { readonly user: string; readonly command: string }[] | Problem;
  /** The users with which the other servers would log in. */
  readonly users: ReadonlyMap<string, UserFacts | Problem>;
}

/** A member that could not be asked. A `stranger` is a sentinel that runs, but does not monitor this primary. */
export interface Unasked extends Pick<Problem, "obstacle"> {
  readonly place: Place;
  readonly code: Problem["code"] | "stranger";
  readonly text: string;
}

/** Different addresses of this machine may be different servers, so the port alone does not decide. */
export function isSame(left: Place, right: Place): boolean {
  return keyOf(left) === keyOf(right);
}

export function keyOf({ ip, machine, port }: Place): string {
  return `${machine} ${ip} ${port}`;
}

export function at<Member extends { readonly place: Place }>(
  members: readonly Member[],
  place: Place,
): Member | undefined {
  return members.find((member) => isSame(member.place, place));
}

/** Keeps the last of those with the same place. */
export function distinct<Member extends { readonly place: Place }>(
  members: readonly Member[],
): Member[] {
  return [...new Map(members.map((member) => [keyOf(member.place), member])).values()];
}
