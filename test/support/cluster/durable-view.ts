/** Builds one node's view of a site with several durable shards, without a cluster core or a network. */
import { NodeFlag } from "../../../src/cluster/bus/message.ts";
import type { ClusterContext } from "../../../src/cluster/context.ts";
import type { View } from "../../../src/cluster/durable/core.ts";
import { bitmapOf, parseHolding } from "../../../src/cluster/durable/holding.ts";
import { Durable } from "../../../src/cluster/durable/state.ts";
import type { HardState, Status } from "../../../src/cluster/durable/status.ts";
import { ClusterNode, ClusterState } from "../../../src/cluster/state.ts";

export const [a, b, c, d] = [..."abcd"].map((letter) => letter.repeat(40));
export const low = "0-8191";
export const high = "8192-16383";

/** Returns a shard's state in term 1. Node `a` is the only voter, so it finds each of these lists stored. */
export function shardState(
  shard: number,
  ids: readonly string[],
  holding: string,
  version = 1,
): HardState {
  const members = { term: 1, version, ids, voterIds: [a], holding: parseHolding(holding) };
  return { ...(shard > 0 && { shard }), term: 1, votedFor: ids[0], heldTerm: 1, members };
}

export function statusOf(hardState: HardState, more: Partial<Status> = {}): Status {
  return {
    ...hardState,
    position: { term: 1, offset: 100 },
    hasData: true,
    primaryId: "",
    start: null,
    wantsToLeave: false,
    ...more,
  };
}

export const primaryView: View = {
  isPrimary: true,
  primaryId: "",
  offset: 100,
  isLoading: false,
  wantsToLeave: false,
  isPatient: false,
  plan: { membersMin: 1 },
  isStalled: false,
  recentOffset: 0,
  isDown: () => false,
};

/** The view of node `a`, whose home is the first of the given shards. */
export class DurableView {
  readonly myself = new ClusterNode(a, NodeFlag.myself | NodeFlag.primary, 1);
  readonly state = new ClusterState(this.myself);
  readonly durable: Durable;
  readonly due = { save: false, durable: false };
  readonly options = { nodeTimeoutMs: 5000 };
  nowMs = 1000;

  constructor(home: HardState, ...others: HardState[]) {
    this.durable = new Durable(a, home, others);
    this.durable.plan = primaryView.plan;
    this.durable.core.onLoaded({ term: home.heldTerm, offset: 100 });
    this.state.durable = this.durable;
  }

  /** Has only the fields that `homes.ts` and the queries of `listed-slots.ts` use. */
  get context(): ClusterContext {
    return this as unknown as ClusterContext;
  }

  /** Makes this node a primary with these slots in the cluster's view, adding it if it is unknown. */
  primary(id: string, slots = ""): ClusterNode {
    const node = this.node(id);
    this.state.give(bitmapOf(slots), node);
    return node;
  }

  replica(id: string, primary: ClusterNode): ClusterNode {
    const node = this.node(id);
    node.flags = (node.flags & ~NodeFlag.primary) | NodeFlag.replica;
    this.state.attachReplica(primary, node);
    return node;
  }

  /** Elects node `a` for term 2. It must be the only member of its home. */
  lead(): this {
    this.durable.core.step(primaryView);
    return this;
  }

  /** Commits the start of the term. */
  commit(): this {
    this.durable.core.onSynced({ term: 2, offset: 100 });
    return this.lead();
  }

  private node(id: string): ClusterNode {
    const known = this.state.find(id);
    if (known !== null) return known;
    const node = new ClusterNode(id, NodeFlag.primary, 1);
    this.state.add(node);
    return node;
  }
}
