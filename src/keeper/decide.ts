/**
 * From the state of the site to at most one step, by lists of rules. In each list the first rule that applies decides,
 * so a rule may rely on the fact that none above it applies. The more a rule does for the safety of the data, the
 * earlier it is. Rules read only the survey, so boxes that have the same reports find the same step.
 */

import { assert } from "../base/assert.ts";
import { release } from "./arrange.ts";
import { coverSlots } from "./cover.ts";
import { isNeeded, stalledOwner } from "./durable.ts";
import { ailingBoxes, isDoubted } from "./fitness.ts";
import { staying } from "./membership.ts";
import { nextMove } from "./moves.ts";
import { shardOf } from "./placement.ts";
import { isEmptyBox, type Plan, planOf } from "./plan.ts";
import { sizeOf } from "./shape.ts";
import type { Survey } from "./survey.ts";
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

/** These rules hold in every state of the site. */
const siteRules: readonly Rule<Survey>[] = [
  // Two boxes with one ID would both take that member's steps, and both give its backing.
  {
    name: "stop for twins",
    apply: ({ twins }) =>
      twins === undefined
        ? undefined
        : wait(
            `${twins} run copies of the same folder; stop one, and start it with an empty folder`,
          ),
  },
  // Only one side of a split network has the majority, so the sides never undo each other's work.
  {
    name: "need the majority",
    apply: (survey) =>
      survey.isMajority() ? undefined : wait("no step without the majority of the boxes"),
  },
  // A move outlives the turn of a box that has crashed, and an operator may have begun one.
  { name: "await a move", apply: awaitMove },
  // A member whose disk is lost never answers again, and most steps need all members.
  { name: "replace a box", apply: replaceBox },
];

/** All slots are served, but a box or a node is missing or ails. That may pass, so no data is moved or given up. */
const repairRules: readonly Rule<Plan>[] = [
  // Each slot has a primary that answers, so the damaged files are no shard's last copy.
  { name: "set damaged files aside", apply: setAside },
  // The last step may have added this node for the next one.
  { name: "await a starting node", apply: (plan) => idleWhile(plan, "starting") },
  // An unfit box must give its primaries up, and one with too many takes too much with it. A failover gives up no copy.
  {
    name: "spread the primaries",
    apply: ({ survey, arrangement }) => (disagreement(survey) ? undefined : arrangement.spread()),
  },
  // A node that loads its data is probably the copy that seems to be missing.
  { name: "await a loading node", apply: (plan) => idleWhile(plan, "loading") },
  // A synchronization costs memory and bandwidth, so only one runs at a time.
  { name: "await a synchronization", apply: runningSynchronization },
  // One more copy is always safe. It is wasted if the box only restarts, or its card is only busy, so the judge waits
  // longer then. Beyond a broken link, a copy falls behind with each write.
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
  // A restart may be the cure. But while one box ails, the site cannot do without another one.
  { name: "restart the ailing box", apply: restartAiling },
];

/** All nodes answer. When none of these rules applies, they agree, and each wanted replica that exists has the data. */
const safetyRules: readonly Rule<Plan>[] = [
  // A shard that lacks a replica may not survive the next failure. Only one synchronizes at a time.
  {
    name: "add a missing replica",
    apply: (plan) => (runningSynchronization(plan) ? undefined : addReplica(plan)),
  },
  // Until a durable primary confirms writes, any copy may be the only one with the last of them.
  { name: "await the majority of the copies", apply: awaitMajority },
  // While the nodes disagree, some reports are out of date, and so is a plan that is made from them.
  { name: "await agreement", apply: ({ survey }) => disagreement(survey) },
  // An operator waits for it, so it comes before mere improvements. It would break off a synchronization.
  {
    name: "restart a box",
    apply: ({ survey, arrangement }) =>
      arrangement.synchronization() ? undefined : restart(survey),
  },
  // Only a synchronized replica takes over, so this need not wait for other replicas.
  { name: "spread the primaries", apply: ({ arrangement }) => arrangement.spread() },
  // The rules that follow give up copies, which is safe only when the wanted ones have the data.
  { name: "await a synchronization", apply: ({ arrangement }) => arrangement.synchronization() },
  // While copies differ, each of them may have the only right version. A move would take only the primary's along.
  { name: "await equal copies", apply: awaitEqualCopies },
];

