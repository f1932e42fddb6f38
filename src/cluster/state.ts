/**
 * What one node knows about its cluster: the nodes, the owner of each slot, the epochs. This file only keeps the tables
 * consistent with each other. The decisions are made in the other files of this folder.
 */

import { assert } from "../base/assert.ts";
import { equal } from "../base/bytes/bytes.ts";
import type { Death } from "../base/redis/deaths.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { NodeFlag, type Stance } from "./bus/message.ts";
import type { VoterList } from "./bus/voter-list.ts";
import type { Durable } from "./durable/state.ts";
import type { LinkId } from "./effects.ts";
import type { HeldData } from "./file/nodes-conf.ts";
import {
  addSlot,
  commonSlots,
  countSlots,
  emptySlots,
  hasSlot,
  removeSlot,
  SLOT_BITMAP_BYTES,
  slotRanges,
  withoutSlots,
} from "./slots/slot-bitmap.ts";

/**
 * Returns the role from the flags that a peer sent, as at most one flag. A nodes.conf with both roles could not be
 * loaded.
 */
export function roleFlag(flags: number): number {
  return (flags & NodeFlag.primary) !== 0 ? NodeFlag.primary : flags & NodeFlag.replica;
}

/** One TCP connection of the bus. */
export interface Link {
  readonly id: LinkId;
  readonly inbound: boolean;
  readonly createdMs: number;
  /** Outbound: opened to the node's hostname, which may lead to another address than the known one. */
  readonly byName: boolean;
  /** Outbound: the node that we connect to. Inbound: the sender, once a message has identified it as a known node. */
  node: ClusterNode | null;
  /** Inbound: the sender's first message has arrived. */
  hasGreeted: boolean;
  /** False while an outbound link is still connecting. */
  open: boolean;
  /** When both ends last agreed on short pings (`membership/short-pings.ts`); 0: they have not. */
  agreedMs: number;
  localIp: string;
  remoteIp: string;
}

/** What we remember about the lag of a replica in a site (`failover/saved-lag.ts`). */
interface LagRecord {
  /** The offset that the replica needs in order to be elected, or 0 if it is current. Only this field is saved. */
  neededOffset: number;
  /** True if a second offset has been saved in this period of lag. */
  wasRaised: boolean;
  /** When the past removals of the record stop counting against the limit. */
  rationedUntilMs: number;
  /** The node that last took over this node's shard. */
  nextPrimary: ClusterNode | null;
}

/** One empty slot bitmap, shared by all nodes that have never had a slot. */
const noSlots = emptySlots();

