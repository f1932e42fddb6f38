/**
 * Adds the steps that make a recovery without a majority final. The lost nodes may have continued without the
 * survivors, so they may have newer data and higher epochs, even for the survivors' own slots.
 */
import { majorityOf } from "../../base/redis/votes.ts";
import { votersOf } from "../../deployment/findings/votes.ts";
import { hasMemberMajority, isSmall } from "./boxes.ts";
import { isPresent, missingNodes, type Situation, silentBoxes } from "./situation.ts";
import type { Step } from "./steps.ts";

function lacksMajority({ fleet, site }: Situation): boolean {
  if (site !== undefined) {
    if (isSmall(site)) return !hasMemberMajority(site);
    // A box that has taken a lost box's name is a member, but may know nothing of the past.
    const names = new Set(site.boxes.map(({ name }) => name));
    return !hasMemberMajority(site) || 2 * silentBoxes(site).length >= names.size;
  }
  const voters = votersOf(fleet);
  return voters.filter(isPresent).length < majorityOf(voters.length);
}

/**
 * The epochs are raised before any step restores the majority. So an interrupted run leaves either all of them raised,
 * or a cluster that accepts no writes, for which the next run raises them again.
 */
export function withOutranking(
  situation: Situation,
  steps: readonly Step[],
  performed: readonly Step[],
): Step[] {
  const { fleet, site, cannotOutrank } = situation;
  if (performed.some(({ kind }) => kind === "outrank"))
    return [...steps, ...expulsionAfter(performed)];
  const present = fleet.nodes.filter(isPresent);
  // LOSE-DATA outranks the lost copies by itself, and its announcement covers all keys of its shard.
  const announced = steps.flatMap((step) => (step.kind === "loseData" ? [step.owner] : []));
  const isDurable = announced.length > 0;
  if (present.length === 0 || !lacksMajority(situation) || (isDurable && !site)) return [...steps];
  const owners = present.filter(({ slots }) => slots.length > 0);
  const heirs = steps.flatMap((step) => ("heir" in step && step.heir ? [step.heir] : []));
  const nodes = [...new Set([...owners, ...heirs])];
  const missing = missingNodes(fleet);
  const outrank: Step = {
    kind: "outrank",
    nodes: nodes.length > 0 ? nodes : present,
    owners: owners.filter((node) => !announced.includes(node)),
    // A single lost node cannot have held an election.
    expelled: cannotOutrank && missing.length > 1 ? missing : [],
  };
  return [outrank, ...steps, ...expulsionAfter([outrank])];
}

/**
 * Nodes that cannot leap forget the lost nodes instead. That comes last, because a replica cannot forget its primary. A
 * forgotten node of Valkey rejoins by itself, so the operator is also told to bring lost nodes back only empty.
 */
export function expulsionAfter(performed: readonly Step[]): Step[] {
  if (performed.some(({ kind }) => kind === "expel")) return [];
  const lost = performed.flatMap((step) => (step.kind === "outrank" ? step.expelled : []));
  return lost.length > 0 ? [{ kind: "expel", lost }] : [];
}
