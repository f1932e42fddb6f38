/**
 * The steps of a failover that this sentinel leads: win the election, choose a replica, promote it, and point the other
 * replicas at it.
 */
import { assert } from "../../base/assert.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { isReachable, runReconfigScript, spreadNow, switchPrimary } from "../groups.ts";
import { offsetsWaitMs } from "../periods.ts";
import type { Failover, Group, Server, Step } from "../state.ts";
import { finishRoleChange, follows, sendReplicaOf } from "../watch/roles.ts";
import { abort, countVotes } from "./election.ts";
import { holdersOf } from "./emptied.ts";
import { selectReplica } from "./selection.ts";

const steps: Readonly<Record<Step, (context: Context, group: Group, failover: Failover) => void>> =
  {
    wait_start: awaitVotes,
    select_slave: promote,
    wait_promotion: awaitPromotion,
    reconf_slaves: moveReplicas,
  };

/** Takes as many steps as are possible now. */
export function advanceFailover(context: Context, group: Group): void {
  for (let done: Step | undefined; group.failover !== undefined && group.failover.step !== done;) {
    done = group.failover.step;
    steps[done](context, group, group.failover);
  }
}

function enter({ nowMs }: Context, failover: Failover, step: Step): void {
  failover.step = step;
  failover.stepMs = nowMs;
}

/**
 * From now on our hellos make the others adopt our primary. A hello with a later epoch would have ended this failover.
 */
function takeEpoch(group: Group, { epoch }: Failover): void {
  assert(epoch >= group.configEpoch, "the epoch of a group never goes back");
  group.configEpoch = epoch;
}

function awaitVotes(context: Context, group: Group, failover: Failover): void {
  if (!countVotes(context, group, failover)) return;
  if (failover.cause === "confirm") {
    const primary = context.label(group.primary.address);
    context.log(
      "warning",
      `Some sentinels of '${group.name}' monitor a different primary. ` +
        `Confirming ${primary} in epoch ${failover.epoch}.`,
    );
    takeEpoch(group, failover);
    group.failover = undefined;
    group.holdUntilMs = 0;
    spreadNow(group);
    context.save();
    return;
  }
  context.report("warning", "+elected-leader", group, group.primary);
  if (context.state.crashes.afterElection) context.add({ type: "crash" });
  enter(context, failover, "select_slave");
  context.report("warning", "+failover-state-select-slave", group, group.primary);
}

function promote(context: Context, group: Group, failover: Failover): void {
  assert(failover.cause !== "confirm", "a confirmation changes no server");
  // An old offset could hide the replica with the most data. But a slow replica must not hold up the failover.
  const isStale = (server: Server): boolean => server.infoAsOfMs < server.infoWantedMs;
  const isAwaited =
    group.replicas.some((replica) => isReachable(replica) && isStale(replica)) ||
    (failover.cause === "coordinated" && (isStale(group.primary) || !isReachable(group.primary)));
  if (isAwaited && context.nowMs - failover.stepMs < offsetsWaitMs) return;
  // After an empty restart, a replica that has synchronized again has lost the data, too.
  const holder =
    group.emptiedMs === 0 ? undefined : selectReplica(context, group, holdersOf(group));
  const replica = holder ?? selectReplica(context, group);
  if (replica === undefined) {
    abort(context, group, "no-good-slave");
    group.lacksReplica = true;
    return;
  }
  failover.promoted = replica;
  context.report("warning", "+selected-slave", group, replica);
  if (failover.cause === "coordinated") {
    context.report("notice", "+failover-state-send-failover", group, replica);
    // The primary holds all writes meanwhile, and with them the hellos, behind which the sentinels' pings wait.
    const timeoutMs = Math.ceil(
      Math.min(group.settings.downAfterMs / 2, group.settings.failoverTimeoutMs),
    );
    // The primary compares texts, and may know the replica by its IP address, or by a name that we do not use.
    const listed = group.primary.info?.replicas.find((it) => context.isSame(it, replica.address));
    const { host, port } = listed ?? replica.address;
    const words = ["FAILOVER", "TO", host, String(port), "TIMEOUT", String(timeoutMs)];
    context.send(group, group.primary, words, { kind: "failover" }, true);
  } else {
    context.report("notice", "+failover-state-send-slaveof-noone", group, replica);
    sendReplicaOf(context, group, replica);
  }
  enter(context, failover, "wait_promotion");
  context.report("notice", "+failover-state-wait-promotion", group, replica);
}