/** A node of the cluster; our own node is one too. Times are in milliseconds; 0 means never. */
export class ClusterNode {
  ip = "";
  /** The client port. In a TLS cluster, the TLS port. */
  port = 0;
  plainPort = 0;
  busPort = 0;
  hostname = "";
  /** The addresses that clients are shown. If one is "", `ip` is shown instead. */
  clientIpv4 = "";
  clientIpv6 = "";
  /** The ports that clients are shown. If one is 0, `port` or `plainPort` is shown instead. */
  clientPort = 0;
  clientTlsPort = 0;
  configEpoch = 0;
  slotCount = 0;
  private slotBits = noSlots;
  /** True once messages or saved configurations may refer to `slotBits`. Then it must not change any more. */
  private slotBitsShared = true;
  primary: ClusterNode | null = null;
  readonly replicas: ClusterNode[] = [];
  /** When we sent the ping that is still unanswered, or 0 if none is pending. */
  pingSentMs = 0;
  pongReceivedMs = 0;
  /** When we sent the latest ping that this node has answered, or 0 if that gives no lease (`lease.ts`). */
  answeredMs = 0;
  /** True if the unanswered ping was sent before our cluster state became ok. */
  isPingOutdated = false;
  /** When any message last came from this node. */
  dataReceivedMs = 0;
  /** When we learned that the node has failed, or 0 if that was before this process started. */
  failedMs = 0;
  /** True from a primary's report of its own failure (`hand-over.ts`) until it serves or its FAIL flag is cleared. */
  hasAskedForSuccessor = false;
  /**
   * When this primary began to announce a lower config epoch than the one we know for it (`old-file.ts`), or 0 if it
   * does not.
   */
  outdatedMs = 0;
  /**
   * When we last sent this node a MEET after our handshake. It is 0 if the node knows us, or if we did not start the
   * handshake.
   */
  introducedMs = 0;
  /** When we last tried to connect to the node by its hostname. */
  lookedUpMs = 0;
  /** When we last gave or delivered a vote for a replica of this primary. */
  votedMs = 0;
  /** The ID of this primary's replica that we last voted for. It is cleared when one of its replicas takes over. */
  votedFor = "";
  /** True if its last full message had the cluster state ok. */
  reportsOk = false;
  /** Until when we do not renew this primary's lease (`failover/granted-lease.ts`). */
  leaseRevokedUntilMs = 0;
  /** The epoch of our vote for `votedFor` while its delivery waits for the end of this primary's lease, or else 0. */
  heldVoteEpoch = 0;
  /** Since when this primary has had no working replica. */
  orphanedMs = 0;
  replicationOffset = 0;
  /** The history tag in the node's last message (`death.ts`). */
  historyTag: number | undefined = undefined;
  /** The last report of this node's death. It counts only as long as `historyTag` is the same. */
  death: Death | undefined = undefined;
  /** The last replication offset that the node reported while it was a replica. */
  offsetAsReplica = 0;
  /**
   * Recent samples of the node's replication offset, oldest first. They are kept only for primaries in a site
   * (`lag.ts`).
   */
  readonly offsetSamples: { readonly atMs: number; offset: number }[] = [];
  readonly lag: LagRecord = {
    neededOffset: 0,
    wasRaised: false,
    rationedUntilMs: 0,
    nextPrimary: null,
  };
  /**
   * The `gossipCount` of the last message for whose gossip this node was picked. It prevents duplicate entries in one
   * message.
   */
  gossipMark = 0;
  /** The slots in the last message of this node. A replica shows those of its primary. */
  shownSlots: Uint8Array | null = null;
  /**
   * Whether the node supports voter lists, according to its last message. `shownList` is the voter list in its last
   * ping (`listing.ts`).
   */
  stance: Stance | undefined = undefined;
  shownList: VoterList | null = null;
  /**
   * True if the node's last ping carried a non-empty voter list that it created itself, and showed that it is not
   * accepting writes.
   */
  lacksListedMajority = false;
  /** True if this node's last ping had no durable-mode status, as after it has left the mode. */
  lacksStatus = false;
  /** When we last received a durable-mode status from this node. */
  statusMs = 0;
  /** When we added this node to our voter list. */
  listedMs = 0;
  link: Link | null = null;
  inboundLink: Link | null = null;
  /** The nodes that reported this one as failing, and when. */
  readonly failReports = new Map<ClusterNode, number>();

  constructor(
    public id: string,
    public flags: number,
    public readonly createdMs: number,
  ) {}

  /** The slots of this node. The bitmap never changes; a later change is made in a copy. */
  get slots(): Uint8Array {
    this.slotBitsShared = true;
    return this.slotBits;
  }

  addSlot(slot: number): void {
    addSlot(this.ownSlotBits(), slot);
    this.slotCount++;
  }

  removeSlot(slot: number): void {
    removeSlot(this.ownSlotBits(), slot);
    this.slotCount--;
  }

  /** Adds slots that the node does not have. */
  addSlots(slots: Uint8Array): void {
    const bits = this.ownSlotBits();
    for (let i = 0; i < SLOT_BITMAP_BYTES; i++) bits[i] = bits[i]! | slots[i]!;
    this.slotCount += countSlots(slots);
  }

  removeSlots(slots: Uint8Array): void {
    const lost = this.slotCount === 0 ? 0 : countSlots(commonSlots(this.slotBits, slots));
    if (lost === 0) return;
    this.slotBits = withoutSlots(this.slotBits, slots);
    this.slotBitsShared = false;
    this.slotCount -= lost;
  }

  private ownSlotBits(): Uint8Array {
    if (this.slotBitsShared) this.slotBits = this.slotBits.slice();
    this.slotBitsShared = false;
    return this.slotBits;
  }

