/** Elections in a single shard whose primary has made a list of voters (`failover/listing.ts`). */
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
      // As a primary it would not stop in a minority. An operator may choose it, unless the others may have elected one.
      const isChosen = isForced(request) && context.state.state === "ok";
      return isChosen ? null : "it does not count votes of replicas";
    }
    if (isNewerList(this.list, candidate.shownList)) return "its list of voters is old";
    // If our data has changed, a higher offset does not mean better data.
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
   * A primary of a site hands over because a replica has more data. One with a damaged file may ask for votes before it
   * has heard that replica's offset. If the candidate is the best after all, it gets the other replica's vote instead.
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
