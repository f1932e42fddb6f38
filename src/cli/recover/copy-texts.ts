/**
 * The sentences in which `atoll recover` describes a copy: its size, its age, and how its history relates to others.
 */
import { durationText } from "../../base/text/duration.ts";
import { bytesText, counted } from "../../base/text/format.ts";
import { type FleetNode, keyCountOf } from "../../deployment/fleet.ts";
import { contains, copiesOf, lineageOf, missingDataOf, offsetOf, sharedOffset } from "./copies.ts";
import { nodeName, type Situation } from "./situation.ts";

export function ageText({ facts }: FleetNode): string {
  const seconds = facts?.dataAgeSeconds;
  if (seconds !== undefined)
    return `Its data was last known to be current about ${durationText(seconds)} ago, by its own clock.`;
  const downMs = facts?.replication.linkDownMs ?? 0;
  return downMs > 0
    ? `Its link to the primary has been down for ${counted(downMs / 1000, "second")}.`
    : "The age of its data is unknown.";
}

/** Names the surviving copy, with all that is known about how far it is behind. */
export function heirText(
  situation: Situation,
  heir: FleetNode,
  lost: FleetNode | undefined,
): string {
  const copies = lost ? copiesOf(situation.fleet, lost) : [];
  const hasAll = copies.every((node) => keyCountOf(node) === 0 || contains(heir, node));
  const rank = hasAll || heir.facts?.durable ? "the best reachable copy" : "the chosen copy";
  const sentences = [
    `${nodeName(situation, heir)}.`,
    `That is ${rank}, with ${counted(keyCountOf(heir), "key")}.`,
  ];
  const missingData = missingDataOf(heir);
  const damage = heir.facts?.fileDamage;
  if (damage !== undefined)
    sentences.push(`${damage}, so keys may be missing or have wrong values.`);
  else if (missingData !== undefined)
    sentences.push(`It may also lack older data, because ${missingData}.`);
  // The primary's offset comes without its history. If the heir has left that history unnoticed, it lacks even more.
  const gap = (situation.lastOffsets.get(lost?.id ?? "") ?? 0) - offsetOf(heir);
  sentences.push(
    ageText(heir),
    gap > 0 && hasAll && offsetOf(heir) > 1
      ? `It lacks at least ${bytesText(gap)} of the replication stream.`
      : "The reachable nodes cannot tell how many writes it lacks, if any.",
  );
  return sentences.join(" ");
}

/** Describes a copy in comparison with another one. */
export function comparisonText(situation: Situation, node: FleetNode, other: FleetNode): string {
  const relation = relationText(node, other, nodeName(situation, other));
  const missingData = missingDataOf(node);
  const flaw = missingData === undefined ? "" : ` It is incomplete, because ${missingData}.`;
  return (
    `${nodeName(situation, node)} ${relation}. ` +
    `It has ${counted(keyCountOf(node), "key")}.${flaw} ${ageText(node)}`
  );
}

function relationText(node: FleetNode, other: FleetNode, name: string): string {
  if (lineageOf(node) === undefined) return "does not know the history of its data";
  const shared = sharedOffset(node, other);
  if (shared < 0) return `has no known history in common with ${name}`;
  const lead = bytesText(offsetOf(node) - shared);
  if (contains(node, other))
    return contains(other, node)
      ? `has received the same writes as ${name}`
      : `has newer writes than ${name} (${lead})`;
  if (contains(other, node)) return `is ${bytesText(offsetOf(other) - shared)} behind ${name}`;
  const own = `has ${lead} of the replication stream that ${name} lacks`;
  if (branchesFrom(node, other)) return `${own}, from a later primary`;
  return branchesFrom(other, node) ? `${own}, from a primary that was replaced or restarted` : own;
}

function branchesFrom(node: FleetNode, other: FleetNode): boolean {
  const ancestors = lineageOf(node)?.ancestors ?? [];
  return ancestors.some(({ replid }) => replid === lineageOf(other)?.replid);
}
