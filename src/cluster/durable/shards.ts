/**
 * A node's view of all durable shards. Each shard has its own terms and member list, and so its own `DurableCore`. The
 * node holds a copy of at most one shard, its *home*. In the others it only votes, and stores their lists.
 *
 * Shards are numbered from 0. A shard that has given all its slots away is *vacant*. Its list is kept, so that an old
 * leader cannot revive it, and the next new shard takes its number.
 */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { countSlots, emptySlots, overlaps, unitedSlots } from "../slots/slot-bitmap.ts";
import { DurableCore } from "./core.ts";
import { bitmapOf, type Holding } from "./holding.ts";
import { moveRules, type Outcome, type ShardRecord } from "./moves.ts";
import { type HardState, holdingOf, newHardState, type Status } from "./status.ts";

/** The parts of the cluster's view that tell where the shards are. */
interface KnownNode {
  readonly id: string;
  readonly slots: Uint8Array;
  readonly slotCount: number;
  readonly configEpoch: number;
}

interface KnownNodes<Node extends KnownNode = KnownNode> {
  readonly nodeList: readonly Node[];
  readonly forgotten: ReadonlySet<string>;
}

export class Shards {
  /** The core of this node's home. */
  home: DurableCore;
  private readonly cores = new Map<number, DurableCore>();
  /** The home of each other node, by its last status. */
  private readonly homes = new Map<string, number>();
  private coverage = { holdings: [] as readonly Holding[], isFull: false };

  constructor(
    private readonly id: string,
    home: HardState,
    others: readonly HardState[],
  ) {
    this.home = new DurableCore(id, home);
    this.cores.set(this.home.shard, this.home);
    for (const hardState of others) this.addVoter(hardState);
  }

  private addVoter(hardState: HardState): DurableCore {
    const core = new DurableCore(this.id, hardState);
    core.onEmptied();
    this.cores.set(core.shard, core);
    return core;
  }

  get all(): DurableCore[] {
    return [...this.cores.values()];
  }

  get others(): DurableCore[] {
    return this.all.filter((core) => core !== this.home);
  }

  /** True once the site has had more than one shard in this mode. */
  get isDivided(): boolean {
    return this.cores.size > 1 || this.home.hardState.members.holding !== undefined;
  }

  get highestTerm(): number {
    return Math.max(...this.all.map(({ hardState }) => hardState.term));
  }

  /**
   * Returns the home if it has slots, or else any shard that has. Its voters are current, which a vacant shard's need
   * not be. A shard without a known member comes last, because no leader may ever replace its lost voters.
   */
  serving({ nodeList }: KnownNodes): DurableCore | undefined {
    const hasSlots = ({ holding }: DurableCore): boolean => holding.slots !== "";
    const isAlive = (core: DurableCore): boolean =>
      hasSlots(core) && nodeList.some(({ id }) => core.memberIds.includes(id));
    if (isAlive(this.home)) return this.home;
    const cores = [this.home, ...this.others];
    return cores.find(isAlive) ?? cores.find(hasSlots);
  }

  /** True if the lists account for all slots. That is false only until each shard has had its first election. */
  get coverAllSlots(): boolean {
    const holdings = this.all.map(({ holding }) => holding);
    if (holdings.some((holding, at) => holding !== this.coverage.holdings[at])) {
      const parts = holdings.flatMap(({ slots, move }) => [slots, move?.slots ?? ""]).map(bitmapOf);
      const count = countSlots(parts.reduce(unitedSlots, emptySlots()));
      this.coverage = { holdings, isFull: count === SLOT_COUNT };
    }
    return this.coverage.isFull;
  }

  find(shard: number | undefined): DurableCore | undefined {
    return shard === undefined ? undefined : this.cores.get(shard);
  }

  open(shard: number): DurableCore {
    return this.cores.get(shard) ?? this.addVoter({ ...newHardState, ...(shard > 0 && { shard }) });
  }

  /** Gives up this node's copy of its home. To that shard, it is the same as a lost disk. */
  moveTo(shard: number): void {
    const { position, hasData } = this.home;
    this.home.onEmptied();
    this.home.hasData = true;
    this.home = this.open(shard);
    this.home.hasData = hasData;
    if (position === null) this.home.position = null;
    // A replica names only a term to its primary, so one node must not lead the same term in two shards.
    this.home.termFloor = this.highestTerm + 1;
  }

  // The other nodes.

  notePeer(id: string, home: Status, others: readonly Status[]): void {
    this.forgetPeer(id);
    this.homes.set(id, home.shard ?? 0);
    for (const status of [home, ...others]) this.open(status.shard ?? 0).peers.set(id, status);
  }

  forgetPeer(id: string): void {
    this.homes.delete(id);
    for (const { peers } of this.cores.values()) peers.delete(id);
  }

  get peerIds(): Iterable<string> {
    return this.homes.keys();
  }

  /** Returns the status that a node has sent about its own home. */
  statusOf(id: string): Status | undefined {
    return this.find(this.homes.get(id))?.peers.get(id);
  }

  /** Returns a node's home. If it has sent no status since our start, its slots or the lists may tell. */
  homeOf(node: KnownNode): DurableCore | undefined {
    if (node.id === this.id || this.cores.size === 1) return this.home;
    const told = this.find(this.homes.get(node.id));
    if (told !== undefined) return told;
    const listing = this.all.filter(({ memberIds }) => memberIds.includes(node.id));
    return (
      (node.slotCount > 0 ? this.holderOf(node.slots) : undefined) ??
      listing.find(({ holding }) => holding.slots !== "") ??
      listing.find(({ holding }) => holding.move?.stage === "awaited")
    );
  }

  /** Returns a shard whose list has any of these slots. */
  holderOf(slots: Uint8Array): DurableCore | undefined {
    return this.cores.values().find(({ holding }) => overlaps(bitmapOf(holding.slots), slots));
  }

  /** Returns the node of this shard that has its slots in the cluster's view. */
  ownerOf<Node extends KnownNode>(state: KnownNodes<Node>, core: DurableCore): Node | undefined {
    let owner: Node | undefined;
    for (const node of state.nodeList) {
      if (node.slotCount === 0 || this.homeOf(node) !== core) continue;
      if (owner === undefined || node.configEpoch > owner.configEpoch) owner = node;
    }
    return owner;
  }

  // Moves.

  recordOf(state: KnownNodes, core: DurableCore): ShardRecord {
    const { shard, hardState, isStoredByVoters: isStored } = core;
    return { shard, list: hardState.members, isStored, isAbandoned: this.isAbandoned(state, core) };
  }

  /**
   * The cluster forgets a node with slots only on an operator's word. A member may also be unknown because it is new.
   */
  isAbandoned(state: KnownNodes, core: DurableCore): boolean {
    const { memberIds } = core;
    const areForgotten = memberIds.length > 0 && memberIds.every((id) => state.forgotten.has(id));
    return areForgotten && this.ownerOf(state, core) === undefined;
  }

  /** Returns what has become of the slots that this shard awaits, or undefined if it awaits none. */
  outcomeOf(state: KnownNodes, core: DurableCore): Outcome | undefined {
    const { move } = holdingOf(core.hardState.members);
    if (move?.stage !== "awaited") return undefined;
    const source = this.find(move.peer);
    return moveRules.outcomeOf(move, source && this.recordOf(state, source), core.shard);
  }

  /** Returns true if no key of this shard is needed, or can become needed without a new leader. */
  isVacant(state: KnownNodes, core: DurableCore): boolean {
    return core.holding.slots === "" && (this.outcomeOf(state, core) ?? "refused") === "refused";
  }
}
