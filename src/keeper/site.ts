/**
 * The record that describes a site, the group of boxes that run one cluster. Each box stores its own copy, and merges
 * the other boxes' copies into it. Merging gives the same result in any order, so no leader is needed.
 */

import { splitAddress } from "../base/net/address.ts";
import type { SharedConfig } from "./shared-state.ts";

/** The values of `--shards` and `--replicas`. An undefined value is derived from the number of boxes (`shape.ts`). */
export interface Shape {
  readonly shards?: number | undefined;
  readonly replicas?: number | undefined;
}

/** One of the boxes in the `--join` list with which the site was founded. */
export interface Seat {
  readonly name: string;
  readonly isWitness: boolean;
}

export interface Member {
  /** The box's ID, as 32 hexadecimal digits. A box that starts with an empty disk gets a new ID. */
  readonly id: string;
  /**
   * The box's name as `host:port`, with its first client port. It is the box's entry in its own `--join` list, or else
   * its IP address.
   */
  readonly name: string;
  /** The name under which the box joined. Empty if the box was renamed after the site's creation had finished. */
  readonly joinedAs: string;
  /**
   * Orders members by when they got their names. It is greater than the generation of every member that the box knew at
   * that time.
   */
  readonly generation: number;
  readonly isWitness: boolean;
  /**
   * The version of this entry. Only the box itself changes its entry, and it increments the version each time. The
   * exception is the state "gone", which any box may set, and which is final.
   */
  readonly version: number;
  readonly state: "member" | "leaving" | "gone";
  /**
   * The ID of the node that casts this box's vote in failovers (`voters.ts`). Empty if the box has only just joined.
   */
  readonly voterId?: string | undefined;
  /** The box's memory, which limits its shards even while it is switched off. */
  readonly memoryBytes?: number | undefined;
  /** True if the box holds no copy of any shard. */
  readonly isEmpty?: boolean | undefined;
  /** During a change of shape: the first slot of each shard that the box holds, for when it does not answer. */
  readonly heldSlots?: readonly number[] | undefined;
}

export interface Site {
  /** The site's ID, as 32 hexadecimal digits. Nodes with different site IDs refuse to talk to each other. */
  readonly id: string;
  readonly shape: Shape;
  /** The latest change of `shape`. */
  readonly reshaping?: Reshaping | undefined;
  /**
   * Set once the boxes are the voters of a single shard (`voters.ts`): the boxes that have no vote yet. This list only
   * ever shrinks. The list of a `reshaping` replaces it.
   */
  readonly voterlessIds?: readonly string[] | undefined;
  /**
   * The site's `cluster-databases`. It is set if the founders chose more than one database, or if the number has since
   * been raised on all nodes.
   */
  readonly databases?: number | undefined;
  /** Every site is encrypted. A box of release 0.5.0 needs this field in the record to know that. */
  readonly isEncrypted: true;
  /** True if the site's nodes run with `cluster-durable`. */
  readonly isDurable?: boolean | undefined;
  /**
   * Each switch of `isDurable` increments this. It is first set when all members have release 0.6.0, and only then
   * may the durable shard have fewer than three copies, or voters without a copy (`durable.ts`).
   */
  readonly modeVersion?: number | undefined;
  /** True if the site is durable without anybody having asked for that. Its reads may then rely on a lease. */
  readonly isDurableByDefault?: boolean | undefined;
  /** The default of `cluster-shared-users`, which the founders have chosen. */
  readonly sharesUsers?: boolean | undefined;
  /**
   * The default of `backup-configuration`. It is true in sites founded since release 0.4.0, until the operator turns
   * the setting off. False is final.
   */
  readonly backsUpConfiguration?: boolean | undefined;
  /** The default of `aof-preallocate`. It is true in sites founded since release 0.5.0. */
  readonly preallocates?: boolean | undefined;
  /** True if the default of `double-format` is `shortest`, as in sites founded since release 0.6.0. */
  readonly hasShortDoubles?: boolean | undefined;
  readonly seats: readonly Seat[];
  /** Sorted by ID. */
  readonly members: readonly Member[];
  /**
   * True once the site's creation has finished, meaning that at some point all slots were served and had their
   * replicas.
   */
  readonly wasWhole: boolean;
  /**
   * The IDs of lost primaries whose data has been given up. The cluster may forget them even though they still own
   * slots. Giving up data also adds the entry that `emptyStartOf` describes.
   */
  readonly abandoned: readonly string[];
  /** Undefined until an operator has recovered the site without a majority. */
  readonly recovery?: Recovery | undefined;
  /** Set if the site was founded on one box, or one box has carried on alone. */
  readonly small?: Smallness | undefined;
}