  is(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  get isPrimary(): boolean {
    return (this.flags & NodeFlag.primary) !== 0;
  }

  get isReplica(): boolean {
    return (this.flags & NodeFlag.replica) !== 0;
  }

  get inHandshake(): boolean {
    return (this.flags & NodeFlag.handshake) !== 0;
  }

  /** PFAIL: only we suspect the node. */
  get isSuspected(): boolean {
    return (this.flags & NodeFlag.pfail) !== 0;
  }

  get isFailed(): boolean {
    return (this.flags & NodeFlag.fail) !== 0;
  }

  get hasAddress(): boolean {
    return (this.flags & NodeFlag.noAddress) === 0;
  }

  get workingReplicaCount(): number {
    let count = 0;
    for (const replica of this.replicas) if (!replica.isFailed) count++;
    return count;
  }
}

export class ClusterState {
  readonly nodes = new Map<string, ClusterNode>();
  private listed: readonly ClusterNode[] | null = null;
  readonly links = new Map<LinkId, Link>();
  readonly owners: (ClusterNode | null)[] = new Array(SLOT_COUNT).fill(null);
  /** Grows with each change of `owners`, so that results that depend on them can be kept. */
  ownersVersion = 0;
  /** Change the migrating and importing slots with `setMigrating` and `setImporting` only. */
  readonly migratingTo = new Map<number, ClusterNode>();
  readonly importingFrom = new Map<number, ClusterNode>();
  /**
   * Slots that their owner no longer claims in its messages. It stays the owner until another node claims the slot,
   * under any epoch, so that clients get a redirection and not an error. But other nodes are no longer told that it
   * owns the slot.
   */
  private readonly unclaimed = emptySlots();
  /** Slots whose state must be sent to the engine; at first all. */
  private readonly changedSlots = emptySlots().fill(0xff);
  private hasChanged = true;
  /** Node IDs that gossip must not add again, and until when (milliseconds). */
  readonly blacklist = new Map<string, number>();
  /** IDs of nodes that were forgotten and have not been heard as members since, the oldest first. */
  readonly forgotten = new Set<string>();
  currentEpoch = 0;
  lastVoteEpoch = 0;
  /** The epoch in which this node last took over from its primary; 0: never. */
  wonEpoch = 0;
  /** The ID that all nodes of a shard share; "": our own node ID. */
  shardId = "";
  /** The replication ID that our replicas were told last; "": none. */
  sharedHistory = "";
  sharedOffset = 0;
  /**
   * True if nodes.conf was found to be outdated (`file/old-file.ts`), and the node has not served clients since. The
   * flag survives a restart.
   */
  wasSetBack = false;
  /** Whose data this node holds. It matters only on a replica, because a primary always holds its own data. */
  heldData: HeldData = "current";
  /** True on a replica whose append-only file has kept up with its primary's writes (`failover/own-file.ts`). */
  fileFollows = false;
  state: "ok" | "fail" = "fail";
  /** Primaries with at least one slot, counted when the cluster's health was last checked. */
  size = 1;
  /** The last voter list that we have made or accepted. */
  voterList: VoterList | null = null;
  /** The durable-mode state, or null if the mode is off. Its member list takes the place of `voterList`. */
  durable: Durable | null = null;
  /**
   * The last term before the durable mode was turned off. The terms continue from it when the mode is turned on again,
   * so that positions from the earlier time, which old files may still have, rank below the new ones.
   */
  formerTerm = 0;
  /** In a site with several shards: the IDs of the voters, one node per box. */
  boxVoterIds: readonly string[] | null = null;
  /** True once the boxes of the site vote with any number of shards. nodes.conf then has their voters. */
  keepsBoxVoters = false;
  /** Nodes in PFAIL, counted by the last tick. Gossip contains all of them. */
  suspectedCount = 0;

  constructor(public readonly myself: ClusterNode) {
    this.nodes.set(myself.id, myself);
  }

  /**
   * The core of a durable shard with slots, preferably this node's. Null until the mode is on and has a member list.
   */
  get activeDurableCore(): Durable["core"] | null {
    return this.durable?.shards.serving(this) ?? null;
  }

