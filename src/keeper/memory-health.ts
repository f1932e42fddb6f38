/** Describes the risks in a site's memory plan, and what the operator can do about them. Used by `health.ts`. */

import { listed, roundedBytesText } from "../base/text/format.ts";
import { inWholeMegabytes, maxmemoryText } from "../base/text/megabytes.ts";
import { type Cause, cause, usualCause } from "../health/cause.ts";
import { type Remedy, remedy } from "../health/remedy.ts";
import type { BoxMemory } from "./box-memory.ts";
import { mayHoldCopy } from "./fitness.ts";
import { staying } from "./membership.ts";
import { heldBytes, type MemoryPlan, memoryOf, planMemory } from "./memory-plan.ts";
import { shardOf } from "./placement.ts";
import { isReshaping } from "./reshape/record.ts";
import { sizeOf } from "./shape.ts";
import { presentShape } from "./site.ts";
import type { BoxNode, Survey } from "./survey.ts";

export function memoryRisks(survey: Survey): Cause[] {
  const plan = planMemory(survey);
  return [
    ...killRisk(survey),
    ...maxmemoryRisk(plan),
    ...sizeRisks(survey, plan),
    ...extraReplicaRisk(survey, plan),
  ];
}

type RoomRemedy = Remedy<
  "delete-keys" | "add-box" | "give-memory" | "raise-site-limit" | "raise-box-limit"
>;

/** Returns the ways to make room in the shard of this primary. It names `maxmemory` only if a higher one would fit. */
export function roomRemedies(survey: Survey, owner: BoxNode): RoomRemedy[] {
  const { configuredBytes = 0, limitingBoxes = [] } = owner.site ?? {};
  const fittingBytes = smallestBox(planMemory(survey))?.shareBytes ?? 0;
  // A box's own value overrides the shared one.
  const isSetByBox = owner.box.report.ownSettings?.some(({ name }) => name === "maxmemory");
  const ways: RoomRemedy[] = [remedy("delete-keys")];
  if (presentShape(survey.site).shards === undefined) ways.push(remedy("add-box"));
  if (limitingBoxes.length > 0) ways.push(remedy("give-memory", { boxes: listed(limitingBoxes) }));
  else if (configuredBytes === owner.limitBytes && configuredBytes + 2 ** 20 <= fittingBytes)
    ways.push(
      remedy(isSetByBox ? "raise-box-limit" : "raise-site-limit", {
        size: maxmemoryText(fittingBytes),
      }),
    );
  return ways;
}

/** Returns the box that allows the lowest `maxmemory`, among those whose size is known. */
function smallestBox({ boxes }: MemoryPlan): BoxMemory | undefined {
  return boxes
    .filter(({ totalBytes }) => totalBytes !== Infinity)
    .sort((left, right) => left.shareBytes - right.shareBytes)[0];
}

function killRisk({ boxes }: Survey): Cause[] {
  const struck = boxes.flatMap(({ shown, report: { memory } }) =>
    memory?.kill ? { ...memory.kill, shown } : [],
  );
  const [first] = struck;
  if (first === undefined) return [];
  const names = listed(struck.map(({ shown }) => shown).sort());
  const once = struck.length > 1 ? "a node on each" : `node ${first.port}`;
  const victim = struck.some(({ isRepeated }) => isRepeated) ? "nodes repeatedly" : once;
  return [usualCause("memory-kill", { subject: names, victim, boxes: names })];
}

function maxmemoryRisk({ boxes }: MemoryPlan): Cause[] {
  const stretched = boxes.filter(({ isStretched, copies }) => isStretched && copies.length > 0);
  if (stretched.length === 0) return [];
  const names = listed(stretched.map(({ shown }) => shown).sort());
  const fittingBytes = inWholeMegabytes(Math.min(...stretched.map(({ shareBytes }) => shareBytes)));
  // A lower value would evict the data above it. Without any value, the site keeps that data.
  const isLossless = boxes.every(({ copies }) => copies.every(({ bytes }) => bytes < fittingBytes));
  const lower = isLossless
    ? [remedy("lower-site-limit", { size: maxmemoryText(fittingBytes) })]
    : [];
  return [cause("limit-too-high", { subject: names }, remedy("remove-site-limit"), ...lower)];
}

/** Names the boxes that cannot hold a copy which they have, or which the site needs them to take. */
function sizeRisks(survey: Survey, plan: MemoryPlan): Cause[] {
  const members = staying(survey);
  const { shards, replicas } = sizeOf(presentShape(survey.site), members);
  // An extra replica is no substitute, because it gives way as the data grows.
  const regular = plan.boxes.flatMap(({ copies }) => copies).filter(({ isExtra }) => !isExtra);
  const lacking = survey.owners.filter(
    ({ id }) => regular.filter(({ shardId }) => shardId === id).length <= replicas,
  );
  const totalBytes = survey.owners.reduce((sum, owner) => sum + heldBytes(owner), 0);
  const isGrowing = survey.isServed && survey.owners.length < shards && !isReshaping(survey.site);
  const hosts = survey.boxes.filter(({ member }) => !member.isWitness && members.includes(member));
  return hosts.flatMap((host) => {
    const box = memoryOf(plan, host);
    const missing = lacking.filter(({ id }) => box.hasVacancy && !box.holds(id)).map(heldBytes);
    const isNew = isGrowing && box.copies.length === 0;
    if (isNew) missing.push(totalBytes / shards);
    const shardBytes = Math.max(0, ...missing, ...box.copies.map(({ bytes }) => bytes));
    const size = roundedBytesText(shardBytes, "up");
    if (isNew ? !box.hasRoomForNewShard(shardBytes) : !box.isLargeEnough(shardBytes)) {
      const most = roundedBytesText(box.copyBytesMax, "down");
      return cause(
        "box-too-small",
        { subject: box.shown, size },
        remedy("give-memory", { boxes: "it" }),
        remedy("shrink-shards", { size: most }),
      );
    }
    const isBusy = host.report.absent.length > 0 || host.report.memory?.kill !== undefined;
    if (isBusy || missing.every((bytes) => box.hasFreeMemoryFor(bytes))) return [];
    return usualCause("box-crowded", { subject: box.shown, size });
  });
}

/** Explains why the boxes that work do not stand in for one that is missing. */
function extraReplicaRisk(survey: Survey, plan: MemoryPlan): Cause[] {
  const hosts = survey.boxes.filter(({ member }) => !member.isWitness);
  const owners = unprotectedOwners(survey).filter((owner) => {
    const candidates = hosts
      .filter((host) => mayHoldCopy(survey, host, owner))
      .map((host) => memoryOf(plan, host))
      .filter((box) => !box.holds(owner.id));
    const isFull = (box: BoxMemory): boolean =>
      !box.hasVacancy && !box.hasRoomFor(heldBytes(owner));
    return candidates.length > 0 && candidates.every(isFull);
  });
  if (owners.length === 0) return [];
  const names = listed(owners.map(({ shown }) => shown).sort());
  return [usualCause("no-extra-replica", { subject: names })];
}

function unprotectedOwners(survey: Survey): BoxNode[] {
  const { replicas } = sizeOf(presentShape(survey.site), staying(survey));
  return survey.owners.filter((owner) => shardOf(survey, owner).copies.size <= replicas);
}
