/**
 * Computes the health of a site, which `atoll status`, the dashboard and the metrics merely display. A site is healthy
 * if every slot accepts writes now, and would accept them again if any one box died now. Missing or stale information
 * counts as a risk.
 */

import { nearlyFullShare } from "../base/limits.ts";
import { splitAddress } from "../base/net/address.ts";
import { majorityOf } from "../base/redis/votes.ts";
import { diskCause, hasOtherRelease, silences } from "../health/box-phrases.ts";
import { type Cause, cause, usualCause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import { type Health, healthFrom } from "../health/site.ts";
import type { WriteRefusal } from "../resp/site-instructions.ts";
import { hasEnoughApplicants } from "./admission.ts";
import type { BackupSchedule } from "./backups.ts";
import { isNeeded, isolationCauses, stallCauses, stalledOwner, stallOf } from "./durable.ts";
import { lossCauses, withSafeAdvice } from "./loss.ts";
import { machineNotes } from "./machines.ts";
import { staying } from "./membership.ts";
import { memoryRisks, roomRemedies } from "./memory-health.ts";
import { shardOf } from "./placement.ts";
import { SECRETS_DIGEST, secretNotes, secretRisks } from "./secret-health.ts";
import { sizeOf } from "./shape.ts";
import { versionName } from "./shared-state.ts";
import { presentShape, shortName, soleVoterOf } from "./site.ts";
import { sizeNotes, sizeRisks, smallWeaknesses } from "./small/health.ts";
import type { BoxNode, Survey } from "./survey.ts";

type Backups = Pick<BackupSchedule, "status" | "risks" | "notes">;

export function healthOf(survey: Survey, backups?: Backups): Health {
  const notes = [
    ...sizeNotes(survey),
    ...secretNotes(survey),
    ...machineNotes(survey),
    ...asideNotes(survey),
    ...(backups?.notes ?? []),
  ];
  return { ...verdictOf(survey, backups), notes };
}

function asideNotes({ boxes }: Survey): Cause[] {
  return boxes.flatMap(({ shown: subject, report: { asideFolder: folder } }) =>
    folder === undefined ? [] : usualCause("writes-set-aside", { subject, folder }),
  );
}

function lostWrites({ boxes }: Survey): Cause[] {
  return boxes.flatMap(({ shown: subject, report: { confirmedAside: folder } }) =>
    folder === undefined ? [] : usualCause("confirmed-set-aside", { subject, folder }),
  );
}

function verdictOf(survey: Survey, backups: Backups | undefined): Health {
  const absences = survey.absenceCauses();
  const troubles = [
    ...absences,
    ...admissionCauses(survey),
    ...unfitness(survey),
    ...memoryRisks(survey),
  ];
  const outage = withSafeAdvice(survey, outageOf(survey));
  if (outage.length > 0) return healthFrom("down", [...outage, ...troubles]);
  // While a box or node is missing, leave out the missing replicas and votes (`weaknesses`), which are only its
  // consequences.
  const risks = [
    ...lackOfMode(survey),
    ...lostWrites(survey),
    ...troubles,
    ...(absences.length === 0 ? weaknesses(survey) : []),
    ...sizeRisks(survey),
    ...secretRisks(survey),
    ...oddSettings(survey),
    ...lackOfBackup(backups),
  ];
  return healthFrom(risks.length === 0 ? "healthy" : "at-risk", risks);
}

/** Once enough empty boxes wait, a durable shard also names the command that recovers it by hand. */
function admissionCauses(survey: Survey): Cause[] {
  const { applicants, boxes, nodes, own } = survey;
  if (applicants.length === 0 || boxes.length === 0) return [];
  const subject = applicants
    .map(({ name }) => shortName(name, own.port))
    .sort()
    .join(", ");
  const copy = hasEnoughApplicants(survey) && nodes.find(({ durable }) => durable?.trouble);
  return [usualCause("box-unadmitted", { subject }), ...(copy ? stallCauses(survey, copy) : [])];
}

/** Returns why some slots do not accept writes. The list is empty if all do. */
function outageOf(survey: Survey): Cause[] {
  const { owners, nodes, unserved, lostOwnerIds, unattendedIds } = survey;
  const areAllOk = nodes.length > 0 && nodes.every(({ isOk }) => isOk);
  // Slots that no report claims are not necessarily down. The nodes of a box that does not answer may still be serving
  // them, and during a failover the reports come from different moments.
  const isLost = unserved.length > 0 && !(areAllOk && lostOwnerIds.length === unattendedIds.length);
  if (isLost && !survey.site.wasWhole) return [usualCause("founding", {})];
  if (survey.boxes.length === 0) return [usualCause("site-unreached", {})];
  const stopped = owners.find(({ isOk }) => !isOk);
  if (!survey.isMajority() && (isLost || stopped !== undefined)) {
    // Boxes with another secret or release are running. If they would restore the majority, no recovery is needed.
    const running = survey.awaited.filter(
      ({ silence }) => silence === silences.otherSecret || hasOtherRelease(silence),
    );
    const isShutOut = survey.isMajority([...survey.boxes, ...running]);
    const voter = soleVoterOf(survey.site);
    if (voter !== undefined && !isShutOut)
      return [usualCause("voter-missing", { subject: shortName(voter.name, survey.own.port) })];
    return [isShutOut ? cause("box-minority", {}) : usualCause("box-minority", {})];
  }
  if (isLost) return lossCauses(survey);
  const stalled = stalledOwner(survey);
  if (stalled !== undefined) return stallOf(survey, stalled);
  const { fileRefusals } = survey;
  if (fileRefusals.length > 0) return fileRefusals;
  if (stopped !== undefined) return [usualCause("primary-not-ok", { subject: stopped.shown })];
  const refusing = owners.find(({ site }) => site.refusal !== undefined);
  return refusing?.site.refusal
    ? [refusalCause(survey, refusing, refusing.site.refusal)]
    : isolationCauses(survey);
}

function refusalCause(survey: Survey, owner: BoxNode, refusal: WriteRefusal): Cause {
  const subject = owner.shown;
  if (refusal === "memory")
    return cause("refuses-memory", { subject }, ...roomRemedies(survey, owner));
  if (refusal === "pause")
    return usualCause("refuses-pause", { subject, ...splitAddress(subject) });
  if (refusal === "replicas")
    return usualCause("refuses-replicas", { subject, name: "min-replicas-to-write" });
  return usualCause(`refuses-${refusal}`, { subject });
}

/** Returns what is wrong with the boxes and nodes that answer, and with the links between them. */
function unfitness(survey: Survey): Cause[] {
  const { boxes, cuts, twins, own } = survey;
  const ofBoxes = boxes.flatMap(
    ({ shown: subject, report: { diskTrouble, clockTrouble, isStale } }) =>
      [
        diskTrouble === undefined ? [] : diskCause(subject, diskTrouble),
        clockTrouble === undefined
          ? []
          : usualCause("clock-wrong", { subject, trouble: clockTrouble }),
        isStale ? usualCause("box-slow", { subject }) : [],
      ].flat(),
  );
  const ofLinks = (survey.isCutCertain ? cuts : []).map((cut) => {
    const [subject = "", other = ""] = cut.map(({ name }) => shortName(name, own.port));
    return usualCause("link-broken", { subject, other });
  });
  const ofTwins = twins === undefined ? [] : [usualCause("box-twins", { subject: twins })];
  return [...ofTwins, ...ofBoxes, ...ofLinks, ...survey.nodeCauses()];
}

/**
 * Returns the reasons why the site might not survive the loss of one box. It assumes that all nodes answer and all
 * slots accept writes.
 */
function weaknesses(survey: Survey): Cause[] {
  if (!survey.isServed) return [usualCause("slots-moving", { slots: "some slots" })];
  const { replicas } = sizeOf(presentShape(survey.site), staying(survey));
  if (replicas === 0) {
    if (survey.isSmall) return [...almostFull(survey), ...smallWeaknesses(survey)];
    const usual = sizeOf({ shards: survey.site.shape.shards }, staying(survey));
    return [usualCause("no-replicas-wanted", { count: usual.replicas })];
  }
  const ofShards = survey.owners.flatMap((owner) => shardWeakness(survey, owner, replicas) ?? []);
  const ofCopies = ofShards.length > 0 ? ofShards : memberWeakness(survey);
  const ofVotes = survey.isSmall ? smallWeaknesses(survey) : voteWeakness(survey);
  return [...ofCopies, ...busWeakness(survey), ...ofVotes];
}

/** For shards without replicas. Where there is a replica, it reports this by itself (`shardWeakness`). */
function almostFull(survey: Survey): Cause[] {
  return survey.owners
    .filter(({ evicts, limitBytes }) => !evicts && limitBytes > 0)
    .filter(({ usedBytes, limitBytes }) => usedBytes > limitBytes * nearlyFullShare)
    .map((owner) => cause("almost-full", { subject: owner.shown }, ...roomRemedies(survey, owner)));
}

function lackOfBackup(backups: Backups | undefined): readonly Cause[] {
  const { status, risks = [] } = backups ?? {};
  if (status?.state !== "overdue") return risks;
  return [usualCause(status.ageSeconds === undefined ? "backup-unknown" : "backup-overdue", {})];
}

function lackOfMode({ site, nodes }: Survey): Cause[] {
  const lacking = site.isDurable ? nodes.filter(({ durable }) => durable === undefined) : [];
  return lacking.map(({ shown }) => usualCause("node-not-durable", { subject: shown }));
}

function memberWeakness(survey: Survey): Cause[] {
  const needed = survey.boxes.find((box) => isNeeded(survey, box));
  return needed ? [usualCause("copies-needed", { subject: needed.shown })] : [];
}

function shardWeakness(survey: Survey, owner: BoxNode, wanted: number): Cause | undefined {
  const subject = owner.shown;
  const isReady = (node: BoxNode): boolean => node !== owner && node.isSynchronized;
  const ready = [...shardOf(survey, owner).copies.values()].filter(isReady);
  const late = survey.followersOf(owner.id).filter((node) => !node.isSynchronized);
  const stuck = late.find(({ box, port }) => survey.isOverdue(box, port));
  // If the shard already has enough synchronized replicas, an additional one that is still synchronizing is not a risk,
  // unless it is stuck.
  const behind = stuck ?? (ready.length < wanted ? late[0] : undefined);
  if (behind !== undefined) {
    const isShut = stuck !== undefined && !survey.areCut(stuck.box, owner.box);
    const remedies = isShut ? [remedy("check-replica")] : [];
    return cause("replica-behind", { subject: behind.shown, primary: subject }, ...remedies);
  }
  if (ready.length < wanted) return usualCause("replica-missing", { subject });
  if (ready.every(({ isBarred }) => isBarred)) {
    return usualCause("failover-barred", { subject, name: "cluster-replica-no-failover" });
  }
  if ([owner, ...ready].some(({ site }) => (site.replicasMin ?? 0) >= ready.length)) {
    return usualCause("replicas-tight", { subject, name: "min-replicas-to-write" });
  }
  const full = ready.find(({ site }) => site.refusal === "memory");
  if (full === undefined) return undefined;
  // A replica that follows the memory plan has the limit of its primary.
  const isPlanned = full.site.configuredBytes !== undefined && full.limitBytes >= owner.limitBytes;
  if (isPlanned) return cause("almost-full", { subject }, ...roomRemedies(survey, owner));
  return usualCause("replica-too-small", {
    subject: full.shown,
    primary: subject,
    name: "maxmemory",
  });
}

/** Returns problems on the cluster bus. The box processes may reach each other even though their nodes do not. */
function busWeakness({ boxes, nodes, cuts }: Survey): Cause[] {
  const odd = nodes.find(({ isOk }) => !isOk);
  if (odd !== undefined) return [usualCause("node-not-ok", { subject: odd.shown })];
  if (cuts.length > 0) return [];
  return boxes.flatMap(({ shown, report }) => {
    const missed = nodes.find(({ id }) => report.suspectedIds?.includes(id));
    return missed === undefined
      ? []
      : usualCause("bus-broken", { subject: shown, node: missed.shown });
  });
}

function voteWeakness({ boxes, nodes }: Survey): Cause[] {
  const voters = nodes.filter(({ site }) => site.hasVote);
  const count = Math.max(voters.length, ...nodes.map(({ site }) => site.voterCount));
  const needed = boxes.find(
    (box) => voters.filter((node) => node.box !== box).length < majorityOf(count),
  );
  return needed === undefined ? [] : [usualCause("votes-needed", { subject: needed.shown })];
}

/**
 * Reports nodes whose users or settings differ from the others', because clients would notice that after a failover.
 * The most common value is assumed to be the intended one.
 */
function oddSettings({ nodes, own }: Survey): Cause[] {
  const version = own.shared && versionName(own.shared.version);
  const behind = nodes.find(({ site }) => (site.configVersion ?? version) !== version);
  if (behind !== undefined) return [usualCause("config-behind", { subject: behind.shown })];
  const hosts = nodes.filter(({ box, digests }) => !box.member.isWitness && digests !== undefined);
  const names = new Set(hosts.flatMap(({ digests }) => Object.keys(digests ?? {})));
  names.delete(SECRETS_DIGEST);
  return [...names].flatMap((name) => {
    const having = hosts.filter(({ digests }) => digests?.[name] !== undefined);
    const groups = [...Map.groupBy(having, ({ digests }) => digests?.[name]).values()];
    const [usual, odd] = groups
      .sort((left, right) => right.length - left.length)
      .map(([node]) => node);
    if (usual === undefined || odd === undefined) return [];
    // The digests of the users and of the plain port are named by phrases, and the others by their directives.
    const way = name.includes(" ") ? remedy("align-settings") : remedy("change-setting", { name });
    return cause("settings-differ", { subject: odd.shown, other: usual.shown, name }, way);
  });
}
