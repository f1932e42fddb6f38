/** Decides whether `atoll recover` is the right tool for an outage. The flag in JSON and the advice both follow from it. */
import { advisesRecovery, type Health } from "../health/site.ts";
import { confirmingOf, isDurable, isolatedPrimary } from "./findings/durable.ts";
import { type Finding, isDown, ownersOf } from "./findings/finding.ts";
import { nodesReaching, servingNodes } from "./findings/views.ts";
import type { Fleet } from "./fleet.ts";

/** Returns true if a primary that seems lost may be running, or the other side of a partition serves. Nothing may be given up then. */
export function mayServeElsewhere(fleet: Fleet): boolean {
  const lost = ownersOf(fleet).filter(isDown);
  if (lost.some((node) => nodesReaching(fleet, node).length > 0)) return true;
  if (isolatedPrimary(fleet) !== undefined) return false;
  return fleet.cluster?.isDown === true && servingNodes(fleet).length > 0;
}

/** `atoll recover` replaces lost nodes of a cluster or a site. It cannot help a full node. */
export function isRecoverable(
  fleet: Fleet | undefined,
  verdict: Health["level"],
  findings: readonly Finding[] = [],
): boolean {
  if (verdict !== "down") return false;
  if (findings.some(({ causes = [] }) => advisesRecovery(causes))) return true;
  if (fleet?.kind !== "cluster" || ownersOf(fleet).length === 0 || mayServeElsewhere(fleet))
    return false;
  if (isolatedPrimary(fleet) !== undefined || fleet.cluster?.isDown) return true;
  return ownersOf(fleet).some(isDown) || (isDurable(fleet) && confirmingOf(fleet) === undefined);
}
