/**
 * Decides whether `atoll recover` is the right tool for an outage. The flag in JSON and the advice both follow from it.
 */
import { advisesRecovery, type Health, isShutOut } from "../health/site.ts";
import { confirmingOf, isDurable, isolatedPrimary, mayServeElsewhere } from "./findings/durable.ts";
import { type Finding, isDown, ownersOf } from "./findings/finding.ts";
import { brokenMoves, strandedReplicas } from "./findings/stranded.ts";
import type { Fleet } from "./fleet.ts";

/** `atoll recover` replaces lost nodes of a cluster or a site. It cannot help a full node. */
export function isRecoverable(
  fleet: Fleet | undefined,
  verdict: Health["level"],
  findings: readonly Finding[] = [],
): boolean {
  if (verdict !== "down") return false;
  const causes = findings.flatMap((finding) => finding.causes ?? []);
  if (advisesRecovery(causes)) return true;
  if (isShutOut(causes)) return false;
  if (fleet?.kind !== "cluster") return false;
  if (strandedReplicas(fleet).length > 0 || brokenMoves(fleet).length > 0) return true;
  if (ownersOf(fleet).length === 0 || mayServeElsewhere(fleet)) return false;
  if (isolatedPrimary(fleet) !== undefined || fleet.cluster?.isDown) return true;
  return ownersOf(fleet).some(isDown) || (isDurable(fleet) && confirmingOf(fleet) === undefined);
}