export function onFailoverReply(context: Context, group: Group, reply: Reply): void {
  if (reply.type !== "error" || group.failover?.cause !== "coordinated") return;
  context.log(
    "warning",
    `The primary of '${group.name}' refuses FAILOVER: ${reply.text.slice(0, 200)}`,
  );
  giveUp(context, group);
}

/** Nothing has changed, so a failure of the primary must not wait for this attempt's timeout. */
function giveUp(context: Context, group: Group): void {
  abort(context, group, "slave-timeout");
  group.holdUntilMs = 0;
}

function awaitPromotion(context: Context, group: Group, failover: Failover): void {
  const { primary } = group;
  const { promoted } = failover;
  assert(promoted !== undefined, "a replica is chosen before its promotion is awaited");
  const isCoordinated = failover.cause === "coordinated";
  // Nobody is told of the new primary until it has said so itself, in reply to a question from after the command.
  if (promoted.info?.role !== "master" || promoted.infoAsOfMs < failover.stepMs) {
    const hasEnded =
      primary.infoAsOfMs > failover.stepMs &&
      primary.role === "master" &&
      primary.info?.failoverState === "no-failover";
    if (promoted.downSinceMs !== 0 || (isCoordinated && hasEnded)) giveUp(context, group);
    else if (context.nowMs - failover.stepMs > group.settings.failoverTimeoutMs)
      abort(context, group, "slave-timeout");
    // The command may have been lost with a link.
    else if (
      !isCoordinated &&
      promoted.contact.isOpen &&
      promoted.contact.attemptMs > promoted.followsSinceMs
    )
      sendReplicaOf(context, group, promoted);
    return;
  }
  takeEpoch(group, failover);
  context.report("warning", "+promoted-slave", group, promoted);
  if (context.state.crashes.afterPromotion) context.add({ type: "crash" });
  context.report("warning", "+failover-state-reconf-slaves", group, primary);
  runReconfigScript(context, group, "leader", promoted.address);
  if (isCoordinated)
    for (const server of [primary, promoted]) finishRoleChange(context, group, server);
  // Clients learn of the new primary now, not when the last replica has it.
  switchPrimary(context, group, promoted.address);
  primary.reconf = "done";
  group.failover = failover;
  enter(context, failover, "reconf_slaves");
}

/**
 * Moves `parallel-syncs` replicas at a time, because one that synchronizes may not serve reads. After the timeout, all
 * the rest are told at once.
 */
function moveReplicas(context: Context, group: Group, failover: Failover): void {
  assert(failover.epoch === group.configEpoch, "only the latest leader moves replicas");
  const { nowMs } = context;
  const { primary, replicas, settings } = group;
  for (const replica of replicas) noteProgress(context, group, replica);
  const open = replicas.filter(({ reconf, downSinceMs }) => reconf !== "done" && downSinceMs === 0);
  const waiting = open.filter(({ reconf, contact }) => reconf === undefined && contact.isOpen);
  const isLate = nowMs - failover.stepMs > settings.failoverTimeoutMs;
  const room = settings.parallelSyncs - open.filter(({ reconf }) => reconf !== undefined).length;
  if (isLate && open.length > 0)
    context.report("warning", "+failover-end-for-timeout", group, primary);
  for (const replica of isLate ? waiting : waiting.slice(0, Math.max(0, room))) {
    // The primary under a second address must not become its own replica.
    if (replica.info?.runId === primary.info?.runId) replica.reconf = "done";
    else {
      sendReplicaOf(context, group, replica, primary.address);
      replica.reconf = "sent";
      replica.reconfSentMs = nowMs;
      context.report(
        "notice",
        isLate ? "+slave-reconf-sent-be" : "+slave-reconf-sent",
        group,
        replica,
      );
    }
  }
  if (open.length > 0 && !isLate) return;
  context.report("warning", "+failover-end", group, primary);
  group.failover = undefined;
  for (const replica of replicas) {
    // One that was away is moved as soon as it returns.
    if (replica.reconf === undefined) replica.isDemoted = true;
    replica.reconf = undefined;
  }
}

function noteProgress(context: Context, group: Group, replica: Server): void {
  if (replica.reconf === "sent" && follows(context, replica.info, group.primary.address)) {
    replica.reconf = "inprog";
    context.report("notice", "+slave-reconf-inprog", group, replica);
  } else if (
    replica.reconf === "sent" &&
    context.nowMs - replica.reconfSentMs > context.state.periods.replicaReconfTimeout
  ) {
    replica.reconf = "done";
    context.report("notice", "-slave-reconf-sent-timeout", group, replica);
  }
  if (replica.reconf === "inprog" && replica.info?.isLinkUp) {
    replica.reconf = "done";
    context.report("notice", "+slave-reconf-done", group, replica);
  }
}
