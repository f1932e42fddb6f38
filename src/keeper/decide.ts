/**
 * Chooses the keeper's next step, if any, from the state of the site, using ordered lists of rules. The first rule that
 * applies decides, so each rule may assume that none above it applies. Rules that matter more for data safety come
 * first. Rules read only the `Survey`, so boxes that have the same reports choose the same step.
 */

import { assert } from "../base/assert.ts";
import { isAdmitted } from "./admission.ts";
import { release } from "./arrange.ts";
import { coverSlots } from "./cover.ts";
import { hasMode, hasStalledData, isLastMember, isNeeded, stalledOwner } from "./durable.ts";
import { ailingBoxes, isDoubted } from "./fitness.ts";
import { staying } from "./membership.ts";
import { nextMove } from "./moves.ts";
import { shardOf } from "./placement.ts";
import { isEmptyBox, type Plan, planOf } from "./plan.ts";
import { beginCompaction, finishCompaction } from "./reshape/compaction.ts";
import { nextPartialMove } from "./reshape/moves.ts";
import { isReshaping } from "./reshape/record.ts";
import { sizeOf } from "./shape.ts";
import { presentShape, succeeds } from "./site.ts";
import type { Box, Survey } from "./survey.ts";
import {
  type Action,
  type Decision,
  firstOf,
  idle,
  type Rule,
  type Task,
  task,
  type Verdict,
  type Wait,
  wait,
} from "./verdict.ts";

/** These rules are checked first, whatever state the site is in. */
const siteRules: readonly Rule<Survey>[] = [
  // Do nothing while two boxes have the same ID. Both would perform that member's steps, and both would cast its vote
  // for the site-wide lock.
  {
    name: "stop for twins",
    apply: ({ twins }) =>
      twins === undefined
        ? undefined
        : wait(
            `${twins} run copies of the same folder; stop one, and start it with an empty folder`,
          ),
  },
  // Act only with a majority of the boxes. At most one side of a network partition has it, so the sides never undo each
  // other's work.
  {
    name: "need the majority",
    apply: (survey) =>
      survey.isMajority()
        ? undefined
        : wait("the keeper cannot act without the majority of the boxes"),
  },
  // A recovery removes the lost boxes a moment before the new ones join. The site must not shrink to fit the survivors.
  {
    name: "await the new boxes",
    apply: ({ lacksBoxes }) =>
      lacksBoxes ? wait("the keeper waits for the new boxes") : undefined,
  },
  // Wait for any running slot migration. One can be running although no box holds the site-wide lock: the box that
  // started it may have crashed, or an operator may have started it.
  { name: "await a move", apply: awaitMove },
  // Remove a member that has been replaced by a box with an empty disk. The old member will never answer again, and
  // most steps require all members to answer.
  { name: "replace a box", apply: replaceBox },
  // The operator may put the old card back after its replacement has joined. That replacement is then the one to go.
  { name: "take a replacement back", apply: takeBackReplacement },
  // No replica takes over in a small site, so a restart has nothing to wait for.
  { name: "restart a box of a small site", apply: restartInSmallSite },
];

/** Frees memory before anything else is done, because primaries may be holding their writes back for it. */
const giveWayRules: readonly Rule<Plan>[] = [
  { name: "let a replica give way", apply: giveWay },
  // The emptied node still has its runtime, which takes about as much memory as a whole shard on a small box.
  {
    name: "stop a node that has given way",
    apply: ({ survey, arrangement, size }) =>
      isReshaping(survey.site) ? undefined : arrangement.relieve(size.nodesPerHost),
  },
];

/**
 * The rules for when all slots are served, but a box or node is missing or unhealthy. That may be temporary, so these
 * rules move no data, and drop a copy only for lack of memory.
 */
