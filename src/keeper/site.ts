/**
 * A site: the boxes that run one cluster. Each box stores its own copy of this record, and merges those of the others
 * into it. Merging gives the same result in any order, so the record needs no leader.
 */

import { splitAddress } from "../base/net/address.ts";
import type { SharedText } from "./shared-state.ts";

/** `--shards` and `--replicas`. What is undefined follows from the number of boxes (`shape.ts`). */
export interface Shape {
  readonly shards?: number | undefined;
  readonly replicas?: number | undefined;
}

/** A box of the list that founded the site. */
export interface Seat {
  readonly name: string;
  readonly isWitness: boolean;
}

export interface Member {
  /** 32 hexadecimal digits. A box with an empty disk has a new ID. */
  readonly id: string;
  /** `host:port`, with the first client port: the box's entry in its own list, or else its address. */
  readonly name: string;
  /** The name that it had when it joined. Empty if it has got another one after the founding. */
  readonly joinedAs: string;
  /** Greater than that of all members which it knew when it got its name. */
  readonly generation: number;
  readonly isWitness: boolean;
  /** Only the box itself changes its entry, and raises this. But any box may set "gone", which is final. */
  readonly version: number;
  readonly state: "member" | "leaving" | "gone";
  /** The node through which it votes (`voters.ts`). Empty: it has just joined. Release 0.1.0 drops this field. */
  readonly voterId?: string | undefined;
}

export interface Site {
  /** 32 hexadecimal digits. Nodes with different ones refuse each other. */
  readonly id: string;
  readonly shape: Shape;
  /** `cluster-databases`, if the founders have chosen more than one, or all nodes have had more since. Earlier releases drop this field. */
  readonly databases?: number | undefined;
  /** All members have had TLS at one time. From then on nothing passes between them in clear. */
  readonly isEncrypted?: boolean | undefined;
  /** Its nodes have `cluster-durable`. That is final. */
  readonly isDurable?: boolean | undefined;
  /** The default of `cluster-shared-users`, which the founders have chosen. */
  readonly sharesUsers?: boolean | undefined;
  /**
   * The default of `backup-configuration`. It is true in sites founded since release 0.4.0, until the operator turns the
   * setting off. False is final. Earlier releases drop this field.
   */
  readonly backsUpConfiguration?: boolean | undefined;
  readonly seats: readonly Seat[];
  /** Sorted by ID. */
  readonly members: readonly Member[];
  /** The founding is over: all slots were served once, with their replicas. */
  readonly wasWhole: boolean;
  /** IDs of lost nodes that may be forgotten although they have slots. */
  readonly abandoned: readonly string[];
}

/** What a box stores. It has none until it has founded or joined a site. */
export interface BoxRecord {
  readonly id: string;
  readonly site: Site;
  /** Undefined until some box begins to change it. */
  readonly shared?: SharedText | undefined;
  /** The box runs this many nodes, on its first ports. */
  readonly nodeCount: number;
  /** The box is gone, and another box knows that. It starts no more. */
  readonly hasEnded: boolean;
}

/** Each part only grows or advances, so an old copy undoes nothing. Returns `own` itself if the other has no news. */
export function mergeSites(own: Site, other: Site): Site {
  const { databases = 1 } = other;
  let base = databases > (own.databases ?? 1) ? { ...own, databases } : own;
  if (other.isEncrypted && !own.isEncrypted) base = { ...base, isEncrypted: true };
  if (other.isDurable && !own.isDurable) base = { ...base, isDurable: true };
  const { backsUpConfiguration = own.backsUpConfiguration } = other;
  if (own.backsUpConfiguration !== false && backsUpConfiguration !== own.backsUpConfiguration)
    base = { ...base, backsUpConfiguration };
  const site = other.members.reduce(withMember, base);
  const wasWhole = own.wasWhole || other.wasWhole;
  const added = other.abandoned.filter((id) => !own.abandoned.includes(id));
  if (wasWhole === own.wasWhole && added.length === 0) return site;
  return { ...site, wasWhole, abandoned: [...own.abandoned, ...added].sort() };
}

/** Adds an entry, unless the site has a later one of that box. */
export function withMember(site: Site, member: Member): Site {
  const known = site.members.find(({ id }) => id === member.id);
  if (known?.state === "gone") return site;
  // An entry may have come through a box that has dropped a field.
  const rank = ({ version, voterId }: Member): number =>
    2 * version + Number(voterId !== undefined);
  if (known !== undefined && member.state !== "gone" && rank(member) <= rank(known)) return site;
  const members = [...site.members.filter((each) => each !== known), member];
  return { ...site, members: members.sort((left, right) => (left.id < right.id ? -1 : 1)) };
}

/** Returns true if `next` has come with an empty disk to the place of `old`. */
export function succeeds(next: Member, old: Member): boolean {
  // A box that has moved to this address with its files has joined under another name, and replaces nobody.
  const isThere = next.name === old.name && next.joinedAs === old.name;
  return isThere && next.id !== old.id && next.generation >= old.generation;
}

/** Leaves out the port if it is the one that the list has by default. */
export function shortName(name: string, ownPort: number): string {
  const { host, port } = splitAddress(name);
  return port === ownPort ? host : name;
}
