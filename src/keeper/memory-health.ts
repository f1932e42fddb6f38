/** Describes the risks in a site's memory plan, and what the operator can do about them. Used by `health.ts`. */
import { listed } from "../base/text/format.ts";
import { maxmemoryText, megabytes } from "../base/text/megabytes.ts";
import type { BoxMemory } from "./box-memory.ts";
import { mayHoldCopy } from "./fitness.ts";
import { staying } from "./membership.ts";
import { heldBytes, type MemoryPlan, memoryOf, planMemory } from "./memory-plan.ts";
import { shardOf } from "./placement.ts";
import { sizeOf } from "./shape.ts";
import type { BoxNode, Survey } from "./survey.ts";

export function memoryRisks(survey: Survey): string[] {
  const plan = planMemory(survey);
  return [
    ...killRisk(survey),
    ...maxmemoryRisk(plan),
    ...sizeRisks(survey, plan),
    ...extraReplicaRisk(survey, plan),
  ];
}

/** Returns the ways to make room in the shard of this primary. It names `maxmemory` only if a higher one would fit. */
export function roomAdvice(survey: Survey, owner: BoxNode): string {
  const { configuredBytes = 0, limitingBoxes = [] } = owner.site ?? {};
  const fittingBytes = smallestBox(planMemory(survey))?.shareBytes ?? 0;
  const ways = ["delete keys"];
  if (survey.site.shape.shards === undefined) ways.push("add a box");
  if (limitingBoxes.length > 0) ways.push(`give ${listed(limitingBoxes)} more memory`);
  else if (configuredBytes === owner.limitBytes && configuredBytes + 2 ** 20 <= fittingBytes)
    ways.push(`raise maxmemory to at most ${maxmemoryText(fittingBytes)}`);
  return ways.join(", or ");
}

/** Returns the box that allows the lowest `maxmemory`, among those whose size is known. */
export function smallestBox({ boxes }: MemoryPlan): BoxMemory | undefined {
  return boxes
    .filter(({ totalBytes }) => totalBytes !== Infinity)
    .sort((left, right) => left.shareBytes - right.shareBytes)[0];
}

function killRisk({ boxes }: Survey): string[] {
  const struck = boxes.flatMap(({ shown, report: { memory } }) =>
    memory?.kill ? { ...memory.kill, shown } : [],
  );
  const [first] = struck;
  if (first === undefined) return [];
  const names = listed(struck.map(({ shown }) => shown).sort());
  const once = struck.length > 1 ? "a node on each" : `node ${first.port}`;
  const victim = struck.some(({ isRepeated }) => isRepeated) ? "nodes repeatedly" : once;
  return [
    `${names} had too little memory, so the kernel has killed ${victim}; stop other programs there, add memory, or delete keys`,
  ];
}

function maxmemoryRisk({ boxes }: MemoryPlan): string[] {
  const stretched = boxes.filter(({ isStretched, copies }) => isStretched && copies.length > 0);
  if (stretched.length === 0) return [];
  const names = listed(stretched.map(({ shown }) => shown).sort());
  const fittingBytes = Math.min(...stretched.map(({ shareBytes }) => shareBytes));
  // A lower value would evict the data above it. Without any value, the site keeps that data.
  const isLossless = boxes.every(({ copies }) => copies.every(({ bytes }) => bytes < fittingBytes));
  const orLower = isLossless ? `, or lower it to ${maxmemoryText(fittingBytes)}` : "";
  return [`maxmemory does not fit the memory of ${names}; remove that setting${orLower}`];
}

/** Names the boxes that cannot hold a copy which they have, or which the site needs them to take. */
function sizeRisks(survey: Survey, plan: MemoryPlan): string[] {
  const members = staying(survey);
  const { shards, replicas } = sizeOf(survey.site.shape, members);
  // An extra replica is no substitute, because it gives way as the data grows.
  const regular = plan.boxes.flatMap(({ copies }) => copies).filter(({ isExtra }) => !isExtra);
  const lacking = survey.owners.filter(
    ({ id }) => regular.filter(({ shardId }) => shardId === id).length <= replicas,
  );
  const totalBytes = survey.owners.reduce((sum, owner) => sum + heldBytes(owner), 0);
  const isGrowing = survey.isServed && survey.owners.length < shards;
  const hosts = survey.boxes.filter(({ member }) => !member.isWitness && members.includes(member));
  return hosts.flatMap((host) => {
    const box = memoryOf(plan, host);
    const missing = lacking.filter(({ id }) => box.hasVacancy && !box.holds(id)).map(heldBytes);
    const isNew = isGrowing && box.copies.length === 0;
    if (isNew) missing.push(totalBytes / shards);
    const shardBytes = Math.max(0, ...missing, ...box.copies.map(({ bytes }) => bytes));
    const size = megabytes(shardBytes, "rounded up");
    if (isNew ? !box.hasRoomForNewShard(shardBytes) : !box.isLargeEnough(shardBytes)) {
      const most = megabytes(box.copyBytesMax, "rounded down");
      return `${box.shown} has too little memory for a shard of ${size}; give it more memory, or delete keys until each shard is below ${most}`;
    }
    const isBusy = host.report.absent.length > 0 || host.report.memory?.kill !== undefined;
    if (isBusy || missing.every((bytes) => box.hasFreeMemoryFor(bytes))) return [];
    return `${box.shown} has too little memory free for a shard of ${size}; stop other programs there, or delete keys`;
  });
}

/** Explains why the boxes that work do not stand in for one that is missing. */
function extraReplicaRisk(survey: Survey, plan: MemoryPlan): string[] {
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
  return [
    `no extra replica of ${names} is kept, because that would leave too little memory for writes`,
  ];
}

function unprotectedOwners(survey: Survey): BoxNode[] {
  const { replicas } = sizeOf(survey.site.shape, staying(survey));
  return survey.owners.filter((owner) => shardOf(survey, owner).copies.size <= replicas);
}