const repairRules: readonly Rule<Plan>[] = [
  ...giveWayRules,
  // Every slot has a reachable primary, so files that a node cannot load are not the last copy of any shard, and can be
  // moved away.
  { name: "set damaged files aside", apply: setAside },
  // Wait for a node that is starting, because the previous step may have added it for the next step to use.
  { name: "await a starting node", apply: (plan) => idleWhile(plan, "starting") },
  // Fail over primaries from a box that is unhealthy, or that has more than its share, so that its failure would
  // interrupt too many shards. This is safe during a repair, because a failover drops no copy.
  {
    name: "spread the primaries",
    apply: ({ survey, arrangement }) => (disagreement(survey) ? undefined : arrangement.spread()),
  },
  // Wait for a node that is loading its data, because it probably holds the copy that seems to be missing.
  { name: "await a loading node", apply: (plan) => idleWhile(plan, "loading") },
  // A synchronization costs memory and bandwidth, so only one runs at a time.
  { name: "await a synchronization", apply: runningSynchronization },
  // Adding a replica is always safe. But it is wasted work if the missing box is only restarting, or its memory card is
  // only busy, so `isForAbsence` makes the keeper wait longer in those cases. A broken link gets no such delay, because
  // the replica behind it falls further behind with each write.
  {
    name: "replace a missing replica",
    apply: (plan) => {
      const verdict = addReplica(plan);
      const { isComplete, cuts, nodes } = plan.survey;
      const isStuck = nodes.some(({ box, port }) => plan.survey.isOverdue(box, port));
      const isForAbsence = !isComplete || (cuts.length === 0 && !isStuck);
      return verdict?.kind === "task" ? { ...verdict, isForAbsence } : verdict;
    },
  },
  // Allow a requested restart of the unhealthy box, because that may fix it. Other boxes must wait, because the site
  // cannot spare a second box.
  { name: "restart the ailing box", apply: restartAiling },
];

/**
 * The rules that come first when all nodes answer. If none of them applies, the nodes agree about the slots, and every
 * planned replica that exists is in sync.
 */
const safetyRules: readonly Rule<Plan>[] = [
  ...giveWayRules,
  // Missing replicas come next, because their shard may not survive the next failure. Only one replica synchronizes at
  // a time.
  {
    name: "add a missing replica",
    apply: (plan) => (runningSynchronization(plan) ? undefined : addReplica(plan)),
  },
  // Wait while a durable primary cannot confirm writes, because any copy may then be the only one that has the latest
  // writes.
  { name: "await the majority of the copies", apply: awaitMajority },
  // While the nodes disagree, some reports are out of date, and so is a plan that is made from them.
  { name: "await agreement", apply: ({ survey }) => disagreement(survey) },
  // A requested restart comes before mere optimizations, because an operator is waiting for it. It does wait for a
  // running synchronization, which it would interrupt.
  {
    name: "restart a box",
    apply: ({ survey, arrangement }) =>
      arrangement.synchronization() ? undefined : restart(survey),
  },
  // A failover promotes only a replica that is in sync, so it need not wait for other replicas to finish synchronizing.
  { name: "spread the primaries", apply: ({ arrangement }) => arrangement.spread() },
  // Later rules drop replicas, which is safe only once all planned replicas are in sync.
  { name: "await a synchronization", apply: ({ arrangement }) => arrangement.synchronization() },
  // Wait while a primary and its replicas hold different data, because any of them may have the only correct version.
  // Moving data would preserve only the primary's version.
  { name: "await equal copies", apply: awaitEqualCopies },
  // The shape in the record may be about to be replaced, so do not work towards it.
  {
    name: "await the new shape",
    apply: ({ survey }) =>
      survey.site.reshaping?.stage === "proposed"
        ? wait("the boxes prepare the change of shape")
        : undefined,
  },
];

/**
 * Detaches a replica whose primary has no slots. Such a replica protects no data, and its node may be needed for
 * another shard.
 */
const strayRule: Rule<Plan> = { name: "release a stray replica", apply: releaseStray };

/** Slots must not move into a shard that lacks a replica: their data would have fewer copies than before. */
const shortageRule: Rule<Plan> = {
  name: "need room for each replica",
  apply: ({ arrangement }) => arrangement.shortage(),
};

/**
 * The rules for a site that has more shards than it should. Replicas are not relocated until it is known which shards
 * remain.
 */
const dissolveRules: readonly Rule<Plan>[] = [
  ...safetyRules,
  strayRule,
  shortageRule,
  // Migrate the slots out of a surplus shard. This is safe because the source keeps each slot until the target has all
  // its keys.
  {
    name: "empty a surplus shard",
    apply: ({ survey, shards, memory, size }) =>
      moverOf(survey)(shards, memory, shards.length - size.shards),
  },
];

