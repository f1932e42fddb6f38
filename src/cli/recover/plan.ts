/**
 * The planner of `atoll recover`: a pure function that decides the next action from the observed state. It proposes
 * giving up data only if that data is out of reach and the nodes will not recover by themselves.
 */

import { VOTERS_MIN } from "../../base/redis/votes.ts";
import { isGivenUp } from "../../deployment/findings/finding.ts";
import { nodesReaching } from "../../deployment/findings/views.ts";
import { canReplace } from "../../deployment/findings/votes.ts";
import {
  doOverlap,
  type Fleet,
  type FleetNode,
  nodeAt,
  replicasOf,
  slotCountOf,
  viewOf,
} from "../../deployment/fleet.ts";
import { adviceText } from "../../health/cause.ts";
import { boxesMin, steadyTimeouts, takeoverTimeouts } from "../../keeper/limits.ts";
import { countOf } from "../../keeper/ranges.ts";
import * as advice from "./advice.ts";
import {
  answersInMajority,
  boxesToRemove,
  canDoWithoutSilent,
  goesAlone,
  hasMemberMajority,
  isSmall,
  refusedBox,
} from "./boxes.ts";
import { memberIdsOf } from "./durable-shards.ts";
import { expulsionAfter, withOutranking } from "./outrank.ts";
import {
  absentNodes,
  announcedAddress,
  answeringBoxes,
  awaitedBoxes,
  type Difference,
  isPresent,
  lostPrimaries,
  missingNodes,
  nodeName,
  nodeNames,
  type SiteState,
  type Situation,
} from "./situation.ts";
import { leavesNoKeys, rivalsOf, type Step, stakesOf, stepsOf } from "./steps.ts";

export type Plan =
  | { readonly kind: "healthy" }
  /** The instruction applies if the wait does not end. */
  | { readonly kind: "wait"; readonly reason: string; readonly instruction: string }
  /** Only the operator can continue. `later` are the steps that would follow if nothing returns. */
  | { readonly kind: "instruct"; readonly instruction: string; readonly later: readonly Step[] }
  | { readonly kind: "choose"; readonly difference: Difference }
  /** The copies of a lost primary cannot be ranked. `steps` follow once the operator has chosen. */
  | { readonly kind: "chooseCopy"; readonly steps: readonly Step[] }
  | { readonly kind: "act"; readonly steps: readonly Step[] };

/** What the operator has agreed to, and in which situation. */
export interface Consent {
  readonly situation: Situation;
  readonly steps: readonly Step[];
}

export interface Choices {
  /** The name of the node whose version stays if copies differ. */
  readonly keep?: string | undefined;
  /** The names of the copies that the operator has chosen to replace lost primaries. */
  readonly keptNames?: readonly string[];
  /** The steps that this run has completed. */
  readonly performed?: readonly Step[];
  readonly consent?: Consent | undefined;
}

/** A replica repeats a failed election after four node timeouts, and at least four seconds. */
const ELECTION_TIMEOUTS = 5;
const ELECTION_MS_MIN = 5_000;
/** A primary that has started refuses writes for two seconds, whatever its node timeout is. */
const STEADY_MS_MIN = 3_000;
/**
 * Allows for a connection attempt to an old address, a handshake, and a failure flag, which lasts two node timeouts.
 */
const RECONNECT_TIMEOUTS = 5;
/** A restarted primary waits up to 30 seconds for its replicas, after it has loaded its data. */
const REPLICA_WAIT_SECONDS = 40;

export function planOf(situation: Situation, choices: Choices = {}): Plan {
  const { fleet, health, site } = situation;
  const expulsion = expulsionAfter(choices.performed ?? []);
  if (expulsion.length > 0 && stepsOf(situation).length === 0)
    return { kind: "act", steps: expulsion };
  if (health.level === "healthy" && missingNodes(fleet).length === 0) return { kind: "healthy" };
  // A box that carries on alone has recovered as far as it can, so there is nothing to wait for.
  const codes = health.causes.map(({ code }) => code);
  const lacksOnlyBoxes = codes.length === 1 && codes[0] === "box-unreplaced";
  if (lacksOnlyBoxes && missingNodes(fleet).length === 0)
    return instruct(health.causes.map(adviceText).join(" "));
  const refused = refusedBox(site);
  if (refused !== undefined)
    return instruct(`${refused.name} is not lost, but ${refused.silence}; ${advice.UPGRADE}.`);
  if (fleet.kind !== "cluster") return instruct(advice.forServers(situation));
  if (site === undefined && fleet.nodes.some(({ facts }) => facts?.keeper))
    return instruct(advice.USE_A_BOX);
  if (codes.includes("site-unreached")) return instruct(advice.NO_MEMBER);
  if (hasOnlyDamagedNodes(situation)) return instruct(advice.forLastCopy(situation));
  const plan =
    health.level === "down" ? planOutage(situation, choices) : planDifference(situation, choices);
  return plan ?? planRemoval(situation, choices) ?? planRemainder(situation);
}

