/** Is all well with a fleet? If not: what is wrong, and what to do. */

import { oddities, replication, storage } from "./findings/conditions.ts";
import { durability } from "./findings/durable.ts";
import { failingOver, lostOthers, lostPrimaries, unprotected } from "./findings/failures.ts";
import { allSlotCount, type Finding, linkStateOf, ownersOf } from "./findings/finding.ts";
import { idleKeeper, withKeeper } from "./findings/keeper.ts";
import { withVerdict } from "./findings/site.ts";
import { uncovered, unsettled } from "./findings/slots.ts";
import { crowdedVoters, lostMajority, weakVotes } from "./findings/votes.ts";
import type { Fleet } from "./fleet.ts";
import { counted, countText } from "./format.ts";
import { keepingOf } from "./keeper.ts";

/** Among findings of one severity, causes come before their effects. */
const rules = [
  lostMajority,
  uncovered,
  failingOver,
  lostPrimaries,
  weakVotes,
  lostOthers,
  durability,
  crowdedVoters,
  storage,
  replication,
  unprotected,
  idleKeeper,
  unsettled,
  oddities,
];

/** The verdict on a site first, then the worst. There are none for a user who may not see the fleet. */
export function findingsOf(fleet: Fleet): Finding[] {
  if (fleet.missingRight !== null) return [];
  const found = rules.flatMap((rule) => rule(fleet));
  const all = withKeeper(fleet, found);
  const severities = ["bad", "warning", "remark"];
  return withVerdict(
    fleet,
    severities.flatMap((each) => all.filter(({ severity }) => severity === each)),
  );
}

export interface Headline {
  readonly text: string;
  /** Missing if the headline is good news. */
  readonly finding?: Finding;
}

/** Warnings stand below the verdict "healthy". But good news never stands above something that hurts clients now. */
export function headlineOf(fleet: Fleet, findings: readonly Finding[]): Headline {
  const isHealthy = keepingOf(fleet)?.health?.level === "healthy";
  const finding = findings.find(
    ({ severity }) => severity === "bad" || (severity === "warning" && !isHealthy),
  );
  if (finding !== undefined) return { text: finding.text, finding };
  return { text: isHealthy ? "The site is healthy." : "All is well." };
}

/** Says why all is well, below a headline that is good news. */
export function reassuranceOf(fleet: Fleet): string {
  const owners = ownersOf(fleet);
  const replicaCount = fleet.nodes.filter((node) => linkStateOf(node) === "up").length;
  const copies =
    replicaCount === 0
      ? ""
      : `, and ${counted(replicaCount, "replica is", "replicas are")} in sync`;
  if (fleet.kind === "cluster")
    return `${counted(owners.length, "primary serves", "primaries serve")} all ${countText(allSlotCount)} slots${copies}.`;
  if (fleet.kind === "servers")
    return replicaCount === 0 ? "The server is up." : `The primary is up${copies}.`;
  if (owners.length === 0) return "This sentinel monitors nothing yet.";
  return `${counted(owners.length, "monitored primary is", "monitored primaries are")} up${copies}.`;
}
