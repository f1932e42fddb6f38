/**
 * Agrees with the other sentinels that a primary is down (ODOWN), and elects the sentinel that leads the failover.
 *
 * Each sentinel votes once per epoch, and a leader needs a majority. So an epoch has at most one leader, and all
 * sentinels converge on the primary with the greatest epoch. The delays only keep elections from interfering with each
 * other.
 */
import { assert } from "../../base/assert.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { canElect, isReachable, votesNeeded } from "../groups.ts";
import { desyncMs, rankDelayMs, tickMs, urgentMs } from "../periods.ts";
import type { Cause, Failover, Group, Peer, Vote } from "../state.ts";
import { needsConfirmation } from "../watch/disputes.ts";
import { isSentinelId, parseEpoch } from "../watch/hello.ts";
import { hasRoom } from "../watch/links.ts";
import { selectReplica } from "./selection.ts";

/**
 * Gives our vote in this epoch to the first that asks, and returns our last vote. It must be on disk before it leaves.
 * Redis also refuses an epoch below the current one of any group. That adds no safety, and lets the elections of groups
 * that fail together spoil each other.
 */
export function voteFor(context: Context, group: Group, leader: string, epoch: number): Vote {
  context.raiseEpoch(group, epoch);
  if (context.isUnsaved) context.save();
  // One vote in an epoch, and none in an epoch that has its primary already.
  if (epoch <= group.vote.epoch || epoch <= group.configEpoch) return group.vote;
  group.vote = { leader, epoch };
  context.save();
  context.announce("warning", "+vote-for-leader", `${leader} ${epoch}`, group);
  if (leader !== context.state.id) {
    // The candidate gets the time for its failover.
    holdOff(context, group, 2 * group.settings.failoverTimeoutMs);
    group.lacksReplica = false;
    // The later election decides.
    if (group.failover?.step === "wait_start") abort(context, group, "not-elected");
  }
  return group.vote;
}

function holdOff(context: Context, group: Group, waitMs: number): void {
  group.holdUntilMs = context.nowMs + waitMs + context.random.below(desyncMs);
}

export function abort(context: Context, group: Group, reason: string): void {
  context.report("warning", `-failover-abort-${reason}`, group, group.primary);
  group.failover = undefined;
}

/** Our own vote may not be on disk, so a sentinel that can save must lead. A promotion that has begun is finished. */
export function withdraw(group: Group): void {
  if (group.failover === undefined || group.failover.promoted !== undefined) return;
  group.failover = undefined;
  group.holdUntilMs = 0;
}

/** Asks whether the primary is down. While we stand, the same question asks for the vote. */
export function askPeers(context: Context, group: Group): void {
  const { nowMs, state } = context;
  const { primary, failover } = group;
  const epoch = failover?.step === "wait_start" ? failover.epoch : 0;
  if (primary.downSinceMs === 0 && epoch === 0) return;
  for (const peer of group.peers) {
    const isOpen = epoch === 0 ? !peer.seesPrimaryDown : peer.answeredEpoch < epoch;
    const isUrgent =
      isOpen && peer.answeredMs >= peer.askedMs && nowMs - primary.downSinceMs < urgentMs;
    if (nowMs - peer.askedMs < (isUrgent ? tickMs / 2 : state.periods.ask) || !hasRoom(peer))
      continue;
    peer.askedMs = nowMs;
    // A sentinel finds the group by the address that it takes for the primary's.
    const claim = failover?.cause === "confirm" ? peer.claim : undefined;
    const { address } = claim?.epoch === group.configEpoch ? claim : primary;
    const request = epoch === 0 ? [String(state.currentEpoch), "*"] : [String(epoch), state.id];
    const words = [
      "SENTINEL",
      "is-master-down-by-addr",
      context.hostOf(address),
      String(address.port),
      ...request,
    ];
    context.send(group, peer, words, { kind: "ask", group: group.name, epoch }, epoch !== 0);
  }
}

export function onAnswer(context: Context, peer: Peer, askedEpoch: number, { items }: Reply): void {
  const [down, leader, epochText] = items;
  const epoch = parseEpoch(epochText?.text);
  if (down?.type !== "integer" || leader?.type !== "string" || epoch === undefined) return;
  if (!isSentinelId(leader.text)) return;
  peer.answeredMs = context.nowMs;
  peer.seesPrimaryDown = down.text === "1";
  peer.answeredEpoch = Math.max(peer.answeredEpoch, askedEpoch);
  if (leader.text === "*") return;
  if (peer.vote?.epoch !== epoch)
    context.log("warning", `${peer.id} voted for ${leader.text} ${epoch}`);
  peer.vote = { leader: leader.text, epoch };
}

/** The primary has failed when we and enough others say so. An old answer no longer counts. */
export function checkAgreement(context: Context, group: Group): void {
  const { nowMs, state } = context;
  const { primary, settings } = group;
  let count = 0;
  for (const peer of group.peers) {
    if (primary.downSinceMs === 0 || nowMs - peer.answeredMs > 5 * state.periods.ask)
      peer.seesPrimaryDown = false;
    if (peer.seesPrimaryDown) count++;
  }
  const isAgreed = primary.downSinceMs !== 0 && count + 1 >= settings.quorum;
  if (isAgreed === (group.agreedDownSinceMs !== 0)) return;
  group.agreedDownSinceMs = isAgreed ? nowMs : 0;
  if (isAgreed)
    context.report("warning", "+odown", group, primary, `#quorum ${count + 1}/${settings.quorum}`);
  else context.report("warning", "-odown", group, primary);
}