/** Returns true if all boxes answer, and none of their nodes can load its files. Waiting cannot change that. */
function hasOnlyDamagedNodes({ site }: Situation): boolean {
  const absent = absentNodes(site);
  if (site === undefined || absent.length === 0) return false;
  const isIdle = site.boxes.every(
    ({ silence, nodes }) => silence === undefined && nodes.length === 0,
  );
  return isIdle && absent.every(({ damage }) => damage !== undefined);
}

function instruct(instruction: string, later: readonly Step[] = []): Plan {
  return { kind: "instruct", instruction, later };
}

function wait(reason: string, instruction = advice.TRY_LATER): Plan {
  return { kind: "wait", reason, instruction };
}

function planOutage(
  situation: Situation,
  { consent, keptNames, performed = [] }: Choices,
): Plan | undefined {
  const { site } = situation;
  const repairs = stepsOf(situation, keptNames);
  const steps = withOutranking(situation, repairs, performed);
  const starting = startingNode(situation);
  if (starting !== undefined) return wait(`${starting} is starting or loading its data`);
  if (site !== undefined && needsMoreBoxes(site, steps)) {
    if (!isSteady(situation)) return wait("the silent boxes may only be restarting");
    if (site.hasMoved) return instruct(advice.NEW_ADDRESSES);
    // A loss cannot be computed while a node that its box reports is missing at the address that the cluster knows.
    const reportedIds = site.boxes.flatMap(({ nodes }) => nodes.map(({ id }) => id));
    if (missingNodes(situation.fleet).some(({ id }) => reportedIds.includes(id)))
      return instruct(advice.losslessWays(situation).join(" "));
    return instruct(advice.forLostBoxes(site, situation.health), steps);
  }
  if (repairs.length === 0) return undefined;
  // A restarted primary stops waiting for a missing replica by itself, and that replica may have newer data.
  if (site !== undefined && hasMemberMajority(site) && mayAwaitReplicas(situation.fleet))
    return undefined;
  for (const check of [runningNode, disagreement]) {
    const obstacle = check(situation);
    if (obstacle !== undefined) return obstacle;
  }
  if ((consent === undefined || mayRaceElection(situation, steps[0])) && mayStillElect(situation))
    return wait("the nodes may still recover by themselves");
  const damaged = absentNodes(site).some(({ damage }) => damage !== undefined);
  if (damaged && steps.some(leavesNoKeys)) return instruct(advice.forLastCopy(situation));
  return { kind: steps.flatMap(rivalsOf).length > 0 ? "chooseCopy" : "act", steps };
}

function startingNode(situation: Situation): string | undefined {
  const loading = situation.fleet.nodes.find(({ facts }) => facts?.isLoading);
  if (loading !== undefined) return nodeName(situation, loading);
  return absentNodes(situation.site).find(({ reason, damage }) => reason !== "down" && !damage)
    ?.name;
}

/** Nothing is given up until enough boxes answer for the site to serve afterwards. */
function needsMoreBoxes(site: SiteState, steps: readonly Step[]): boolean {
  const answering = answeringBoxes(site);
  const awaited = awaitedBoxes(site);
  if (awaited.length === 0) return false;
  if (!answersInMajority(site)) return true;
  const isRemoved = (step: Step): boolean =>
    step.kind === "abandon" && awaited.some(({ name }) => step.boxes.includes(name));
  if (steps.some(isRemoved)) return !canDoWithoutSilent(site);
  // A shard with three members needs three boxes to confirm writes again. A smaller one needs only the votes.
  const needsThree = steps.some(
    (step) => step.kind === "loseData" && memberIdsOf(step.heir).length >= VOTERS_MIN,
  );
  return needsThree && !isSmall(site) && answering.length < boxesMin;
}