  /** An immutable snapshot of all known nodes, so callers may add and remove nodes while they iterate over it. */
  get nodeList(): readonly ClusterNode[] {
    this.listed ??= [...this.nodes.values()];
    return this.listed;
  }

  find(id: string): ClusterNode | null {
    return this.nodes.get(id) ?? null;
  }

  add(node: ClusterNode): void {
    assert(!this.nodes.has(node.id), `node ${node.id} is known already`);
    this.nodes.set(node.id, node);
    this.listed = null;
  }

  rename(node: ClusterNode, id: string): void {
    assert(!this.nodes.has(id), `node ${id} is known already`);
    this.nodes.delete(node.id);
    this.listed = null;
    node.id = id;
    this.nodes.set(id, node);
    this.forgotten.delete(id);
    for (const [slot, other] of [...this.migratingTo, ...this.importingFrom]) {
      if (other === node) this.noteChanged(slot);
    }
  }

  /** Deletes a node from all tables. Its links must already be closed. */
  remove(node: ClusterNode): void {
    assert(node !== this.myself, "a node stays in its own table");
    for (const [slot, target] of this.migratingTo) {
      if (target === node) this.setMigrating(slot, null);
    }
    for (const [slot, source] of this.importingFrom) {
      if (source === node) this.setImporting(slot, null);
    }
    this.unassignAll(node);
    for (const other of this.nodes.values()) other.failReports.delete(node);
    for (const replica of node.replicas) replica.primary = null;
    node.replicas.length = 0;
    this.detachReplica(node);
    this.nodes.delete(node.id);
    this.listed = null;
  }

  /**
   * Attaches a replica to its primary. The primary may then get another replica by migration if it ever loses all of
   * its own.
   */
  attachReplica(primary: ClusterNode, replica: ClusterNode): void {
    assert(primary !== replica, "a node does not replicate itself");
    this.detachReplica(replica);
    replica.primary = primary;
    primary.replicas.push(replica);
    primary.flags |= NodeFlag.migrateTo;
    if (replica === this.myself) this.noteAllChanged(primary.slots);
  }

  detachReplica(replica: ClusterNode): void {
    const { primary } = replica;
    if (primary === null) return;
    const index = primary.replicas.indexOf(replica);
    if (index >= 0) primary.replicas.splice(index, 1);
    if (primary.replicas.length === 0) primary.flags &= ~NodeFlag.migrateTo;
    replica.primary = null;
    if (replica === this.myself) this.noteAllChanged(primary.slots);
  }

  private noteChanged(slot: number): void {
    this.ownersVersion++;
    addSlot(this.changedSlots, slot);
    this.hasChanged = true;
  }

  private noteAllChanged(slots: Uint8Array): void {
    const { changedSlots } = this;
    this.ownersVersion++;
    for (let i = 0; i < SLOT_BITMAP_BYTES; i++) changedSlots[i] = changedSlots[i]! | slots[i]!;
    this.hasChanged = true;
  }

  /** Returns the nodes that have any of these slots. */
  ownersOf(slots: Uint8Array): ReadonlySet<ClusterNode> {
    const owners = new Set<ClusterNode>();
    let last: ClusterNode | null = null;
    for (let i = 0; i < SLOT_BITMAP_BYTES; i++) {
      for (let bits = slots[i]!, slot = i * 8; bits !== 0; bits >>= 1, slot++) {
        const owner = this.owners[slot]!;
        if ((bits & 1) === 0 || owner === last || owner === null) continue;
        owners.add(owner);
        last = owner;
      }
    }
    return owners;
  }

