/**
 * The rules on whether a replica may be elected, in the order in which they are checked. A candidate checks them before
 * it stands (`election.ts`), and a voter before it votes (`ballot.ts`). The first rule that objects gives the reason
 * for the log. Source: Redis Cluster Specification, "Replica election and promotion".
 */
import { assert } from "../../base/assert.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { type BusMessage, isForced } from "../bus/message.ts";
import { isNewerList } from "../bus/voter-list.ts";
import type { ClusterContext } from "../context.ts";
import { hasMoreData } from "../durable/rules.ts";
import type { Shards } from "../durable/shards.ts";
import { canLead } from "../durable/status.ts";
import type { Electorate } from "../electorate/electorate.ts";
import { durableRivals, mayWin, votePauseMs } from "../electorate/pace.ts";
import { isBlacklisted } from "../membership/forgotten.ts";
import { hasSlot } from "../slots/slot-bitmap.ts";
import type { ClusterNode } from "../state.ts";
import { maySucceedEarly } from "./death.ts";
import { asksForSuccessor, isHandingOver } from "./hand-over.ts";
import { lacksData } from "./held-data.ts";
import { isCatchingUp, isTooFarBehind } from "./lag.ts";
import { isRecordedAsBehind } from "./saved-lag.ts";
import { isProtected } from "./small-site.ts";

/** Why a replica does not stand. "notDue" means that no election is called for, and is not logged. */
type Obstacle = "notDue" | "noData" | "lag" | "dataAge";

/** A rule is checked by the candidate, the voter or both. Each check returns its reason to object, or false. */
interface Rule {
  readonly name: string;
  /** The modes in which the rule applies. The default is all. */
  readonly modes?: readonly Electorate["mode"][];
  /** True if a manual failover skips the rule. */
  readonly isWaivable?: true;
  candidate?(context: ClusterContext, isManual: boolean): Obstacle | false;
  voter?(context: ClusterContext, sender: ClusterNode, request: BusMessage): string | false;
}

interface Objection<Reason> {
  readonly rule: string;
  readonly reason: Reason;
}

const asynchronous = ["roles", "list"] as const;
const lags = "it lags too far behind its master";

