/** Works out from the boxes' reports what a new shape means for clients, and which settings rule it out. */
import type { BoxLine } from "../../keeper/effects.ts";
import type { NodeReport } from "../../keeper/report.ts";
import type { ReshapePreview } from "../../keeper/reshape/preview.ts";

export type Change = Pick<ReshapePreview, "present" | "target">;

/** Sentences for the user. An obstacle prevents the change, and a warning is shown with the plan. */
export interface Findings {
  readonly obstacles: readonly string[];
  readonly warnings: readonly string[];
}

const OF_SEVERAL_SHARDS = [
  "On the plain port and in REST, transactions, scripts and most commands with keys of several slots will fail " +
    "with CROSSSLOT. MGET, MSET and DEL still work, but are atomic only within a slot.",
  "Sidekiq, Celery and RQ will stop working, and the plain port will refuse CLIENT TRACKING and SWAPDB.",
  "Connections to the plain port are closed when the first slots move, as in a failover. " +
    "Clients connect again with the same settings.",
  "Clients of the nodes' usual ports need their cluster mode.",
];

const OF_ONE_SHARD =
  "Connections to the plain port are closed soon after the last slots have moved. " +
  "Clients connect again with the same settings.";

export function isSplitting({ present, target }: Change): boolean {
  return present.shards === 1 && target.shards > 1;
}

export function consequencesOf(boxes: readonly BoxLine[], change: Change): Findings {
  const { present, target } = change;
  const nodes = boxes.filter(({ isWitness }) => !isWitness).flatMap((box) => box.nodes);
  // Replicas count too, because each of them can become a primary.
  const replicasMin = Math.max(0, ...nodes.map(({ site }) => site.replicasMin ?? 0));
  const obstacles: string[] = [];
  const warnings: string[] = [];
  if (replicasMin > target.replicas) {
    obstacles.push(
      `min-replicas-to-write ${replicasMin} would stop all writes. Choose --replicas ${replicasMin}, ` +
        "or lower that setting; atoll config get min-replicas-to-write shows where it is set.",
    );
  }
  if (nodes.some(isRestoring)) {
    obstacles.push(
      "A restore is unfinished. Let it finish, or follow the advice of atoll status if it was interrupted.",
    );
  }
  if (isSplitting(change)) warnings.push(...OF_SEVERAL_SHARDS);
  if (present.shards > 1 && target.shards === 1) warnings.push(OF_ONE_SHARD);
  if (present.shards !== target.shards) warnings.push("No backup can be made while slots move.");
  if (target.replicas < present.replicas)
    warnings.push(fewerReplicasWarning(target.replicas, replicasMin));
  return { obstacles, warnings };
}

function isRestoring({ causes = [] }: NodeReport): boolean {
  return causes.some(({ code }) => code === "restore-unfinished");
}

function fewerReplicasWarning(replicas: number, replicasMin: number): string {
  if (replicas === 0)
    return "Without replicas there is no failover, and the data of a lost box is gone.";
  if (replicas === replicasMin)
    return `min-replicas-to-write ${replicasMin} will stop writes when a box fails.`;
  const locks = replicas === 1 ? ", and Redisson stops protecting its locks after an outage" : "";
  return `Each key will have only ${replicas + 1} copies. WAIT will return at most ${replicas}${locks}.`;
}
