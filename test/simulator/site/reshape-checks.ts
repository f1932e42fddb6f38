/** What must hold at every moment while a site is reshaped. The checks read the nodes, not the keepers' opinions. */
import { watchedSlots } from "../dataset.ts";
import type { BoxNode } from "./node.ts";
import { demand } from "./rules.ts";
import type { Site } from "./site.ts";

const periodMs = 50;

export class ReshapeChecks {
  /** No shard may have fewer copies. A copy on a box that is switched off counts. */
  copiesMin = 1;
  comparesVoters = true;
  demandsRoom = true;
  private isStopped = false;
  private readonly weakened = new Set<BoxNode>();

  constructor(private readonly site: Site) {
    this.check();
  }

  stop(): void {
    this.isStopped = true;
  }

  private check(): void {
    if (this.isStopped) return;
    const { nodes, world } = this.site;
    const serving = watchedSlots.map((slot) => nodes.filter((node) => node.serves(slot)));
    for (const [first, second] of serving)
      demand(second === undefined, () => `${first?.name} and ${second?.name} both accept writes`);
    const owners = new Set(serving.flat());
    for (const owner of owners) this.checkShard(owner, nodes);
    world.after(periodMs, () => this.check());
  }

  private checkShard(owner: BoxNode, nodes: readonly BoxNode[]): void {
    const { name, usedBytes, limitBytes } = owner;
    const { world } = this.site;
    // A ceiling that only just covers the data would refuse the next writes.
    const hasRoom = usedBytes + 2 ** 20 < limitBytes;
    demand(hasRoom || !this.demandsRoom, () => `${name} is full\n${world.describe()}`);
    const replicas = nodes.filter(({ primaryId }) => primaryId === owner.id);
    for (const replica of replicas.filter(knowsVoters)) {
      const isSafe =
        !this.comparesVoters || !knowsVoters(owner) || doMajoritiesOverlap(owner, replica);
      demand(isSafe, () => `${name} and ${replica.name} count majorities that need not overlap`);
    }
    // After a failover, the other copies may not have heard of their new primary yet.
    const slot = watchedSlots.find((each) => owner.owns(each)) as number;
    const holders = [owner, ...replicas, ...nodes.filter((node) => node.holds(slot))];
    const count = new Set(holders.map(({ box }) => box)).size;
    if (count >= this.copiesMin) this.weakened.delete(owner);
    else if (this.hasPredecessorJustReturned(owner)) this.weakened.add(owner);
    const due = this.copiesMin - Number(this.weakened.has(owner));
    demand(count >= due, () => `${name} has only ${count} copies\n${world.describe()}`);
  }

  /**
   * A primary that failed in the middle of a move returns to find its slots with two owners. It drops its outdated keys,
   * and becomes a copy again only when the keeper says so. No step of the keeper is to blame for that gap.
   */
  private hasPredecessorJustReturned(owner: BoxNode): boolean {
    const replacedId = owner.core["context"].replacedPrimary?.id;
    const node = this.site.nodes.find(({ id }) => id === replacedId);
    return node?.up === true && node.state.myself.isPrimary && node.state.state === "fail";
  }
}

/** Until a site is reshaped, a node that has just started waits for its box to name the voters. */
function knowsVoters({ up, hasInstructions, box }: BoxNode): boolean {
  const stage = box.record?.site.reshaping?.stage ?? "proposed";
  return up && (hasInstructions || stage !== "proposed");
}

function doMajoritiesOverlap(owner: BoxNode, replica: BoxNode): boolean {
  // Until a new replica has its primary's list, only that primary can elect it.
  const { voterCount } = replica.core["context"].electorate;
  if (voterCount === 1 && votersOf(replica).has(owner.id)) return true;
  const shared = votersOf(owner).intersection(votersOf(replica)).size;
  const neededOfShared = ({ core }: BoxNode): number => {
    const { quorum, voterCount } = core["context"].electorate;
    return Math.max(0, quorum - (voterCount - shared));
  };
  return neededOfShared(owner) + neededOfShared(replica) > shared;
}

function votersOf({ core, state }: BoxNode): Set<string> {
  const known = state.nodeList.filter((node) => core["context"].electorate.hasVote(node));
  return new Set(state.boxVoterIds ?? known.map(({ id }) => id));
}