/** The rules for the usual case, in which the site is growing, is shrinking, or needs no change. */
const arrangeRules: readonly Rule<Plan>[] = [
  ...safetyRules,
  strayRule,
  // A second copy on one box would be released by the next rule before it could replace the first.
  { name: "finish moving a copy to a lower port", apply: finishCompaction },
  // Move copies to their planned boxes, always creating the new copy before dropping the old one. A new shard also gets
  // its nodes here, before it gets any slots.
  { name: "relocate a copy", apply: ({ arrangement }) => arrangement.relocate() },
  shortageRule,
  // Slots are rebalanced only after all copies are on their final boxes, so that a migration checks the free memory of
  // the boxes that will really hold the data.
  {
    name: "even out the slots",
    apply: ({ survey, arrangement, memory }) => moverOf(survey)(arrangement.shards, memory),
  },
  // Stop an unused node only when no earlier rule needs it, so that it will not have to be started again.
  {
    name: "stop a spare node",
    apply: ({ arrangement, size }) => arrangement.shrink(size.nodesPerHost),
  },
  // This comes after stopping the spare nodes, because it may need their memory.
  { name: "move a copy to a lower port", apply: beginCompaction },
];

/** These rules follow `arrangeRules`, when all data is where it should be. */
const closingRules: readonly Rule<Plan>[] = [
  // Leaving the site cannot be undone, so a box leaves only after the earlier rules have moved all data off it.
  { name: "let a box leave", apply: depart },
  // This rule blocks no step. It only tells the operator that a new box has too little memory to get a shard.
  { name: "name a box that is too small", apply: ({ refusal }) => refusal },
  // This rule blocks no step. It only tells the operator why a box that has failed repeatedly has not got its primary
  // back yet.
  { name: "name a box that keeps failing", apply: doubt },
];

const rulesByAim: Readonly<Record<Plan["aim"], readonly Rule<Plan>[]>> = {
  repair: repairRules,
  dissolve: dissolveRules,
  arrange: [...arrangeRules, ...closingRules],
};

export function decide(survey: Survey): Decision {
  const decision =
    firstOf(siteRules, survey) ?? (survey.isServed ? keepShards(survey) : coverSlots(survey));
  if (decision?.kind !== "task") return decision ?? idle;
  checkStep(survey, decision.action);
  const late = survey.nodes.find((node) => !hasMode(node, survey.site));
  if (late !== undefined && decision.action.kind === "move")
    return wait(`${late.shown} is changing the way in which it confirms writes`);
  const reader = survey.boxes.find(({ report }) => report.backup?.isReading);
  const mustWait = reader !== undefined && decision.action.kind === "move";
  return mustWait ? wait(`${reader.shown} is reading the data for a backup`) : decision;
}

/** Returns true if the site has the shape that its record names, and no data is left to move. */
export function isArranged(survey: Survey): boolean {
  if (firstOf(siteRules, survey) !== undefined || !survey.isServed) return false;
  const plan = planOf(survey);
  return plan.aim === "arrange" && firstOf(arrangeRules, plan) === undefined;
}

function moverOf({ site }: Survey): typeof nextMove {
  return isReshaping(site) ? nextPartialMove : nextMove;
}

function keepShards(survey: Survey): Decision | undefined {
  const plan = planOf(survey);
  return firstOf(rulesByAim[plan.aim], plan);
}

/**
 * Asserts the safety conditions that the order of the rules must guarantee for any input. A rule in the wrong position
 * makes an assertion fail.
 */
function checkStep(survey: Survey, action: Action): void {
  const { kind } = action;
  assert(survey.isMajority(), "a step needs the majority");
  if (kind === "replicate" || kind === "addNode" || kind === "dismiss") return;
  // The box stops a node only if it holds no copy.
  if (kind === "removeNode") return;
  if (kind === "restart" && survey.isSmall) return;
  if (kind === "setAside") {
    assert(survey.isServed, "damaged files may be the last copy");
    return;
  }
  // A replica is never the last copy while its primary serves.
  if (kind === "release" && survey.owners.some(({ id, isOk }) => id === action.primaryId && isOk))
    return;
  assert(survey.isComplete || kind === "failover", "a missing node may have the last copy");
  if (kind === "release" || kind === "claim") return;
  assert(survey.isServed && survey.isAgreed, "only a settled cluster is rearranged");
}

/** Returns true if all nodes answer, and every slot has a primary with the full number of synchronized replicas. */
export function isWhole(survey: Survey): boolean {
  if (!survey.isComplete || !survey.isServed) return false;
  const { replicas } = sizeOf(presentShape(survey.site), staying(survey));
  return survey.owners.every((owner) => {
    const copies = [...shardOf(survey, owner).copies.values()];
    return copies.filter((node) => node === owner || node.isSynchronized).length > replicas;
  });
}

/**
 * Handles a box's request to restart. A restart takes the whole box offline for a while, so it waits until every shard
 * has all its replicas.
 */
