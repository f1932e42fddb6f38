/**
 * Computes `cluster_state`. It is ok when all slots are served (if that is required) and we can reach a majority of the
 * voters. After a start, or after being in the minority, a primary switches to ok only after a delay. That gives it
 * time to learn whether it was replaced, before it accepts writes that would be lost.
 */

import { addressText } from "../../base/net/address.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import type { ClusterContext } from "../context.ts";
import { chooseElectorate } from "../electorate/choose.ts";
import { rejoinDelayMaxMs, rejoinDelayMinMs, writableDelayMs } from "../limits.ts";
import { forgetAnswers } from "../membership/unanswered.ts";
import type { ClusterNode } from "../state.ts";
import { refusesOwnFiles } from "./bad-files.ts";
import { awaitsReplicas, endReturn, isHandingOver } from "./hand-over.ts";
import { isReachable, mayBeOutvoted, reachableVoters } from "./voters.ts";

export function updateHealth(context: ClusterContext): void {
  context.due.updateHealth = false;
  const { state, myself, health, facts, nowMs } = context;
  const { wasPrimary } = health;
  health.wasPrimary = myself.isPrimary;
  // The delay after a start is counted from when the data is loaded.
  if (health.firstCheckMs === 0 || (myself.isPrimary && facts.loading)) health.firstCheckMs = nowMs;
  const isDelayed = myself.isPrimary && state.state === "fail" && isStarting(context);
  if (isDelayed && !hasNothingToLearn(context)) return;

  chooseElectorate(context);
  const inMajority =
    reachableVoters(context).length >= context.electorate.quorum && !mayBeOutvoted(context);
  // While no slot has an owner, there is no majority that could replace anyone.
  if (!inMajority && state.size > 0) health.minorityMs = nowMs;
  const covered = !context.options.requireFullCoverage || allSlotsServed(context);
  const refuses =
    isHandingOver(context) ||
    refusesOwnFiles(context) ||
    (myself.isPrimary && state.durable?.service === "refusing");
  const next = inMajority && covered && !refuses ? "ok" : "fail";
  if (next === state.state) return;

  if (next === "ok" && myself.isPrimary && (isRejoining(context) || awaitsReplicas(context)))
    return;
  context.log("warning", `Cluster state changed: ${next}`);
  state.state = next;
  if (next === "ok") endReturn(context);
  // A replica that has just been elected keeps its lease, because its voters do not take it for failed.
  if (next === "ok" && wasPrimary) forgetAnswers(context);
  context.addLocalEffect({ kind: "stateChanged", state: next });
}

function isStarting({ health, nowMs }: ClusterContext): boolean {
  return health.firstCheckMs === 0 || nowMs - health.firstCheckMs < writableDelayMs;
}

/**
 * Returns true if the only voter of a small site need not wait for the end of the delay after its start. The delay
 * gives other nodes time to report that they have been elected, or that they have writes which our files lack. Neither
 * can happen once every node has sent a message, and every replica has asked to synchronize without being ahead.
 *
 * An orderly stop would be no such proof, because an old image of the disk may have been taken after one.
 */
function hasNothingToLearn(context: ClusterContext): boolean {
  const { site, state, myself, handOver, facts } = context;
  if (site?.isSoleVoter !== true || !isOnlyVoter(context)) return false;
  if (facts.loading || !context.hasIntactFiles || handOver.wasReplicaAhead) return false;
  // Files that know of no replica may be older than the second box.
  if (myself.replicas.length === 0) return false;
  // A count would not do, because a backup also synchronizes.
  const hasAsked = ({ ip, port }: ClusterNode): boolean =>
    handOver.countedAddresses.has(addressText(ip, port));
  return (
    myself.replicas.every(hasAsked) && state.nodeList.every((node) => isReachable(state, node))
  );
}

function isRejoining({ health, options, nowMs }: ClusterContext): boolean {
  const delayMs = Math.max(options.nodeTimeoutMs, rejoinDelayMinMs);
  return nowMs - health.minorityMs < Math.min(delayMs, rejoinDelayMaxMs);
}

/** Returns true while the other nodes may not have told us yet that our slots have other owners. */
export function mayBeOutdated(context: ClusterContext): boolean {
  return isStarting(context) || isRejoining(context);
}

/**
 * Returns true if no election can succeed without this node. In a small site with several shards, the only voter may be
 * another node.
 */
export function isOnlyVoter({ electorate, myself }: ClusterContext): boolean {
  return electorate.voterCount < 2 && electorate.hasVote(myself);
}

/**
 * Handles an interruption of the whole process for longer than the node timeout. The other nodes may have replaced this
 * primary meanwhile. As after a time in the minority, it accepts no writes until they have had time to report that.
 * Redis first executes the commands that wait in its sockets, and loses those writes.
 */
export function onStalled(context: ClusterContext): void {
  const { state, myself } = context;
  if (!myself.isPrimary || myself.slotCount === 0 || isOnlyVoter(context)) return;
  if (state.state === "ok") {
    context.log(
      "warning",
      "The process was stopped for longer than the node timeout. " +
        "Refusing writes for now, because a replica may have taken over.",
    );
  }
  distrustRole(context);
}

/**
 * Sets the cluster state to fail, because this primary may have been replaced. It refuses writes for the same delay as
 * after being in the minority.
 */
export function distrustRole(context: ClusterContext): void {
  const { state, health, nowMs } = context;
  health.minorityMs = nowMs;
  if (state.state === "fail") return;
  context.log("warning", "Cluster state changed: fail");
  state.state = "fail";
  context.addLocalEffect({ kind: "stateChanged", state: "fail" });
}

function allSlotsServed(context: ClusterContext): boolean {
  let served = 0;
  for (const node of context.state.nodes.values()) if (!node.isFailed) served += node.slotCount;
  return served === SLOT_COUNT;
}
