/** What `atoll sentinel check` has learned about one primary, and what it concludes. Texts come from servers. */

import { type Address, addressText } from "../../base/net/address.ts";
import type { ServerInfo } from "../../sentinel/watch/server-info.ts";

/** Why something could not be asked. */
export interface Missing {
  /** `silent`: no reply. `refused`: it replies, but not to this question. `remote`: a loopback address of another machine. */
  readonly cause: "silent" | "refused" | "remote";
  readonly text: string;
  /** After a failure to connect: the reason alone, for a sentence that has the address already. */
  readonly shortText?: string;
}

export function isMissing(value: object): value is Missing {
  return "cause" in value;
}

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
  readonly downMs: number;
  /** The rest is about a replica, and may be ten seconds old. */
  readonly priority: number;
  readonly offset: number;
  readonly isLinkUp: boolean;
  /** Negative if the link was never up. */
  readonly linkDownMs: number;
}

export interface SentinelFacts {
  readonly place: Place;
  readonly id: string;
  readonly isAtoll: boolean;
  readonly isTilted: boolean;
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

export interface ServerFacts {
  readonly place: Place;
  readonly info: ServerInfo;
  readonly hasFile: boolean;
  /** Every CONFIG REWRITE since its start has failed, and there was one. */
  readonly hasFailedRewrite: boolean;
  readonly settings: ServerSettings | Missing;
  /** The commands of a failover that it does not have. */
  readonly absent: readonly string[] | Missing;
  /** Those that a user of the sentinels must not run. */
  readonly forbidden: readonly { readonly user: string; readonly command: string }[] | Missing;
  /** The users with which the other servers would log in. */
  readonly users: ReadonlyMap<string, UserFacts | Missing>;
}

/** A sentinel that could not be asked. With `stranger`, it runs but does not monitor this primary. */
export interface Unasked {
  readonly place: Place;
  readonly cause: Missing["cause"] | "stranger";
  readonly text: string;
}

export interface Facts {
  readonly name: string;
  /** The one that the user has named is the first. */
  readonly sentinels: readonly SentinelFacts[];
  readonly unaskedSentinels: readonly Unasked[];
  readonly servers: readonly ServerFacts[];
  readonly unaskedServers: readonly Unasked[];
}

export interface Finding {
  /** A `problem` prevents the failover, or makes it lose data. A `warning` does not. */
  readonly level: "problem" | "warning" | "unchecked";
  readonly text: string;
  /** What to do, or empty. */
  readonly advice: string;
}

export function finding(level: Finding["level"], text: string, advice = ""): Finding {
  return { level, text, advice };
}

/** Returns "a", "a and b" or "a, b and c". */
export function listed(words: readonly string[], last: "and" | "or" = "and"): string {
  const unique = [...new Set(words)];
  return [unique.slice(0, -1).join(", "), unique.at(-1)].filter(Boolean).join(` ${last} `);
}

export function labels(members: readonly { readonly place: Place }[]): string {
  return listed(members.map(({ place }) => addressText(place)));
}

/** Returns "Sentinel a has" or "Sentinels a and b have". */
export function sentinelsThat(all: readonly SentinelFacts[], one: string, several: string): string {
  return all.length === 1
    ? `Sentinel ${labels(all)} ${one}`
    : `Sentinels ${labels(all)} ${several}`;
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