export function restart(survey: Survey): Task | Wait | undefined {
  if (survey.isSmall) return restartInSmallSite(survey);
  const box = survey.boxes.find(({ report }) => report.wantsRestart);
  if (box === undefined) return undefined;
  const isReady = isWhole(survey) && survey.nodes.every(({ isOk, isMoving }) => isOk && !isMoving);
  if (!isReady || isNeeded(survey, box))
    return wait(`${box.shown} will restart once every shard has its replicas`);
  return task(box, { kind: "restart" }, `restart ${box.shown}`);
}

/**
 * Allows the only unhealthy box to restart on request. Full redundancy is not required, because there may be nowhere to
 * put another replica. It is enough that each shard has an up-to-date copy on another box.
 */
function restartAiling({ survey }: Plan): Task | undefined {
  const [box, ...others] = ailingBoxes(survey);
  if (!box?.report.wantsRestart || others.length > 0 || isNeeded(survey, box)) return undefined;
  const isSettled = survey.isComplete && disagreement(survey) === undefined;
  const isSpare = survey.owners.every((owner) =>
    [...shardOf(survey, owner).copies.values()].some(
      (node) => node.box !== box && (node === owner || node.isSynchronized),
    ),
  );
  return isSettled && isSpare ? task(box, { kind: "restart" }, `restart ${box.shown}`) : undefined;
}

/**
 * Returns a reason to wait while a replica synchronizes. There is no wait if a durable primary cannot confirm writes,
 * because it may need two replicas before it sends its data to either.
 */
function runningSynchronization({ survey, arrangement }: Plan): Wait | undefined {
  return stalledOwner(survey) ? undefined : arrangement.synchronization();
}

function restartInSmallSite({ isSmall, boxes }: Survey): Task | undefined {
  const box = isSmall ? boxes.find(({ report }) => report.wantsRestart) : undefined;
  return box && task(box, { kind: "restart" }, `restart ${box.shown}`);
}

function awaitMajority({ survey }: Plan): Wait | undefined {
  const owner = stalledOwner(survey);
  return owner && wait(`${owner.shown} confirms no writes yet`);
}

function awaitEqualCopies({ survey }: Plan): Wait | undefined {
  const owner = survey.owners.find(({ comparison }) => comparison?.differs);
  return (
    owner &&
    wait(
      `no data is moved while the copies of ${owner.shown} differ; run atoll recover, ` +
        "or set cluster-compare-data no if they differ on purpose",
    )
  );
}

function awaitMove({ nodes }: Survey): Wait | undefined {
  const moving = nodes.find(({ isMoving }) => isMoving);
  return moving && wait(`${moving.shown} is migrating slots`);
}

/**
 * Returns a step that removes an unreachable member whose place a new box has taken. The cluster keeps knowing the old
 * member's nodes while they own slots, because their replicas need them for the election.
 */
function replaceBox(survey: Survey): Task | undefined {
  const old = survey.silent.find(({ successor }) => successor !== undefined);
  if (old?.successor === undefined || !isDispensable(survey, old.successor)) return undefined;
  const text = `let ${old.shown} replace the lost box of the same name`;
  return task(old.successor, { kind: "dismiss", memberId: old.member.id }, text);
}

function takeBackReplacement(survey: Survey): Task | undefined {
  if (!survey.owners.every(({ isOk }) => isOk)) return undefined;
  for (const { member } of survey.silent) {
    const box = survey.boxes.find((each) => succeeds(member, each.member));
    if (box === undefined || !isDispensable(survey, box)) continue;
    const text = `forget the box that had replaced ${box.shown}`;
    return task(box, { kind: "dismiss", memberId: member.id }, text);
  }
  return undefined;
}

/**
 * Returns true if the box that `successor` replaces cannot have the only copy of a write, unless an operator has given
 * that up. Owning all slots does not prove that: a primary that lacks the majority of the votes may be outdated.
 */
function isDispensable(survey: Survey, successor: Box): boolean {
  const { site, owners } = survey;
  if (survey.isUnused) return true;
  if (!survey.isServed || hasStalledData(survey)) return false;
  return (
    owners.every(({ isOk }) => isOk) || isAdmitted(site, successor.member.id) || !site.wasWhole
  );
}

function idleWhile({ survey, hosts }: Plan, reason: "starting" | "loading"): Verdict | undefined {
  const isAwaited = hosts.some((box) =>
    box.report.absent.some((node) => node.reason === reason && !survey.isOverdue(box, node.port)),
  );
  return isAwaited ? idle : undefined;
}