/** Begins an election if there is a cause, and none of the rules below is against it. */
export function standIfNeeded(context: Context, group: Group): void {
  assert(!context.isTilted, "a sentinel that has stood still cannot tell who is down");
  assert(!context.isUnsaved, "a candidate must be able to save its own vote");
  const { nowMs, state } = context;
  const cause = causeOf(context, group);
  if (cause === undefined) return;

  // One failover at a time. But a new primary may fail while its replicas are still being moved.
  const { failover } = group;
  if (failover !== undefined && (failover.step !== "reconf_slaves" || cause === "confirm")) return;

  // The last candidate gets its time, so that two do not promote different replicas. If that was we, and we found no
  // replica, nothing has changed, and the next attempt may begin as soon as there is one.
  if (nowMs < group.holdUntilMs && !(group.lacksReplica && selectReplica(context, group))) return;

  // A minority cannot win. Its attempts would only raise the epoch, and make it wait when the others return.
  if (!canElect(group)) {
    const text =
      `No failover of '${group.name}' is possible: ` +
      `fewer than ${votesNeeded(group)} of its ${group.peers.length + 1} sentinels can be reached.`;
    context.warnOnce(group, "minority", text);
    return;
  }

  // Sentinels stand in the order of their IDs, so that the first usually has all votes before the second begins.
  const rank = group.peers.filter((peer) => isReachable(peer) && peer.id < state.id).length;
  const causeMs = group.emptiedMs || group.agreedDownSinceMs;
  const sinceMs = Math.max(causeMs, group.lacksReplica ? 0 : group.holdUntilMs);
  if (nowMs - sinceMs >= rank * rankDelayMs) stand(context, group, cause);
}

/** Returns the most urgent cause for an election. */
function causeOf(context: Context, group: Group): Cause | undefined {
  // This needs no quorum: the primary answers, so nobody would call it down.
  if (group.emptiedMs !== 0) return "emptied";
  if (group.agreedDownSinceMs !== 0) return "down";
  return needsConfirmation(context, group) ? "confirm" : undefined;
}

/** Begins a failover in a new epoch, with our own vote. */
export function stand(context: Context, group: Group, cause: Cause): void {
  const { failover } = group;
  assert(failover === undefined || failover.step === "reconf_slaves", "one promotion at a time");
  // Above each epoch that we know, so that our result replaces all earlier ones.
  const epoch = Math.max(context.state.currentEpoch, group.vote.epoch, group.configEpoch) + 1;
  context.raiseEpoch(group, epoch);
  if (cause !== "confirm") context.report("warning", "+try-failover", group, group.primary);
  voteFor(context, group, context.state.id, epoch);
  group.failover = { cause, epoch, step: "wait_start", stepMs: context.nowMs };
  group.lacksReplica = false;
  holdOff(context, group, 2 * group.settings.failoverTimeoutMs);
  for (const peer of group.peers) peer.askedMs = 0;
  if (cause === "coordinated") group.primary.infoWantedMs = context.nowMs;
  // The choice of the replica needs offsets from after the failure.
  for (const replica of group.replicas) {
    replica.reconf = undefined;
    replica.infoWantedMs = context.nowMs;
  }
}

/** Returns true if we have won. An election that we cannot win is ended. */
export function countVotes(
  context: Context,
  group: Group,
  { cause, epoch, stepMs }: Failover,
): boolean {
  const { id, periods } = context.state;
  const needed = votesNeeded(group);
  // Only votes of this epoch count. The first is our own, which `stand` has given.
  const leaders = [
    id,
    ...group.peers.map(({ vote }) => (vote?.epoch === epoch ? vote.leader : undefined)),
  ];
  const votesOf = (leader: string | undefined): number =>
    leaders.filter((each) => each === leader).length;
  // An operator may force a failover without the others. Its new epoch still makes them follow.
  if (cause === "forced" || votesOf(id) >= needed) return true;
  // We wait only while those that have not answered could still make us win.
  const open = group.peers.filter((peer) => peer.answeredEpoch < epoch).length;
  const isLate =
    context.nowMs - stepMs > Math.min(periods.electionTimeout, group.settings.failoverTimeoutMs);
  if (votesOf(id) + open >= needed && !isLate) return false;
  abort(context, group, "not-elected");
  // Another one may have won if the votes that we do not know are enough. It then needs a moment to show it.
  const best = Math.max(
    0,
    ...leaders.filter((each) => each !== id && each !== undefined).map(votesOf),
  );
  const mayHaveWinner = best + votesOf(undefined) >= needed && !isLate;
  if (best < needed)
    holdOff(
      context,
      group,
      mayHaveWinner ? Math.min(periods.electionTimeout, group.settings.failoverTimeoutMs) : 0,
    );
  return false;
}
