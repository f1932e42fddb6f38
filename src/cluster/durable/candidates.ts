/** In the durable mode, positions decide the cluster's elections, in place of offsets and the age of the data. */
import { NodeFlag } from "../bus/message.ts";
import type { ClusterNode, ClusterState } from "../state.ts";
import type { DurableCore } from "./core.ts";
import { rules } from "./rules.ts";
import type { Standing } from "./standing.ts";

/** Returns the core once there are members. Until then the usual rules hold. */
export function electingCore({ durable }: ClusterState): DurableCore | null {
  return durable !== null && durable.core.ids.length > 0 ? durable.core : null;
}

export function canLead(standing: Standing | undefined): standing is Standing {
  return standing?.hasData === true && standing.position !== null;
}

export function isAhead({ position: one }: Standing, { position: other }: Standing): boolean {
  return one !== null && other !== null && !rules.supports(one, other);
}

/** Returns why our promise would not count for this candidate, or null. */
export function refusalByPosition(
  core: DurableCore,
  candidate: ClusterNode,
  isForced: boolean,
): string | null {
  const [own, other] = [core.standing, core.peers.get(candidate.id)];
  if (!canLead(other)) return "it has no durable data";
  if (own.position === null) return "I cannot compare its data with mine";
  if (isAhead(own, other)) return "it lacks data that I have";
  // It would take our vote from that one in each round, and never get that one's.
  const hasBetter = rivalsOf(core, candidate).some(([, rival]) => isAhead(rival, other));
  return hasBetter && !isForced ? "another replica has more data" : null;
}

/** Returns how many replicas should ask for votes before us. */
export function rankByPosition(core: DurableCore, myself: ClusterNode): number {
  const own = core.standing;
  return rivalsOf(core, myself).filter(
    ([id, other]) => isAhead(other, own) || (id < myself.id && !isAhead(own, other)),
  ).length;
}

/** Returns the replicas of the same primary that could be elected, without this node. */
function rivalsOf(
  core: DurableCore,
  { primary }: ClusterNode,
): (readonly [id: string, Standing])[] {
  return (primary?.replicas ?? []).flatMap((node) => {
    const standing = core.peers.get(node.id);
    const isOut = node.is(NodeFlag.noFailover | NodeFlag.fail | NodeFlag.pfail);
    return canLead(standing) && !isOut ? [[node.id, standing] as const] : [];
  });
}