/**
 * Returns a step that moves away the files that a node cannot load, because they are damaged or too large for its box.
 * It does not require `cluster_state` to be ok, because the
 * cluster may be missing this very node's vote. But no node may know of a newer primary than those that answer.
 */
function setAside({ survey }: Plan): Task | undefined {
  const node = survey.absentNodes.find(
    ({ box, damage, isStarved }) => (damage || isStarved) && box.report.diskTrouble === undefined,
  );
  if (node === undefined || !survey.isAgreed || survey.lostOwnerIds.length > 0) return undefined;
  // While a durable primary cannot confirm writes, the damaged files may hold the only copy of confirmed writes, so
  // keep them. CLUSTER FAILOVER LOSE-DATA lifts this, because the primary then lists no members.
  if (hasStalledData(survey)) return undefined;
  // The same holds while a primary refuses its own files, because the damaged ones may be the better copy.
  if (survey.fileRefusals.length > 0) return undefined;
  const text = node.damage
    ? `set the damaged files of ${node.shown} aside`
    : `set the files of ${node.shown} aside, because its box has no memory for them`;
  // Without room for two copies, the files must be deleted. Only a primary that serves proves that this is safe.
  const hasGoodCopy = survey.owners.every(({ isOk }) => isOk);
  return task(node.box, { kind: "setAside", port: node.port, hasGoodCopy }, text);
}

/**
 * Returns a step that empties a replica for lack of memory. That is an extra replica on a box that is almost full, or
 * one that keeps asking for a shard which its box cannot load.
 */
function giveWay({ survey, memory }: Plan): Task | undefined {
  if (!survey.isAgreed || stalledOwner(survey)) return undefined;
  const copies = memory.boxes.flatMap((box) => [
    ...(box.yielding ? [box.yielding] : []),
    ...box.copies.filter(({ node, bytes }) => !node.isSynchronized && !box.couldLoad(bytes)),
  ]);
  const replica = survey.replicas.find(
    (node) =>
      copies.some((copy) => copy.node === node) &&
      !isLastMember(survey, node) &&
      survey.owners.some(({ id, isOk }) => id === node.primaryId && isOk),
  );
  if (replica === undefined) return undefined;
  const text = `empty the replica ${replica.shown}, because its box is short of memory`;
  return { ...release(replica), text, isUrgent: true };
}

function doubt({ survey, arrangement }: Plan): Wait | undefined {
  const boxes = arrangement.shards.flatMap(({ passedOver }) => passedOver ?? []);
  const box = boxes.find((each) => isDoubted(survey, each));
  return (
    box &&
    wait(
      `${box.shown} has failed repeatedly, and gets its primary back once it has stayed up for a while`,
    )
  );
}

/**
 * Adds a missing replica, but only while all nodes agree about the slots. A replica that has not yet heard of a
 * failover would wrongly seem to be missing.
 */
function addReplica({ survey, arrangement }: Plan): Task | Wait | undefined {
  return survey.isAgreed ? arrangement.protect() : undefined;
}

export function disagreement({ nodes, isAgreed }: Survey): Wait | undefined {
  const open = nodes.find(({ hasOpenSlots }) => hasOpenSlots);
  if (open !== undefined) {
    return wait(`${open.shown} has an unfinished slot migration; run atoll cluster fix`);
  }
  const odd = nodes.find(({ isOk }) => !isOk);
  if (odd !== undefined) return wait(`the cluster is not ok for ${odd.shown} yet`);
  return isAgreed ? undefined : wait("the nodes do not agree about the slots yet");
}

/** Returns a step that detaches a replica whose primary has no slots and is not planned to get any. */
function releaseStray({ survey, shards }: Plan): Task | undefined {
  const primaryIds = shards.map(({ primary }) => primary?.id);
  const stray = survey.replicas.find(({ primaryId }) => !primaryIds.includes(primaryId));
  return stray && release(stray);
}

function depart({ survey, leaving: [box] }: Plan): Task | Wait | undefined {
  if (box === undefined) {
    const held = survey.boxes.find(({ member }) => member.state === "leaving");
    return held && wait(`${held.shown} cannot leave before another box has joined`);
  }
  return isEmptyBox(survey, box)
    ? task(box, { kind: "depart" }, `let ${box.shown} leave`)
    : wait(`no other box has enough memory for the data of ${box.shown}`);
}
