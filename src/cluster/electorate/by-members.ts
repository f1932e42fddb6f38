/**
 * Elections in the durable mode. Its members vote, and they compare positions in place of offsets and the age of the data.
 * So the cluster's election chooses a primary that can then win a term (`durable/core.ts`).
 */
import { type BusMessage, isForced, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import type { DurableCore } from "../durable/core.ts";
import { hasMoreData } from "../durable/rules.ts";
import { canLead, type Status } from "../durable/status.ts";
import { lacksData } from "../failover/held-data.ts";
import type { ClusterNode } from "../state.ts";
import { RoleElectorate, type Voters } from "./by-role.ts";
import type { Obstacle } from "./electorate.ts";

export class MemberElectorate extends RoleElectorate {
  override readonly listedIds: readonly string[];
  override readonly votersCompete = true;
  /** The terms decide whose data counts. */
  override readonly yieldsToReplicaAhead = false;
  override readonly needsStatusOfPrimary = true;
  override readonly mayDropSlots = false;

  constructor(
    context: ClusterContext,
    voters: Voters,
    private readonly core: DurableCore,
  ) {
    super(context, voters);
    this.listedIds = core.memberIds;
  }

  override obstacle(): Obstacle | null {
    const { core } = this;
    if (!canLead(core.status)) return "noData";
    // At term 0 a copy has followed no leader, and may be empty.
    return !core.position?.term && lacksData(this.context) ? "noData" : null;
  }

  override isTooFarBehind(): boolean {
    return false;
  }

  /** Refuses a candidate for which our vote in a term would not count. */
  override refusal(candidate: ClusterNode, request: BusMessage): string | null {
    const [own, other] = [this.core.status, this.core.peers.get(candidate.id)];
    if (!canLead(other)) return "it has no durable data";
    if (own.position === null) return "I cannot compare its data with mine";
    if (hasMoreData(own, other)) return "it lacks data that I have";
    // Refuse if another replica has more data. That replica never votes for this candidate, and it needs our vote to win.
    const hasBetter = this.rivalsOf(candidate).some(([, rival]) => hasMoreData(rival, other));
    return hasBetter && !isForced(request) ? "another replica has more data" : null;
  }

  override rank(): number {
    const { myself } = this.context;
    const own = this.core.status;
    return this.rivalsOf(myself).filter(
      ([id, other]) => hasMoreData(other, own) || (id < myself.id && !hasMoreData(own, other)),
    ).length;
  }

  /** Returns the replicas of the same primary that could be elected, without this node. */
  private rivalsOf({ primary }: ClusterNode): (readonly [id: string, Status])[] {
    return (primary?.replicas ?? []).flatMap((node) => {
      const status = this.core.peers.get(node.id);
      const isOut = node.is(NodeFlag.noFailover | NodeFlag.fail | NodeFlag.pfail);
      return canLead(status) && !isOut ? [[node.id, status] as const] : [];
    });
  }
}
