/** Is all well with a fleet? If not: what is wrong, and what to do. */
import { oddities, replication, storage } from "./findings/conditions.ts";
import { failingOver, lostOthers, lostPrimaries, unprotected } from "./findings/failures.ts";
import { allSlotCount, type Finding, linkStateOf, ownersOf } from "./findings/finding.ts";
import { idleKeeper, withKeeper } from "./findings/keeper.ts";
import { uncovered, unsettled } from "./findings/slots.ts";
import { crowdedVoters, lostMajority, weakVotes } from "./findings/votes.ts";
import type { Fleet } from "./fleet.ts";
import { counted, countText } from "./format.ts";

/** Among findings of one severity, causes come before their effects. */
const rules = [
  lostMajority,
  uncovered,
  failingOver,
  lostPrimaries,
  weakVotes,
  lostOthers,
  crowdedVoters,
  storage,
  replication,
  unprotected,
  idleKeeper,
  unsettled,
  oddities,
];

/** The worst first. There are none for a user who may not see the fleet. */
export function findingsOf(fleet: Fleet): Finding[] {
  if (fleet.missingRight !== null) return [];
  const found = rules.flatMap((rule) => rule(fleet));
  const all = withKeeper(fleet, found);
  return ["bad", "warning", "remark"].flatMap((each) => all.filter((it) => it.severity === each));
}

/** Says why all is well, for a fleet that has only remarks. */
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