/** The time in which one box of a site votes alone (`small/growth.ts`). Only a recovery begins another such time. */
export interface Smallness {
  readonly boxId: string;
  /** The number of shards, which does not change while the site is small. */
  readonly shards: number;
  /** True once the boxes vote as in any site. */
  readonly hasGrown?: boolean | undefined;
  /** See `small/intended-size.ts`. Release 0.5.0 drops this field. */
  readonly intended?: IntendedSize | undefined;
}

export interface IntendedSize {
  /** Each change increments it. */
  readonly version: number;
  readonly boxCount: number;
}

/** Returns the entry of `abandoned` that lets the site start again without keys, while this node runs. */
export function emptyStartOf(nodeId: string): string {
  return `empty-${nodeId.slice(0, 8)}`;
}

/** Returns the box that votes alone, or undefined if the site is not small. */
export function soleVoterOf({ small, members }: Site): Member | undefined {
  return small && !small.hasGrown ? members.find(({ id }) => id === small.boxId) : undefined;
}

/** Returns the shape that the keeper aims for now. */
export function presentShape({ shape, small }: Site): Shape {
  return small && !small.hasGrown ? { ...shape, shards: small.shards } : shape;
}

/**
 * The later recovery decides. Otherwise growth is final, and the ID settles two recoveries of the same rank. Of two
 * intended sizes, the later one counts, or else the larger.
 */
function laterSmallness(own: Site, other: Site): Smallness | undefined {
  const keyOf = ({ small }: Site): string =>
    small ? `${Number(small.hasGrown === true)} ${small.boxId}` : "";
  const intendedOf = ({ small }: Site): IntendedSize =>
    small?.intended ?? { version: 0, boxCount: 0 };
  const lead =
    recoveryRankOf(other) - recoveryRankOf(own) ||
    Number(keyOf(other) > keyOf(own)) - Number(keyOf(other) < keyOf(own)) ||
    intendedOf(other).version - intendedOf(own).version ||
    intendedOf(other).boxCount - intendedOf(own).boxCount;
  return lead > 0 ? other.small : own.small;
}

export const reshapeStages = ["proposed", "slots", "copies", "done"] as const;

/** A change of the numbers of shards and replicas (`reshape/stages.ts`). */
export interface Reshaping {
  readonly version: number;
  /** The box that was asked for the change. It decides between two changes with the same version. */
  readonly boxId: string;
  readonly stage: (typeof reshapeStages)[number];
  readonly target: Shape;
  /** The number of shards that the site had when no change was under way. */
  readonly formerShards?: number | undefined;
  /** The number of replicas that each shard keeps throughout the change. */
  readonly replicasMin: number;
  /** The boxes that have no vote in failovers yet. This list only ever shrinks. */
  readonly voterlessIds: readonly string[];
}

/** Returns a positive number if `left` supersedes `right`. */
export function compareReshapings(left?: Reshaping, right?: Reshaping): number {
  if (left === undefined || right === undefined)
    return Number(left !== undefined) - Number(right !== undefined);
  return (
    left.version - right.version ||
    Number(left.boxId > right.boxId) - Number(left.boxId < right.boxId) ||
    reshapeStages.indexOf(left.stage) - reshapeStages.indexOf(right.stage)
  );
}

function withLaterShape(own: Site, other: Site): Site {
  const isLater = compareReshapings(other.reshaping, own.reshaping) > 0;
  const { shape, reshaping } = isLater ? other : own;
  if (reshaping === undefined) return own;
  const voterlessIds = reshaping.voterlessIds.filter((id) =>
    [own, other].every((site) => site.reshaping?.voterlessIds.includes(id) ?? true),
  );
  if (!isLater && voterlessIds.length === reshaping.voterlessIds.length) return own;
  return { ...own, shape, reshaping: { ...reshaping, voterlessIds } };
}

/** The latest recovery without a majority (`recovery.ts`). */
export interface Recovery {
  /** A later recovery has a higher rank. */
  readonly rank: number;
  /** The members and applicants that answered at that time. */
  readonly presentIds: readonly string[];
  /** The empty boxes that may join without a majority. */
  readonly admittedIds: readonly string[];
}