/** A primary without slots has no data, so its replica is a copy of nothing. Its node may be needed elsewhere. */
const strayRule: Rule<Plan> = { name: "release a stray replica", apply: releaseStray };

/** Slots must not move into a shard that lacks a replica: their data would have fewer copies than before. */
const shortageRule: Rule<Plan> = {
  name: "need room for each replica",
  apply: ({ arrangement }) => arrangement.shortage(),
};

/** The site has more shards than it should. Copies stay where they are until it is known which shards remain. */
const dissolveRules: readonly Rule<Plan>[] = [
  ...safetyRules,
  strayRule,
  shortageRule,
  // The source keeps each slot until the target has all its keys.
  {
    name: "empty a surplus shard",
    apply: ({ shards, size }) => nextMove(shards, shards.length - size.shards),
  },
];

/** The usual case: the site grows, shrinks, or has nothing to do. */
const arrangeRules: readonly Rule<Plan>[] = [
  ...safetyRules,
  strayRule,
  // The new copy is made before the old one is given up. A new shard gets its nodes here, before it gets slots.
  { name: "relocate a copy", apply: ({ arrangement }) => arrangement.relocate() },
  shortageRule,
  // All copies are in their places now, so the memory that a move checks is the memory that it will use.
  { name: "even out the slots", apply: ({ arrangement }) => nextMove(arrangement.shards) },
  // No rule above needs the free node, so it will not have to be started again.
  {
    name: "stop a spare node",
    apply: ({ arrangement, size }) => arrangement.shrink(size.nodesPerHost),
  },
  // "Gone" is final, so a box goes only when the rules above have taken all data from it.
  { name: "let a box leave", apply: depart },
  // This holds up nothing. It only tells the operator why the site does not grow.
  { name: "name a box that is too small", apply: ({ refusal }) => refusal },
  // Nor does this.
  { name: "name a box that keeps failing", apply: doubt },
];

const rulesByAim: Readonly<Record<Plan["aim"], readonly Rule<Plan>[]>> = {
  repair: repairRules,
  dissolve: dissolveRules,
  arrange: arrangeRules,
};

export function decide(survey: Survey): Decision {
  const decision =
    firstOf(siteRules, survey) ?? (survey.isServed ? keepShards(survey) : coverSlots(survey));
  if (decision?.kind !== "task") return decision ?? idle;
  checkStep(survey, decision.action);
  const reader = survey.boxes.find(({ report }) => report.backup?.isReading);
  const mustWait = reader !== undefined && decision.action.kind === "move";
  return mustWait ? wait(`${reader.shown} reads the data for a backup`) : decision;
}

function keepShards(survey: Survey): Decision | undefined {
  const plan = planOf(survey);
  return firstOf(rulesByAim[plan.aim], plan);
}

/** What the order of the rules guarantees, whatever the reports say. A rule in the wrong place fails here. */
function checkStep(survey: Survey, { kind }: Action): void {
  assert(survey.isMajority(), "a step needs the majority");
  if (kind === "replicate" || kind === "addNode" || kind === "dismiss") return;
  if (kind === "setAside") {
    assert(survey.isServed, "damaged files may be the last copy");
    return;
  }
  assert(survey.isComplete || kind === "failover", "a missing node may have the last copy");
  if (kind === "release" || kind === "claim") return;
  assert(survey.isServed && survey.isAgreed, "only a settled cluster is rearranged");
}

/** Returns true if each slot has its primary and its replicas. */
export function isWhole(survey: Survey): boolean {
  if (!survey.isComplete || !survey.isServed) return false;
  const { replicas } = sizeOf(survey.site.shape, staying(survey));
  return survey.owners.every((owner) => {
    const copies = [...shardOf(survey, owner).copies.values()];
    return copies.filter((node) => node === owner || node.isSynchronized).length > replicas;
  });
}