export const electionRules: readonly Rule[] = [
  {
    name: "ask in the current epoch",
    voter: ({ state }, _, { currentEpoch }) =>
      currentEpoch < state.currentEpoch &&
      `reqEpoch (${currentEpoch}) < curEpoch(${state.currentEpoch})`,
  },
  // Any two majorities share a voter, so at most one replica wins an epoch.
  {
    name: "get one vote per epoch",
    voter: ({ state: { lastVoteEpoch, currentEpoch } }) =>
      lastVoteEpoch === currentEpoch && `already voted for epoch ${currentEpoch}`,
  },
  { name: "finish loading", candidate: ({ facts }) => facts.loading && "notDue" },
  {
    name: "be a replica",
    candidate: ({ myself }) => (!myself.isReplica || !myself.primary?.slotCount) && "notDue",
    voter: (_, sender) => !sender.isReplica && "it is a master node",
  },
  // Some tools send CLUSTER FORGET as soon as a primary fails. Its slots still need an owner.
  {
    name: "have a known or forgotten primary",
    voter: (context, { primary }, { primaryId }) =>
      primary === null && !isBlacklisted(context, primaryId) && "I don't know its master",
  },
  // Rule 1 of `small-site.ts`. A replica on the first box may always stand, which brings a primary back to that box.
  {
    name: "leave a primary on the first box",
    isWaivable: true,
    candidate(context) {
      const { primary } = context.myself;
      const isElsewhere = context.site?.isSoleVoter === false;
      return isElsewhere && primary !== null && isProtected(context, primary) && "notDue";
    },
  },
  {
    name: "replace only a primary that is gone",
    isWaivable: true,
    candidate(context) {
      const { myself, facts } = context;
      if (myself.primary === null || myself.primary.isFailed) return false;
      // The replication link of a dead primary ends when its last bytes are executed. Our offset is final only then.
      return (facts.linkUp || !maySucceedEarly(context, myself.primary, facts)) && "notDue";
    },
    voter(context, { primary }, { historyTag, replicationOffset: offset }) {
      if (primary === null || primary.isFailed) return false;
      if (primary === context.myself && asksForSuccessor(context)) return false;
      return !maySucceedEarly(context, primary, { historyTag, offset }) && "its master is up";
    },
  },
  {
    name: "be allowed to fail over",
    isWaivable: true,
    candidate: ({ options }) => options.replicaNoFailover && "notDue",
  },
  // A new voter may know a dead primary only from gossip, without its slots. It lacks the records of lag that its
  // predecessor had, so its vote must not outweigh a voter that has them.
  {
    name: "ask a voter that has seen the primary serve",
    isWaivable: true,
    voter: ({ site }, { primary }) =>
      site !== null &&
      primary?.isPrimary === true &&
      primary.slotCount === 0 &&
      "I have never seen its master serve",
  },
  {
    name: "hold the shard's data",
    modes: asynchronous,
    isWaivable: true,
    candidate: (context) => lacksData(context) && "noData",
  },
  // The candidate checks this too, because it must not give itself the vote that it would refuse to another.
  {
    name: "be current",
    modes: asynchronous,
    isWaivable: true,
    candidate: (context) => isBehind(context, context.myself, context.comparableOffset) && "lag",
    voter: (context, sender, request) =>
      isBehind(context, sender, request.replicationOffset) && lags,
  },
  // A primary with intact files hands over only because some replica is ahead. Another must not win in its place.
  {
    name: "reach the primary's intact files",
    modes: asynchronous,
    isWaivable: true,
    voter({ site, myself, facts, hasIntactFiles }, sender, request) {
      if (site === null || sender.primary !== myself || myself.replicas.length < 2) return false;
      return hasIntactFiles && request.replicationOffset < facts.offset && lags;
    },
  },
  {
    name: "catch up after a restart",
    modes: asynchronous,
    isWaivable: true,
    candidate: (context) => isCatchingUp(context) && "lag",
  },
  // One node timeout, the time needed to detect the failure, does not count towards the age of the data.
  {
    name: "have recent data",
    modes: asynchronous,
    isWaivable: true,
    candidate({ options, facts, nowMs, dataCurrentMs, hasMissedNothing }) {
      const { nodeTimeoutMs, replicaValidityFactor, replicaPingPeriodMs } = options;
      if (replicaValidityFactor === 0 || hasMissedNothing) return false;
      let ageMs = nowMs - Math.max(facts.lastContactMs, dataCurrentMs);
      if (ageMs > nodeTimeoutMs) ageMs -= nodeTimeoutMs;
      return ageMs > replicaPingPeriodMs + nodeTimeoutMs * replicaValidityFactor && "dataAge";
    },
  },
  // The pause spreads the attempts of several replicas. The one that got our last vote asks again if it has not won.
  {
    name: "wait after a vote for another replica",
    isWaivable: true,
    voter(context, { id, primary }) {
      if (primary === null || primary.votedFor === id) return false;
      const leftMs = primary.votedMs + votePauseMs(context) - context.nowMs;
      return leftMs > 0 && `can't vote about this master before ${leftMs} milliseconds`;
    },
  },
  // A node that does not support voter lists would, as a primary, keep accepting writes in a minority. It gets a vote
  // only in a manual failover, and not if the other nodes may have elected another replica.
  {
    name: "support voter lists",
    modes: ["list"],
    voter: ({ state }, { stance }, request) =>
      stance === undefined &&
      !(isForced(request) && state.state === "ok") &&
      "it does not support voting by replicas (cluster-replicas-vote)",
  },
  {
    name: "have the newest voter list",
    modes: ["list"],
    voter: ({ electorate: { list } }, { stance, shownList }) =>
      stance !== undefined &&
      list !== null &&
      isNewerList(list, shownList) &&
      "its list of voters is older than mine",
  },
  // If a comparison has found that our data differs from the majority's, our higher offset means nothing.
  {
    name: "reach the offset of a rival voter",
    modes: ["list"],
    isWaivable: true,
    voter(context, sender, { replicationOffset: offset }) {
      const { facts, comparableOffset } = context;
      if (facts.isOutvoted || comparableOffset <= offset) return false;
      const isRival = ownObjection(context, false) === undefined;
      const compares = isRival || awaitsBetterReplica(context, sender);
      return compares && `its offset (${offset}) < my offset (${comparableOffset})`;
    },
  },
  // The durable rules elect only a primary that can then also win a Raft term (`durable/core.ts`). In a manual failover
  // the candidate leaves them to the voters.
  {
    name: "have durable data",
    modes: ["members"],
    candidate: (context, isManual) =>
      !isManual && !canLead(shardsOf(context).home.status) && "noData",
    voter: (context, sender) =>
      !canLead(shardsOf(context).homeOf(sender)?.peers.get(sender.id)) && "it has no durable data",
  },
  // A replica that was dropped from the members may lack confirmed writes, unless one of them vouches for it.
  {
    name: "have all confirmed writes",
    modes: ["members"],
    candidate(context, isManual) {
      const core = shardsOf(context).home;
      if (isManual || core.memberIds.includes(core.id)) return false;
      return !core.wouldVouchFor(core.status) && "lag";
    },
    voter(context, sender) {
      const { core, status } = durableViewOf(context, sender);
      if (hasMoreData(core.status, status)) return "it lacks data that I have";
      return !core.wouldVouchFor(status) && "too few members can vouch for its data";
    },
  },
  // A node at term 0 has never followed a leader and may be empty.
  {
    name: "hold the shard's data before the first term",
    modes: ["members"],
    isWaivable: true,
    candidate: (context) =>
      !shardsOf(context).home.position?.term && lacksData(context) && "noData",
  },
  // The better replica never votes for this candidate, and it needs our vote to win.
  {
    name: "yield to a replica with more data",
    modes: ["members"],
    isWaivable: true,
    voter(context, sender) {
      const { status } = durableViewOf(context, sender);
      const rivals = durableRivals(shardsOf(context), sender);
      return (
        rivals.some(([, rival]) => hasMoreData(rival, status)) && "another replica has more data"
      );
    },
  },
  {
    name: "claim no slot that has a newer owner",
    voter({ state }, _, { slots, configEpoch }) {
      for (let slot = 0; slot < SLOT_COUNT; slot++) {
        const owner = hasSlot(slots, slot) ? state.claimantOf(slot) : null;
        if (owner !== null && owner.configEpoch > configEpoch)
          return `slot ${slot} epoch (${owner.configEpoch}) > reqEpoch (${configEpoch})`;
      }
      return false;
    },
  },
];