export function recoveryRankOf(site: Site | undefined): number {
  return site?.recovery?.rank ?? 0;
}

/** The state that a box stores on disk. A box has no record until it has founded or joined a site. */
export interface BoxRecord {
  readonly id: string;
  readonly site: Site;
  /** The shared configuration. Undefined until some box first begins to change it. */
  readonly shared?: SharedConfig | undefined;
  /** The number of nodes that the box runs, on consecutive ports starting at its `--port`. */
  readonly nodeCount: number;
  /** True once this box has left the site and another box knows that. The box then refuses to start again. */
  readonly hasEnded: boolean;
  /** True while the box waits to be admitted (`admission.ts`). No other box has its member entry yet. */
  readonly isApplicant?: boolean | undefined;
  /** The rank of the last recovery for which the box has raised its epochs and its configuration's version. */
  readonly raisedRank?: number | undefined;
}

/**
 * Merges two copies of a site's record. Every field only grows or advances, so merging an outdated copy undoes nothing.
 * Returns the same `own` object if `other` has nothing new.
 */
export function mergeSites(own: Site, other: Site): Site {
  const { databases = 1 } = other;
  let base = databases > (own.databases ?? 1) ? { ...own, databases } : own;
  const { isDurable, isDurableByDefault, modeVersion } = other;
  // Of two switches with the same version, the one that promises more wins.
  const modeLead = (modeVersion ?? 0) - (own.modeVersion ?? 0) || promiseOf(other) - promiseOf(own);
  if (modeLead > 0) base = { ...base, isDurable, isDurableByDefault, modeVersion };
  if (other.preallocates && !own.preallocates) base = { ...base, preallocates: true };
  if (other.hasShortDoubles && !own.hasShortDoubles) base = { ...base, hasShortDoubles: true };
  const { backsUpConfiguration = own.backsUpConfiguration } = other;
  if (own.backsUpConfiguration !== false && backsUpConfiguration !== own.backsUpConfiguration)
    base = { ...base, backsUpConfiguration };
  if (recoveryRankOf(other) > recoveryRankOf(own)) base = { ...base, recovery: other.recovery };
  const voterlessIds =
    own.voterlessIds?.filter((id) => other.voterlessIds?.includes(id) ?? true) ??
    other.voterlessIds;
  if (voterlessIds?.length !== own.voterlessIds?.length) base = { ...base, voterlessIds };
  const small = laterSmallness(own, other);
  if (small !== own.small) base = { ...base, small };
  const site = other.members.reduce(withMember, withLaterShape(base, other));
  const wasWhole = own.wasWhole || other.wasWhole;
  const added = other.abandoned.filter((id) => !own.abandoned.includes(id));
  if (wasWhole === own.wasWhole && added.length === 0) return site;
  return { ...site, wasWhole, abandoned: [...own.abandoned, ...added].sort() };
}

function promiseOf({ isDurable, isDurableByDefault }: Site): number {
  if (!isDurable) return 0;
  return isDurableByDefault ? 1 : 2;
}

/** Adds or replaces a member's entry, unless the site already has a newer entry for that box. */
export function withMember(site: Site, member: Member): Site {
  const known = site.members.find(({ id }) => id === member.id);
  if (known?.state === "gone") return site;
  // Between entries of the same version, prefer the one with more fields. The other may have been stored by a release
  // that did not know them.
  const rank = ({ version, voterId, memoryBytes }: Member): number =>
    3 * version + Number(voterId !== undefined) + Number(memoryBytes !== undefined);
  if (known !== undefined && member.state !== "gone" && rank(member) <= rank(known)) return site;
  const members = [...site.members.filter((each) => each !== known), member];
  return { ...site, members: members.sort((left, right) => (left.id < right.id ? -1 : 1)) };
}

/** Returns true if `next` is the replacement of `old`: a box that joined with an empty disk under the same name. */
export function succeeds(next: Member, old: Member): boolean {
  // Check `joinedAs` too. A box that merely moved to this address with its data joined under a different name, and does
  // not replace anyone.
  const isThere = next.name === old.name && next.joinedAs === old.name;
  return isThere && next.id !== old.id && next.generation >= old.generation;
}

/** Shortens a box's `host:port` name for messages, by leaving out the port if it is the same as this box's. */
export function shortName(name: string, ownPort: number): string {
  const { host, port } = splitAddress(name);
  return port === ownPort ? host : name;
}
