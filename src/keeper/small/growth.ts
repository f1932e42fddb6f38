/**
 * Chooses the voters of a small site, and ends that state once three boxes are current. Until then one box votes alone,
 * because with two votes the loss of either box would stop the site. Only that box makes the change:
 *
 * 1. It gives its own nodes the usual voters. They include all primaries, which now need a lease from a majority. The
 *    other nodes still need this box's vote for any election, so the box may take this step back at any time.
 * 2. When its nodes count those voters, it saves the end of the small state. Only then do the other nodes elect without
 *    it, and each of their majorities overlaps with the one that gives the lease.
 *
 * The keepers need no step in between. A majority by the old rule includes an answer of this box, and that answer
 * brings the new rule before it is counted. All boxes have stored the shared configuration at that moment, and none has
 * the turn.
 */

import { isWhole } from "../decide.ts";
import { ailingBoxes } from "../fitness.ts";
import type { Membership } from "../membership.ts";
import { targetShape } from "../reshape/record.ts";
import { shapeFlaw } from "../shape.ts";
import { isNewerConfig } from "../shared-state.ts";
import { type BoxRecord, type Site, soleVoterOf } from "../site.ts";
import type { Box, Survey } from "../survey.ts";

export class Growth {
  /** True while this box gives its nodes the usual voters (step 1). */
  isOpening = false;

  /** Must be called in each round. Returns true when the site has just stopped being small. */
  round(membership: Membership, survey: Survey): boolean {
    const { site } = membership;
    const wasOpening = this.isOpening;
    this.isOpening = soleVoterOf(site)?.id === survey.own.id && isReady(survey);
    if (site.small === undefined || !this.isOpening) return false;
    if (!this.haveNodesFollowed(survey, wasOpening)) return false;
    membership.merge({ ...site, small: { ...site.small, hasGrown: true } });
    return true;
  }

  /** Returns the voters for this box's nodes, or undefined if the usual rules apply. */
  voterIds(site: Site): string[] | undefined {
    const id = this.isOpening ? undefined : votingNodeOf(site);
    return id === undefined ? undefined : [id];
  }

  /** Without replicas nobody can be elected, and a single shard then never has a second voter. */
  private haveNodesFollowed({ site, own }: Survey, wereTold: boolean): boolean {
    const countOthers = own.nodes.every((node) => node.site.voterCount > 1);
    return wereTold && (countOthers || site.shape.replicas === 0);
  }
}

/** Until the voting box has a node, its own ID stands in for that node's, so that no node finds a majority. */
function votingNodeOf(site: Site): string | undefined {
  const voter = soleVoterOf(site);
  return voter && (voter.voterId || voter.id);
}

/**
 * Returns the only voter that a node of this box must count from its start. By the usual rules, the nodes of two
 * further boxes could elect a primary before their first instructions arrive.
 */
export function startingVoterOf(record: BoxRecord): string | undefined {
  return isSoleVoter(record) ? undefined : votingNodeOf(record.site);
}

/** Returns true if the box with this record has the only vote. */
export function isSoleVoter({ id, site }: BoxRecord): boolean {
  return soleVoterOf(site)?.id === id;
}

function isReady(survey: Survey): boolean {
  const { site, boxes, nodes, owners, own } = survey;
  const members = boxes.map(({ member }) => member);
  return (
    shapeFlaw(targetShape(site), members) === undefined &&
    isWhole(survey) &&
    survey.isAgreed &&
    ailingBoxes(survey).length === 0 &&
    owners.every(({ box }) => box.report === own) &&
    nodes.every(({ isOk }) => isOk) &&
    boxes.every((box) => canVote(box, survey))
  );
}

function canVote({ member, report }: Box, { own }: Survey): boolean {
  const { shared, nodes, suspectedIds = [] } = report;
  return (
    member.state === "member" &&
    member.voterId === nodes[0]?.id &&
    suspectedIds.length === 0 &&
    !report.wantsTurn &&
    !shared.isUnsaved &&
    !shared.isProposing &&
    !isNewerConfig(own.shared, shared)
  );
}
