/**
 * Elections as in Redis: the primaries with slots vote, and the replica with the highest offset stands first.
 *
 * Witnesses (`cluster-witness`) vote, too: nodes without data, for sites with two large machines and a third small one.
 * While a witness is known and one primary has all slots, its replicas also vote. A primary, a replica and a witness
 * are then three voters, and any one of them may fail. With only two voters the loss of either would stop the cluster.
 */

import { majorityOf, votesByRole } from "../../base/redis/votes.ts";
import { type BusMessage, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { maySucceedEarly } from "../failover/death.ts";
import { isAheadOf } from "../failover/hand-over.ts";
import { lacksData } from "../failover/held-data.ts";
import { isCatchingUp, isTooFarBehind } from "../failover/lag.ts";
import { isRecordedAsBehind } from "../failover/saved-lag.ts";
import { mustWaitForPrimary } from "../failover/small-site.ts";
import type { ClusterNode } from "../state.ts";
import type { Electorate, Obstacle, Pace } from "./electorate.ts";
import { paceByList, paceByRole } from "./pace.ts";

export interface Voters {
  /**
   * The IDs of the voters, which count even if we do not know those nodes. If undefined, each node's role decides
   * whether it votes.
   */
  readonly ids: readonly string[] | undefined;
  readonly replicasVote: boolean;
}

export class RoleElectorate implements Electorate {
  readonly voterCount: number;
  readonly quorum: number;
  readonly replicasVote: boolean;
  readonly listedIds: readonly string[] = [];
  readonly votersCompete: boolean = false;
  readonly yieldsToReplicaAhead: boolean = true;
  readonly mayDropSlots: boolean = true;
  private readonly ids: readonly string[] | undefined;

  constructor(
    protected readonly context: ClusterContext,
    { ids, replicasVote }: Voters,
  ) {
    this.ids = ids;
    this.replicasVote = replicasVote;
    this.voterCount = (ids ?? context.state.nodeList.filter((node) => this.hasVote(node))).length;
    this.quorum = majorityOf(this.voterCount);
  }

  get pace(): Pace {
    return this.votersCompete ? paceByList(this.context) : paceByRole(this.context);
  }

  hasVote(node: ClusterNode): boolean {
    if (this.ids !== undefined) return this.ids.includes(node.id);
    const role = node.is(NodeFlag.witness) ? "witness" : node.isPrimary ? "primary" : "replica";
    const primary = node.isPrimary ? node : node.isReplica ? node.primary : null;
    return votesByRole(role, primary !== null && primary.slotCount > 0, this.replicasVote);
  }

  obstacle(): Obstacle | null {
    const { context } = this;
    if (lacksData(context)) return "noData";
    // A replica that is a voter must not give itself the vote that it would refuse to another.
    if (this.isTooFarBehind(context.myself, context.comparableOffset)) return "lag";
    if (isCatchingUp(context)) return "lag";
    return isDataTooOld(context) ? "dataAge" : null;
  }

  isTooFarBehind(replica: ClusterNode, offset: number): boolean {
    const { context } = this;
    return (
      isTooFarBehind(context, replica.primary, offset) ||
      isRecordedAsBehind(context, replica, offset) ||
      isAheadOf(context, replica, offset)
    );
  }

  refusal(_candidate: ClusterNode, _request: BusMessage): string | null {
    return null;
  }

  /**
   * Replicas with more data come first, and of those with the same offset the ones with smaller IDs. (In Redis,
   * replicas with the same offset have the same rank, and may split the votes again and again.)
   */
  rank(): number {
    const { myself, comparableOffset: offset } = this.context;
    const comesFirst = (replica: ClusterNode): boolean => {
      const isUp = !replica.is(NodeFlag.fail | NodeFlag.pfail);
      const winsTie = replica.replicationOffset === offset && replica.id < myself.id && isUp;
      return replica.replicationOffset > offset || winsTie;
    };
    const replicas = myself.primary?.replicas ?? [];
    return replicas.filter((each) => each !== myself && this.mayWin(each) && comesFirst(each))
      .length;
  }

  protected mayWin(replica: ClusterNode): boolean {
    return !replica.is(NodeFlag.noFailover);
  }
}

/**
 * Returns true if this node is a replica whose primary has failed or died, or is to be replaced by a manual failover.
 */
export function mayReplacePrimary(context: ClusterContext, manualReady: boolean): boolean {
  const { myself, options, facts } = context;
  const { primary } = myself;
  // Data that is still being loaded from disk cannot be served.
  if (facts.loading) return false;
  if (!myself.isReplica || primary === null || primary.slotCount === 0) return false;
  if (manualReady) return true;
  if (mustWaitForPrimary(context, primary)) return false;
  // The replication link of a dead primary ends when its last bytes are executed. Our offset is final only then.
  const isGone = primary.isFailed || (!facts.linkUp && maySucceedEarly(context, primary, facts));
  return isGone && !options.replicaNoFailover;
}

/**
 * Returns true when our data is older than the validity factor allows. One node timeout, the time needed to detect the
 * failure, is not counted.
 */
function isDataTooOld(context: ClusterContext): boolean {
  const { nodeTimeoutMs, replicaValidityFactor, replicaPingPeriodMs } = context.options;
  if (replicaValidityFactor === 0 || context.hasMissedNothing) return false;
  let ageMs = context.nowMs - Math.max(context.facts.lastContactMs, context.dataCurrentMs);
  if (ageMs > nodeTimeoutMs) ageMs -= nodeTimeoutMs;
  return ageMs > replicaPingPeriodMs + nodeTimeoutMs * replicaValidityFactor;
}
