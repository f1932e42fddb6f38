/**
 * Computes the health of a site, which `atoll status`, the dashboard and the metrics merely display. A site is healthy
 * if every slot accepts writes now, and would accept them again if any one box died now. Missing or stale information
 * counts as a risk.
 */

import { majorityOf, votesByRole } from "../base/redis/votes.ts";
import type { Health } from "../resp/keeper-info.ts";
import type { Refusal } from "../resp/site-orders.ts";
import type { BackupSchedule } from "./backups.ts";
import { lossText } from "./cover.ts";
import { isNeeded, stalledOwner, troubleText } from "./durable.ts";
import { staying } from "./membership.ts";
import { memoryRisks, roomAdvice } from "./memory-health.ts";
import { shardOf } from "./placement.ts";
import { sizeOf } from "./shape.ts";
import { versionName } from "./shared-state.ts";
import { shortName } from "./site.ts";
import type { BoxNode, Survey } from "./survey.ts";

type Backups = Pick<BackupSchedule, "standing" | "risks">;

/** The health message lists at most this many reasons, followed by the number of remaining ones. */
const reasonsShownMax = 4;

export function healthOf(survey: Survey, backups?: Backups): Health {
  const absences = survey.absences(false);
  const troubles = [...absences, ...unfitness(survey), ...memoryRisks(survey)];
  const outage = outageOf(survey);
  if (outage !== undefined) {
    // Put the description of the outage last, because it ends with the command that the operator should run.
    return { level: "down", reason: [summary(troubles), outage].filter(Boolean).join("; ") };
  }
  // While a box or node is missing, leave out the missing replicas and votes (`weaknesses`), which are only its
  // consequences.
  const risks = [
    ...lackOfMode(survey),
    ...troubles,
    ...(absences.length === 0 ? weaknesses(survey) : []),
    ...oddSettings(survey),
    ...lackOfBackup(backups),
  ];
  return { level: risks.length === 0 ? "healthy" : "at-risk", reason: summary(risks) };
}

function summary(reasons: readonly string[]): string {
  const rest = reasons.length - reasonsShownMax;
  return [...reasons.slice(0, reasonsShownMax), ...(rest > 0 ? [`and ${rest} more`] : [])].join(
    "; ",
  );
}

const refusalTexts: Readonly<Record<Refusal, string>> = {
  disk: "cannot write its files, and refuses writes; free some space there, or repair the disk",
  memory: "is full, and refuses writes",
  replicas: "has fewer replicas than min-replicas-to-write, and refuses writes",
  majority: "holds writes back, because it has lost contact with the majority; check its network",
  time: "waits for the boxes to compare their clocks",
  pause: "holds writes back for a CLIENT PAUSE; CLIENT UNPAUSE ends that",
};

/** Returns why some slots do not accept writes, or undefined if all do. */
function outageOf(survey: Survey): string | undefined {
  const { owners, nodes, unserved, lostOwnerIds, unattendedIds } = survey;
  const areAllOk = nodes.length > 0 && nodes.every(({ isOk }) => isOk);
  // Slots that no report claims are not necessarily down. The nodes of a box that does not answer may still be serving
  // them, and during a failover the reports come from different moments.
  const isLost = unserved.length > 0 && !(areAllOk && lostOwnerIds.length === unattendedIds.length);
  if (isLost && !survey.site.wasWhole) return "the site is being created";
  const stopped = owners.find(({ isOk }) => !isOk);
  if (!survey.isMajority() && (isLost || stopped !== undefined)) {
    return "this box takes no writes without the majority; start the other boxes, or repair the network. If that is not possible, run atoll recover";
  }
  if (isLost) return lossText(survey);
  const stalled = stalledOwner(survey);
  if (stalled !== undefined)
    return `${stalled.shown} confirms no writes: ${troubleText(survey, stalled)}`;
  if (stopped !== undefined)
    return `${stopped.shown} takes no writes until its cluster_state is ok; if that lasts, open the bus ports (client port + 10000) between the boxes`;
  const refusing = owners.find(({ site }) => site?.refusal !== undefined);
  if (refusing?.site?.refusal === undefined) return undefined;
  const { refusal } = refusing.site;
  const text = `${refusing.shown} ${refusalTexts[refusal]}`;
  return refusal === "memory" ? `${text}; ${roomAdvice(survey, refusing)}` : text;
}

/** Returns what is wrong with the boxes and nodes that answer, and with the links between them. */
function unfitness(survey: Survey): string[] {
  const { boxes, cuts, twins, own } = survey;
  const ofBoxes = boxes.flatMap(({ shown, report }) =>
    [report.diskTrouble, report.clockTrouble, report.isStale ? "is slow to answer" : undefined]
      .filter((trouble) => trouble !== undefined)
      .map((trouble) => `${shown} ${trouble}`),
  );
  const ofLinks = (survey.isCutCertain ? cuts : []).map((cut) => {
    const [one, other] = cut.map(({ name }) => shortName(name, own.port));
    return `the link between ${one} and ${other} is broken`;
  });
  const ofTwins = twins === undefined ? [] : [`${twins} run copies of the same folder`];
  return [...ofTwins, ...ofBoxes, ...ofLinks, ...survey.nodeWarnings()];
}

/**
 * Returns the reasons why the site might not survive the loss of one box. It assumes that all nodes answer and all
 * slots accept writes.
 */
