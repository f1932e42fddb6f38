/**
 * The election rules in durable mode. The voters of the member list vote, and they compare positions (term and offset)
 * instead of plain offsets and the age of the data. So the cluster elects a primary that can then also win a Raft term
 * (`durable/core.ts`).
 */
import { type BusMessage, isForced, NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { hasMoreData } from "../durable/rules.ts";
import type { Shards } from "../durable/shards.ts";
import { canLead, type Status } from "../durable/status.ts";
import { lacksData } from "../failover/held-data.ts";
import type { ClusterNode } from "../state.ts";
import { RoleElectorate, type Voters } from "./by-role.ts";
import type { Obstacle } from "./electorate.ts";

export class MemberElectorate extends RoleElectorate {
  override readonly listedIds: readonly string[];
  override readonly votersCompete = true;
  /**
   * A restarted primary need not yield to a replica with a higher offset, because Raft's terms decide whose data is
   * valid.
   */
  override readonly yieldsToReplicaAhead = false;
  override readonly mayDropSlots = false;

  constructor(
    context: ClusterContext,
    voters: Voters,
    private readonly shards: Shards,
  ) {
    super(context, voters);
    this.listedIds = voters.ids ?? [];
  }

  override obstacle(): Obstacle | null {
    const core = this.shards.home;
    if (!canLead(core.status)) return "noData";
    // A replica that was dropped from the members may lack confirmed writes, unless one of them vouches for it.
    if (!core.memberIds.includes(core.id) && !core.wouldVouchFor(core.status)) return "lag";
    // A node at term 0 has never followed a leader and may be empty, so the ordinary check for missing data applies.
    return !core.position?.term && lacksData(this.context) ? "noData" : null;
  }

  override isTooFarBehind(): boolean {
    return false;
  }

  /**
   * Returns a reason to refuse the candidate if our vote would not count for it in the Raft election that follows,
   * otherwise null.
   */
  override refusal(candidate: ClusterNode, request: BusMessage): string | null {
    const core = this.shards.homeOf(candidate);
    const other = core?.peers.get(candidate.id);
    if (core === undefined || !canLead(other)) return "it has no durable data";
    if (hasMoreData(core.status, other)) return "it lacks data that I have";
    if (!core.wouldVouchFor(other)) return "too few members can vouch for its data";
    // Refuse if another replica has more data. That replica never votes for this candidate, and it needs our vote to
    // win.
    const hasBetter = this.rivalsOf(candidate).some(([, rival]) => hasMoreData(rival, other));
    return hasBetter && !isForced(request) ? "another replica has more data" : null;
  }

  override rank(): number {
    const { myself } = this.context;
    const own = this.shards.home.status;
    return this.rivalsOf(myself).filter(
      ([id, other]) => hasMoreData(other, own) || (id < myself.id && !hasMoreData(own, other)),
    ).length;
  }

  /** Returns the electable replicas of the given node's primary with their statuses, excluding our own node. */
  private rivalsOf({ primary }: ClusterNode): (readonly [id: string, Status])[] {
    return (primary?.replicas ?? []).flatMap((node) => {
      const status = this.shards.statusOf(node.id);
      const isOut = node.is(NodeFlag.noFailover | NodeFlag.fail | NodeFlag.pfail);
      return canLead(status) && !isOut ? [[node.id, status] as const] : [];
    });
  }
}