/** A promotion may end the outage before the lost boxes have been removed, and the new ones admitted. */
function planRemoval(situation: Situation, { consent }: Choices): Plan | undefined {
  const { site, health, fleet } = situation;
  if (site === undefined || health.level === "down" || !answersInMajority(site)) return undefined;
  // The box's verdict may be a round behind its nodes. An outage needs the checks and the epochs of `planOutage`.
  if (fleet.cluster?.isDown) return undefined;
  if (goesAlone(site)) {
    // The other boxes may have fallen silent only a moment ago, or their nodes may still be running.
    const obstacle = runningNode(situation);
    if (obstacle !== undefined || lostPrimaries(fleet).length > 0) return obstacle;
  }
  const confirmed = consent?.steps.flatMap((step) => (step.kind === "abandon" ? step.boxes : []));
  const boxes = boxesToRemove(site, true).filter(
    (name) => confirmed?.includes(name) || !hasMemberMajority(site),
  );
  return boxes.length > 0
    ? { kind: "act", steps: [{ kind: "abandon", lost: [], boxes }] }
    : undefined;
}

/** A node that still runs may be the old primary, or a better copy than those that answer. */
function runningNode(situation: Situation): Plan | undefined {
  const { fleet, site } = situation;
  const stopped = absentNodes(site).find(({ damage }) => damage === undefined);
  if (stopped?.isBusy) return instruct(advice.forScript(stopped.name));
  if (stopped)
    return wait(
      `the box of ${stopped.name} is trying to start that node`,
      advice.forStoppedNode(stopped.name),
    );
  for (const node of missingNodes(fleet)) {
    const name = nodeName(situation, node);
    const problem = node.problem ?? (node.view && "code" in node.view ? node.view : undefined);
    if (problem?.obstacle === "script") return instruct(advice.forScript(name));
    if (
      problem !== undefined &&
      (problem.code !== "silent" || node.facts !== null || problem.obstacle !== undefined)
    )
      return instruct(advice.forUnasked(name, problem.text));
    const reaching = nodesReaching(fleet, node);
    if (reaching.length > 0)
      return wait(
        `${name} does not answer this command, but is still running according to ${nodeNames(situation, reaching)}`,
        advice.forUnreached(name),
      );
    if (!isGivenUp(node) && node.host !== "")
      return wait(
        `${name} does not answer this command, but the cluster has not marked it as failed`,
        advice.forUnreached(name),
      );
  }
  return undefined;
}

/** The steps follow from the view of one node. That view must match what every other node and every box says. */
function disagreement(situation: Situation): Plan | undefined {
  const { fleet, site } = situation;
  const present = fleet.nodes.filter(isPresent);
  // A running primary may not have heard yet that it was replaced, while a replica of its successor has newer data.
  const followsRival = (node: FleetNode): boolean =>
    present.some(
      ({ address, slots }) =>
        address !== node.primary && doOverlap(slots, viewOf(node)?.primarySlots ?? []),
    );
  const isMisjudged = (node: FleetNode): boolean =>
    // A primary that refuses its files reports itself as failed.
    (isGivenUp(node) && !node.facts?.refusesFiles) ||
    followsRival(node) ||
    String(viewOf(node)?.slots) !== String(node.slots) ||
    viewOf(node)?.primaryId !== nodeAt(fleet, node.primary)?.id;
  const odd = present.filter(isMisjudged);
  if (odd.length > 0)
    return wait(`the nodes do not agree about ${nodeNames(situation, odd)}`, advice.CHECK_NETWORK);
  const box = site?.boxes.find(({ nodes }) =>
    nodes.some(
      ({ id, slots }) =>
        !present.some((node) => node.id === id && slotCountOf(node) === countOf(slots)),
    ),
  );
  return (
    box && wait(`the cluster has not heard from all nodes of ${box.name}`, advice.CHECK_NETWORK)
  );
}

/** A primary counts as failed only if a majority agrees, and that majority could also elect a replica. */
function hasMajority(fleet: Fleet): boolean {
  return lostPrimaries(fleet).some((node) => node.standing === "failed" || canReplace(fleet, node));
}

/** An earlier step may have restored the majority, which could now elect another replica than the one of this step. */
function mayRaceElection({ fleet, site }: Situation, step: Step | undefined): boolean {
  if (step?.kind !== "takeOver" || replicasOf(fleet, step.lost).filter(isPresent).length < 2)
    return false;
  return site !== undefined || hasMajority(fleet);
}

