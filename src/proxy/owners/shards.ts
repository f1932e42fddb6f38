/** The proxy's view of the cluster's shards. */
import { forwardPatienceMsExtra, movingCautionMs } from "../../base/limits.ts";
import { splitAddress } from "../../base/net/address.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { NodeModules } from "../../node/modules.ts";
import { isDown, isOwnerGone } from "../failovers.ts";

export type ShardQueries = Pick<
  ClusterQueries,
  "myId" | "state" | "ownersVersion" | "ownerOf" | "node" | "nodesAt" | "dataNodeIds"
>;

/** A primary and its first slot. After a failover, the new primary is found by looking up the owner of that slot. */
export interface Shard {
  readonly id: string;
  readonly slot: number;
}

interface SlotRun {
  readonly id: string | null;
  readonly first: number;
}

/**
 * Tells which node owns each slot and whether that node is responding, according to what this node has learnt from the
 * cluster bus.
 */
export class Shards {
  /** The slots in order, as runs with the same owner. It is valid while `ownersVersion` is `version`. */
  private known: { version: number; ranges: SlotRun[]; shards: Shard[] } | undefined;
  private movingUntilMs = 0;
  /** The time since which each failed node has been down, keyed by node ID. The key "" stands for the whole cluster. */
  private outages = new Map<string, number>();
  /** Actions that are waiting for a shared timer, keyed by the delay in milliseconds. */
  private readonly sleepers = new Map<number, (() => void)[]>();
  /**
   * IDs of the primaries that `isSilent` has seen with slots. A new node that imports its first slot is not among them.
   */
  private readonly owners = new Set<string>();

  constructor(
    private readonly node: Pick<NodeModules, "clock" | "configuration" | "system">,
    readonly queries: ShardQueries,
  ) {}

  get nodeTimeoutMs(): number {
    return this.node.configuration.get("cluster-node-timeout");
  }

  /**
   * How long a command waits for an unavailable owner. This is long enough for a failover that needs a second election.
   */
  get patienceMs(): number {
    return 2 * this.nodeTimeoutMs + forwardPatienceMsExtra;
  }

  /**
   * Runs the action after at most this delay. Many clients may be waiting for the same node, so actions with the same
   * delay share one timer, and therefore also share their connection attempts.
   */
  after(milliseconds: number, action: () => void): void {
    const actions = this.sleepers.get(milliseconds) ?? [];
    if (actions.push(action) > 1) return;
    this.sleepers.set(milliseconds, actions);
    this.node.system.after(milliseconds, () => {
      if (this.sleepers.get(milliseconds) !== actions) return;
      this.sleepers.delete(milliseconds);
      for (const each of actions) each();
    });
  }

  /** Runs all actions that wait in `after` now. */
  wake(): void {
    const actions = [...this.sleepers.values()].flat();
    this.sleepers.clear();
    for (const action of actions) action();
  }

  /** Changes whenever a slot gets another owner. */
  get version(): number {
    return this.queries.ownersVersion;
  }

  /** True if an owner has recently shown that it moves a slot key by key. The bus does not carry that. */
  get areKeysMoving(): boolean {
    if (this.movingUntilMs !== 0 && this.node.clock.steadyMs() > this.movingUntilMs)
      this.movingUntilMs = 0;
    return this.movingUntilMs !== 0;
  }

  noteKeysMoving(): void {
    this.movingUntilMs = this.node.clock.steadyMs() + movingCautionMs;
  }

  /** Returns the ID of the slot's owner; null if it has none. */
  ownerOf(slot: number): string | null {
    return this.queries.ownerOf(slot);
  }

  /** Returns the first slot that has an owner, for commands that any primary can run. */
  get anySlot(): number {
    return this.all()[0]?.slot ?? 0;
  }

  all(): readonly Shard[] {
    return this.layout().shards;
  }

  /** Returns the first slot after this one that has another owner, or `SLOT_COUNT`. */
  endOfRange(slot: number): number {
    return this.layout().ranges.find(({ first }) => first > slot)?.first ?? SLOT_COUNT;
  }

  private layout(): NonNullable<Shards["known"]> {
    const { version } = this;
    if (this.known?.version === version) return this.known;
    const ranges: SlotRun[] = [];
    const shards = new Map<string, Shard>();
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const id = this.ownerOf(slot);
      if (id === ranges.at(-1)?.id) continue;
      ranges.push({ id, first: slot });
      if (id !== null && !shards.has(id)) shards.set(id, { id, slot });
    }
    this.known = { version, ranges, shards: [...shards.values()] };
    return this.known;
  }

  /** Returns where to connect to a node; undefined if it is unknown or has failed. */
  addressOf(id: string): { readonly host: string; readonly port: number } | undefined {
    const node = this.queries.node(id);
    return node === null || node.isFailed || node.host === "" ? undefined : node;
  }

  /** Returns true if a node is unknown, has failed, is suspected, or has been replaced and does not answer. */
  isSilent(id: string): boolean {
    if (id === this.queries.myId) return false;
    const node = this.queries.node(id);
    if (node === null || !node.isPrimary) this.owners.delete(id);
    else if (node.slotCount > 0) this.owners.add(id);
    return this.owners.has(id) ? isOwnerGone(node, this.node.clock.steadyMs()) : isDown(node);
  }

  /**
   * Returns the ID of the node at a MOVED or ASK address. Only nodes known from the cluster bus qualify, so that
   * passwords are never sent to an unknown address.
   */
  find(address: string, sender: string): string | undefined {
    const ids = this.queries.nodesAt(splitAddress(address));
    const [id, second] = ids.filter((each) => each !== sender && !this.isSilent(each));
    return second === undefined ? id : undefined;
  }

  /** Returns true if the slot has been out of service for so long that further commands need not wait for it. */
  isHopeless(slot: number): boolean {
    const sinceMs = this.outages.get(this.ownerOf(slot) ?? "") ?? this.outages.get("");
    return sinceMs !== undefined && this.node.clock.steadyMs() - sinceMs > this.patienceMs;
  }

  noteOutages(nowMs: number): void {
    const { queries, outages } = this;
    const ids = queries.dataNodeIds().filter((id) => queries.node(id)?.isFailed);
    if (queries.state !== "ok") ids.push("");
    this.outages = new Map(ids.map((id) => [id, outages.get(id) ?? nowMs]));
  }
}
