/** What the keeper must know of the durable mode. The nodes keep its promise; the keeper must leave them the copies for it. */
import { majorityOf } from "../base/redis/votes.ts";
import { durableReplicasMax, durableReplicasMin } from "./limits.ts";
import type { BoxReport } from "./report.ts";
import type { Shape, Site } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";

export const NEEDS_LOG = "durable writes need appendonly yes";
export const NOT_DURABLE =
  "the site is not durable; start this box without --durable, and switch the site with atoll durable";

/** Returns why a cluster of this shape cannot have the mode. */
export function durableShapeProblem(
  { shards, replicas = durableReplicasMin }: Shape,
  hasWitness: boolean,
): string | undefined {
  if (hasWitness) return "durable writes need three copies, and a witness holds none";
  if (shards !== 1) return "durable writes need --shards 1";
  if (replicas >= durableReplicasMin && replicas <= durableReplicasMax) return undefined;
  return `durable writes need --replicas from ${durableReplicasMin} to ${durableReplicasMax}, not ${replicas}`;
}

export function durableJoinProblem(own: BoxReport, site: Site): string | undefined {
  if (!site.isDurable) return own.wantsDurable ? NOT_DURABLE : undefined;
  if (own.isWitness) return "the site is durable, and takes no witness";
  return own.lacksLog ? `this box has appendonly no, but the site's ${NEEDS_LOG}` : undefined;
}

/** Returns why `atoll durable` is refused. The switch cannot be undone, so nothing may be in doubt. */
export function switchProblem(survey: Survey): string | undefined {
  const { site, boxes, silent, nodes, owners } = survey;
  const hasWitness = [...boxes, ...silent].some(({ member }) => member.isWitness);
  const misfit = durableShapeProblem(site.shape, hasWitness);
  if (misfit !== undefined) return `the shape of this site does not fit: ${misfit}`;
  if (!survey.isComplete)
    return ["all boxes and nodes must answer", ...survey.absences()].join("; ");
  const old =
    boxes.find(({ report }) => report.wantsDurable === undefined) ??
    nodes.find(({ mayBeDurable }) => !mayBeDurable);
  if (old !== undefined) return `${old.shown} runs a release without the mode; upgrade it first`;
  const bare = boxes.find(({ report }) => [report, ...report.nodes].some((it) => it.lacksLog));
  if (bare !== undefined) return `${bare.shown} has appendonly no, but ${NEEDS_LOG}`;
  const ailing = boxes.find(({ report }) => report.diskTrouble !== undefined);
  if (ailing !== undefined) return `${ailing.shown} ${ailing.report.diskTrouble}`;
  const isReady =
    owners.length === 1 && owners.every((it) => hasTwo(survey, it, (node) => node.isSynchronized));
  return isReady ? undefined : "the site needs one primary with two current replicas first";
}

function hasTwo(survey: Survey, { id }: BoxNode, fits: (replica: BoxNode) => boolean): boolean {
  return survey.followersOf(id).filter(fits).length >= durableReplicasMin;
}

/** A primary with the mode holds writes back until two replicas have it, so its box goes last. */
export function mayTellMode(survey: Survey): boolean {
  return survey.owners
    .filter(({ box }) => box.report === survey.own)
    .every((owner) => hasTwo(survey, owner, ({ durable }) => durable !== undefined));
}

/** Returns a primary that confirms no writes. It may lack some, and its replicas may get no data until it has a majority. */
export function stalledOwner({ owners }: Survey): BoxNode | undefined {
  return owners.find(({ durable }) => durable !== undefined && durable.state !== "confirming");
}

/** Returns true if the current members would be no majority without this box. */
export function isNeeded({ owners, nodes }: Survey, box: Box): boolean {
  return owners.some(({ durable }) => {
    if (durable === undefined) return false;
    const rest = nodes.filter((node) => node.box !== box && durable.currentIds.includes(node.id));
    return rest.length < majorityOf(durable.memberIds.length);
  });
}

/** Returns why this node does not serve, and what helps. Only the nodes know which copy is the best. */
export function troubleText(survey: Survey, node: BoxNode): string {
  const [broken] = survey.damaged;
  const cause = node.durable?.trouble || "it waits for the majority of the copies";
  const trouble = [cause, ...survey.nodeWarnings().slice(0, 1)].join("; ");
  if (broken === undefined) return trouble;
  return `${trouble}; first look at the damaged files on ${broken.box.shown} with ${broken.damage?.command}`;
}
