/** Elections in a single shard whose primary has made a voter list (`failover/listing.ts`). */
import { type BusMessage, isForced } from "../bus/message.ts";
import { isNewerList, type VoterList } from "../bus/voter-list.ts";
import type { ClusterContext } from "../context.ts";
import { isHandingOver } from "../failover/hand-over.ts";
import type { ClusterNode } from "../state.ts";
import { mayReplacePrimary, RoleElectorate, type Voters } from "./by-role.ts";

export class ListElectorate extends RoleElectorate {
  override readonly listedIds: readonly string[];
  override readonly votersCompete = true;

  constructor(
    context: ClusterContext,
    voters: Voters,
    private readonly list: VoterList,
  ) {
    super(context, voters);
    this.listedIds = list.ids;
  }

  override refusal(candidate: ClusterNode, request: BusMessage): string | null {
    const { context } = this;
    if (candidate.stance === undefined) {
      // A candidate that does not support voter lists would, as a primary, keep accepting writes in a minority. We vote
      // for it only in a manual failover, and not if the other nodes may have elected another replica.
      const isChosen = isForced(request) && context.state.state === "ok";
      return isChosen ? null : "it does not support voting by replicas (cluster-replicas-vote)";
    }
    if (isNewerList(this.list, candidate.shownList)) return "its list of voters is older than mine";
    // A comparison has found that our data differs from the majority's, so our higher offset is no reason to refuse the
    // candidate.
    if (context.facts.isOutvoted) return null;
    const isRival = mayReplacePrimary(context, false) && this.obstacle() === null;
    const comparesOffsets = isRival || this.awaitsBetterReplica(candidate);
    if (
      isForced(request) ||
      !comparesOffsets ||
      context.comparableOffset <= request.replicationOffset
    )
      return null;
    return `its offset (${request.replicationOffset}) < my offset (${context.comparableOffset})`;
  }

  /**
   * Returns true if this primary of a site is handing over to a replica with more data, and a replica other than
   * `candidate` could win. A replica with a damaged file may request votes before it has heard the better replica's
   * offset, so the primary then compares offsets. If it refuses a candidate that is the best after all, that candidate
   * gets the other replica's vote instead.
   */
  private awaitsBetterReplica(candidate: ClusterNode): boolean {
    const { context } = this;
    if (context.site === null || !isHandingOver(context)) return false;
    return context.myself.replicas.some(
      (other) => other !== candidate && !other.isFailed && this.mayWin(other),
    );
  }

  protected override mayWin(replica: ClusterNode): boolean {
    return replica.stance !== undefined && super.mayWin(replica);
  }
}