  /**
   * Assigns slots to `owner` regardless of their current owners, or unassigns them if `owner` is null. It avoids a
   * function call per slot, because a failover moves a large share of all slots while clients wait, before this code is
   * JIT-compiled.
   */
  give(slots: Uint8Array, owner: ClusterNode | null): void {
    const { unclaimed, owners } = this;
    const ranges = slotRanges(slots);
    if (ranges.length === 0) return;
    for (const node of this.ownersOf(slots)) node.removeSlots(slots);
    for (let i = 0; i < SLOT_BITMAP_BYTES; i++) unclaimed[i] = unclaimed[i]! & ~slots[i]!;
    for (const [first, last] of ranges) owners.fill(owner, first, last + 1);
    this.noteAllChanged(slots);
    if (owner === null) return;
    const isFirst = owner.slotCount === 0;
    owner.addSlots(slots);
    if (isFirst && owner.slotCount > 0 && this.anyPrimaryHasReplicas()) {
      owner.flags |= NodeFlag.migrateTo;
    }
  }

  /** Gives a slot without an owner to a node. A primary's first slot makes it a target of replica migration. */
  assign(slot: number, node: ClusterNode): void {
    assert(this.owners[slot] === null, "a slot that has an owner is not assigned");
    this.owners[slot] = node;
    node.addSlot(slot);
    this.noteChanged(slot);
    if (node.slotCount === 1 && this.anyPrimaryHasReplicas()) node.flags |= NodeFlag.migrateTo;
  }

  unassign(slot: number): void {
    const owner = this.owners[slot] ?? null;
    if (owner === null) return;
    owner.removeSlot(slot);
    this.owners[slot] = null;
    removeSlot(this.unclaimed, slot);
    this.noteChanged(slot);
  }

  get hasUnclaimedSlots(): boolean {
    return !equal(this.unclaimed, noSlots);
  }

  /** Stores which of its slots the owner still claims. */
  noteClaimed(owner: ClusterNode, claimed: Uint8Array): void {
    const { unclaimed } = this;
    const { slots } = owner;
    for (let i = 0; i < SLOT_BITMAP_BYTES; i++) {
      const owned = slots[i] ?? 0;
      unclaimed[i] = ((unclaimed[i] ?? 0) & ~owned) | (owned & ~(claimed[i] ?? 0));
    }
  }

  /** Returns true when the owner's epoch protects any of these slots (see `claimantOf`). */
  claimsAnyOf(owner: ClusterNode, slots: Uint8Array): boolean {
    const { unclaimed } = this;
    return owner.slots.some((bits, i) => (bits & (slots[i] ?? 0) & ~(unclaimed[i] ?? 0)) !== 0);
  }

  /** Returns the slots that the owner's epoch protects (see `claimantOf`). */
  claimsOf(owner: ClusterNode): Uint8Array {
    return withoutSlots(owner.slots, this.unclaimed);
  }

  /**
   * Returns the owner whose epoch protects the slot against claims with older epochs. Null: the next node that claims
   * the slot gets it.
   */
  claimantOf(slot: number): ClusterNode | null {
    return hasSlot(this.unclaimed, slot) ? null : (this.owners[slot] ?? null);
  }

  unassignAll(node: ClusterNode): void {
    if (node.slotCount > 0) this.give(node.slots, null);
  }

  /** Returns the slots that may have changed since the last call; null: none. */
  takeChangedSlots(): Uint8Array | null {
    if (!this.hasChanged) return null;
    const changed = this.changedSlots.slice();
    this.hasChanged = false;
    this.changedSlots.fill(0);
    return changed;
  }

  setMigrating(slot: number, target: ClusterNode | null): void {
    if (target === null) this.migratingTo.delete(slot);
    else this.migratingTo.set(slot, target);
    this.noteChanged(slot);
  }

  setImporting(slot: number, source: ClusterNode | null): void {
    if (source === null) this.importingFrom.delete(slot);
    else this.importingFrom.set(slot, source);
    this.noteChanged(slot);
  }

  closeAllSlots(): void {
    for (const slot of this.migratingTo.keys()) this.setMigrating(slot, null);
    for (const slot of this.importingFrom.keys()) this.setImporting(slot, null);
  }

  /** The greatest epoch that this node knows. */
  get maxEpoch(): number {
    let max = this.currentEpoch;
    for (const node of this.nodes.values()) max = Math.max(max, node.configEpoch);
    return max;
  }

  private anyPrimaryHasReplicas(): boolean {
    for (const node of this.nodes.values()) {
      if (!node.isReplica && node.replicas.length > 0) return true;
    }
    return false;
  }
}