/** Returns why this node may not stand for election, or undefined if it may. */
export function ownObjection(
  context: ClusterContext,
  isManual: boolean,
): Objection<Obstacle> | undefined {
  return firstObjection(context, isManual, (rule) => rule.candidate?.(context, isManual));
}

/** Returns why this node must not vote for the sender of the request, or undefined if it may. */
export function voterObjection(
  context: ClusterContext,
  sender: ClusterNode,
  request: BusMessage,
): Objection<string> | undefined {
  return firstObjection(context, isForced(request), (rule) =>
    rule.voter?.(context, sender, request),
  );
}

function firstObjection<Reason>(
  { electorate }: ClusterContext,
  isManual: boolean,
  check: (rule: Rule) => Reason | false | undefined,
): Objection<Reason> | undefined {
  for (const rule of electionRules) {
    if (rule.modes?.includes(electorate.mode) === false || (isManual && rule.isWaivable)) continue;
    const reason = check(rule);
    if (reason) return { rule: rule.name, reason };
  }
  return undefined;
}

function isBehind(context: ClusterContext, replica: ClusterNode, offset: number): boolean {
  return (
    isTooFarBehind(context, replica.primary, offset) || isRecordedAsBehind(context, replica, offset)
  );
}

/**
 * Returns true if this primary of a site is handing over to a replica with more data, and a replica other than
 * `candidate` could win. A replica with a damaged file may request votes before it has heard the better replica's
 * offset, so the primary then compares offsets. If it refuses a candidate that is the best after all, that candidate
 * gets the other replica's vote instead.
 */
function awaitsBetterReplica(context: ClusterContext, candidate: ClusterNode): boolean {
  if (context.site === null || !isHandingOver(context)) return false;
  return context.myself.replicas.some(
    (other) => other !== candidate && !other.isFailed && mayWin(context, other),
  );
}

function shardsOf({ electorate: { shards } }: ClusterContext): Shards {
  assert(shards !== null, "only the durable rules ask for the shards");
  return shards;
}

/** Returns our core for the sender's shard, and the status that the sender has reported there. */
function durableViewOf(context: ClusterContext, sender: ClusterNode) {
  const core = shardsOf(context).homeOf(sender);
  const status = core?.peers.get(sender.id);
  assert(core !== undefined && status !== undefined, "an earlier rule requires durable data");
  return { core, status };
}