function weaknesses(survey: Survey): string[] {
  if (!survey.isServed) return ["some slots are moving to another primary"];
  const { replicas } = sizeOf(survey.site.shape, staying(survey));
  if (replicas === 0) return ["the site was created with --replicas 0"];
  const ofShards = survey.owners.flatMap((owner) => shardWeakness(survey, owner, replicas) ?? []);
  const ofCopies = ofShards.length > 0 ? ofShards : memberWeakness(survey);
  return [...ofCopies, ...busWeakness(survey), ...voteWeakness(survey)];
}

function lackOfBackup(backups: Backups | undefined): readonly string[] {
  const { standing, risks = [] } = backups ?? {};
  if (standing?.state !== "overdue") return risks;
  return [standing.ageSeconds === undefined ? "no backup is known yet" : "the backup is overdue"];
}

function lackOfMode({ site, nodes }: Survey): string[] {
  const lacking = site.isDurable ? nodes.filter(({ durable }) => durable === undefined) : [];
  return lacking.map(({ shown }) => `${shown} is not running in durable mode`);
}

function memberWeakness(survey: Survey): string[] {
  const needed = survey.boxes.find((box) => isNeeded(survey, box));
  return needed ? [`without ${needed.shown}, too few copies would be left to confirm writes`] : [];
}

function shardWeakness(survey: Survey, owner: BoxNode, wanted: number): string | undefined {
  const isReady = (node: BoxNode): boolean => node !== owner && node.isSynchronized;
  const ready = [...shardOf(survey, owner).copies.values()].filter(isReady);
  const late = survey.followersOf(owner.id).filter((node) => !node.isSynchronized);
  const stuck = late.find(({ box, port }) => survey.isOverdue(box, port));
  // If the shard already has enough synchronized replicas, an additional one that is still synchronizing is not a risk,
  // unless it is stuck.
  const behind = stuck ?? (ready.length < wanted ? late[0] : undefined);
  if (behind !== undefined) {
    const isShut = stuck !== undefined && !survey.areCut(stuck.box, owner.box);
    const hint = isShut ? ", so check its log, and that no firewall closes that port" : "";
    return `${behind.shown} holds no current copy of ${owner.shown}${hint}`;
  }
  if (ready.length < wanted) return `${owner.shown} lacks a replica`;
  if (ready.every(({ isBarred }) => isBarred)) {
    return `cluster-replica-no-failover forbids the replicas of ${owner.shown} to take over`;
  }
  if ([owner, ...ready].some(({ site }) => (site?.replicasMin ?? 0) >= ready.length)) {
    return `after the loss of a box, min-replicas-to-write would stop the shard of ${owner.shown}`;
  }
  const full = ready.find(({ site }) => site?.refusal === "memory");
  if (full === undefined) return undefined;
  // A replica that follows the memory plan has the limit of its primary.
  const isPlanned = full.site?.configuredBytes !== undefined && full.limitBytes >= owner.limitBytes;
  if (isPlanned) return `${owner.shown} is almost full; ${roomAdvice(survey, owner)}`;
  return `${full.shown} has too little memory to take over from ${owner.shown}`;
}

/** Returns problems on the cluster bus. The box processes may reach each other even though their nodes do not. */
function busWeakness({ boxes, nodes, cuts }: Survey): string[] {
  const odd = nodes.find(({ isOk }) => !isOk);
  if (odd !== undefined) return [`the cluster is not ok for ${odd.shown}`];
  if (cuts.length > 0) return [];
  return boxes.flatMap(({ shown, report }) => {
    const missed = nodes.find(({ id }) => report.suspectedIds?.includes(id));
    return missed === undefined ? [] : `the nodes of ${shown} do not reach ${missed.shown}`;
  });
}

function voteWeakness({ boxes, nodes, owners }: Survey): string[] {
  // A node of release 0.1.0 does not report whether it votes, so infer that from its role.
  const hasVote = ({ site, box, slots, primaryId }: BoxNode): boolean => {
    const role = box.member.isWitness ? "witness" : primaryId ? "replica" : "primary";
    return (
      site?.hasVote ??
      votesByRole(role, role === "replica" || slots.length > 0, owners.length === 1)
    );
  };
  const voters = nodes.filter(hasVote);
  const count = Math.max(voters.length, ...nodes.map(({ site }) => site?.voterCount ?? 0));
  const needed = boxes.find(
    (box) => voters.filter((node) => node.box !== box).length < majorityOf(count),
  );
  return needed === undefined
    ? []
    : [`without ${needed.shown}, too few votes would be left for a failover`];
}

/**
 * Reports nodes whose users or settings differ from the others', because clients would notice that after a failover.
 * The most common value is assumed to be the intended one.
 */
function oddSettings({ nodes, own }: Survey): string[] {
  const version = own.shared && versionName(own.shared.version);
  const behind = nodes.find(({ site }) => (site?.configVersion ?? version) !== version);
  if (behind !== undefined) return [`${behind.shown} lacks the latest configuration`];
  const hosts = nodes.filter(({ box, digests }) => !box.member.isWitness && digests !== undefined);
  const names = new Set(hosts.flatMap(({ digests }) => Object.keys(digests ?? {})));
  return [...names].flatMap((name) => {
    const having = hosts.filter(({ digests }) => digests?.[name] !== undefined);
    const groups = [...Map.groupBy(having, ({ digests }) => digests?.[name]).values()];
    const [usual, odd] = groups
      .sort((left, right) => right.length - left.length)
      .map(([node]) => node);
    return usual && odd ? `${odd.shown} differs from ${usual.shown} in ${name}` : [];
  });
}