function mayStillElect({ fleet, site, steadyMs, nodeTimeoutMs }: Situation): boolean {
  if (site !== undefined) return site.isSettling || steadyMs < takeoverTimeouts * nodeTimeoutMs;
  return (
    steadyMs <
    (hasMajority(fleet)
      ? Math.max(ELECTION_MS_MIN, ELECTION_TIMEOUTS * nodeTimeoutMs)
      : nodeTimeoutMs)
  );
}

function isSteady({ steadyMs, nodeTimeoutMs }: Situation): boolean {
  return steadyMs >= Math.max(STEADY_MS_MIN, steadyTimeouts * nodeTimeoutMs);
}

/**
 * Returns true if all nodes answer, but the verdict has only just changed. After an outage, the nodes reconnect and
 * clear their failure flags one by one, which the view of a single node does not show.
 */
function isReconnecting({ fleet, verdictMs, nodeTimeoutMs }: Situation): boolean {
  return missingNodes(fleet).length === 0 && verdictMs < RECONNECT_TIMEOUTS * nodeTimeoutMs;
}

/** Returns the step that keeps the version of the named node, if that node is one of several that differ. */
export function keepStep(situation: Situation, name: string | undefined): Step | undefined {
  for (const { versions } of situation.differences) {
    const heir = versions
      .flat()
      .find((node) => name === nodeName(situation, node) || name === announcedAddress(node));
    if (heir !== undefined)
      return {
        kind: "keep",
        heir,
        overwritten: versions.filter((nodes) => !nodes.includes(heir)).flat(),
      };
  }
  return undefined;
}

function planDifference(situation: Situation, { keep }: Choices): Plan | undefined {
  const step = keepStep(situation, keep);
  if (step !== undefined) return { kind: "act", steps: [step] };
  const [difference] = situation.differences;
  return difference && { kind: "choose", difference };
}

function mayAwaitReplicas(fleet: Fleet): boolean {
  if (lostPrimaries(fleet).length > 0) return false;
  return fleet.nodes.some(
    (node) =>
      viewOf(node)?.state === "fail" &&
      node.facts?.product === "Atoll" &&
      node.facts.durable === undefined &&
      node.facts.uptimeSeconds <= REPLICA_WAIT_SECONDS &&
      !replicasOf(fleet, node).every(isPresent),
  );
}

/** No loss would help. What remains is the work of the keeper, of the nodes, or of the operator. */
function planRemainder(situation: Situation): Plan {
  const { site, health } = situation;
  const instruction = advice.forRemainder(situation);
  if (site !== undefined) {
    const { state, text } = site.outlook;
    const isWaitingForNodes =
      state === "waiting" &&
      awaitedBoxes(site).length === 0 &&
      !site.boxes.some(({ troubles }) => troubles?.length);
    if (state === "working" || state === "forming" || isWaitingForNodes)
      return wait(`the keeper reports: ${text}`, instruction);
  }
  if (mayAwaitReplicas(situation.fleet))
    return wait("a restarted primary may still be waiting for its replicas", instruction);
  // The cluster may go down when it notices a node that has just died.
  const isUnnoticed = missingNodes(situation.fleet).some((node) => !isGivenUp(node));
  const mayChange = site !== undefined || health.level === "down" || isUnnoticed;
  if (mayChange && (!isSteady(situation) || isReconnecting(situation)))
    return wait("the nodes may still recover by themselves", instruction);
  // A site may be healthy although this command cannot ask one of its nodes.
  const isDone = health.level === "healthy" && site === undefined;
  return isDone ? { kind: "healthy" } : instruct(instruction);
}

/** Returns why these steps are not covered by the operator's consent. Fewer steps than were confirmed are covered. */
export function breachOf(
  consent: Consent,
  now: Situation,
  steps: readonly Step[],
): string | undefined {
  const missingIds = missingNodes(consent.situation.fleet).map(({ id }) => id);
  const returned = now.fleet.nodes.filter(
    (node) => isPresent(node) && missingIds.includes(node.id),
  );
  if (returned.length > 0) return `${nodeNames(now, returned)} came back`;
  const confirmed = consent.steps.flatMap(stakesOf);
  const isCovered = steps.flatMap(stakesOf).every((stake) => confirmed.includes(stake));
  return isCovered ? undefined : "the loss would now differ from the one that was confirmed";
}