/** A restart takes a whole box away for a while, so the others must have all copies. */
export function restart(survey: Survey): Task | Wait | undefined {
  const box = survey.boxes.find(({ report }) => report.wantsRestart);
  if (box === undefined) return undefined;
  const isReady = isWhole(survey) && survey.nodes.every(({ isOk, isMoving }) => isOk && !isMoving);
  if (!isReady || isNeeded(survey, box))
    return wait(`${box.shown} restarts when each shard has its replicas`);
  return task(box, { kind: "restart" }, `restart ${box.shown}`);
}

/** There may be no place for another copy, so it is enough that each shard has a current one without this box. */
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

/** A durable primary may need two replicas before it gives its data to either. */
function runningSynchronization({ survey, arrangement }: Plan): Wait | undefined {
  return stalledOwner(survey) ? undefined : arrangement.synchronization();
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
      `no data is moved while the copies of ${owner.shown} differ; run atoll recover, or set cluster-compare-data no if they differ on purpose`,
    )
  );
}

function awaitMove({ nodes }: Survey): Wait | undefined {
  const moving = nodes.find(({ isMoving }) => isMoving);
  return moving && wait(`${moving.shown} moves slots`);
}

/** The old nodes stay known while they have slots: their replicas need them for the election. */
function replaceBox(survey: Survey): Task | undefined {
  const old = survey.silent.find(({ successor }) => successor !== undefined);
  if (old?.successor === undefined || !(survey.isServed || survey.isUnused)) return undefined;
  const text = `let ${old.shown} take the place of its lost nodes`;
  return task(old.successor, { kind: "dismiss", memberId: old.member.id }, text);
}

function idleWhile({ survey, hosts }: Plan, reason: "starting" | "loading"): Verdict | undefined {
  const isAwaited = hosts.some((box) =>
    box.report.absent.some((node) => node.reason === reason && !survey.isOverdue(box, node.port)),
  );
  return isAwaited ? idle : undefined;
}

/** The cluster need not be ok, because it may lack this node's vote. But no node may know of a later primary. */
function setAside({ survey }: Plan): Task | undefined {
  const node = survey.damaged.find(({ box }) => box.report.diskTrouble === undefined);
  if (node === undefined || !survey.isAgreed || survey.lostOwnerIds.length > 0) return undefined;
  // They may have the only copy of confirmed writes. After CLUSTER FAILOVER LOSE-DATA the primary names no members.
  if (stalledOwner(survey)?.durable?.memberIds.length) return undefined;
  const text = `set the damaged files of ${node.shown} aside`;
  return task(node.box, { kind: "setAside", port: node.port }, text);
}

function doubt({ survey, arrangement }: Plan): Wait | undefined {
  const boxes = arrangement.shards.flatMap(({ passedOver }) => passedOver ?? []);
  const box = boxes.find((each) => isDoubted(survey, each));
  return box && wait(`${box.shown} has failed again and again, and gets its primary back later`);
}

/** A replica that has not heard of a failover yet only seems to be missing. */
function addReplica({ survey, arrangement }: Plan): Task | Wait | undefined {
  return survey.isAgreed ? arrangement.protect() : undefined;
}

function disagreement({ nodes, isAgreed }: Survey): Wait | undefined {
  const open = nodes.find(({ hasOpenSlots }) => hasOpenSlots);
  if (open !== undefined) {
    return wait(`${open.shown} has an open slot; atoll cluster fix closes it`);
  }
  const odd = nodes.find(({ isOk }) => !isOk);
  if (odd !== undefined) return wait(`the cluster is not ok for ${odd.shown} yet`);
  return isAgreed ? undefined : wait("the nodes do not agree about the slots yet");
}

/** Frees a replica whose primary has no slots, and is to get none. */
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
    : wait(`no other box has the memory for the data of ${box.shown}`);
}
