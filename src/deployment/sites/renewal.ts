/**
 * Finds out whether a node of the centre refuses writes. Its status records cannot be renewed then, so they prove
 * nothing, however recent they are. A full node is different: it takes the records, and they report the trouble.
 */
import type { Reply } from "../../resp/reply.ts";
import { firstReply } from "../collect/source.ts";
import { lacksReplicas } from "../findings/refusals.ts";
import type { FleetNode } from "../fleet.ts";
import { isProblem, type Problem } from "../problem.ts";
import { type SiteRow, siteConditions } from "./row.ts";

/** Returns the reason as a clause, or undefined if the node takes writes. */
export async function writeRefusalOf(
  node: FleetNode,
  ping: () => Promise<Reply[] | Problem>,
): Promise<string | undefined> {
  if (lacksReplicas(node)) return "it has too few replicas";
  if (node.facts?.durable?.state === "refusing") return "it cannot make them durable";
  // The settings decide whether a failed save stops writes. The user may not read them, but PING fails if it does.
  if (node.facts?.save.hasFailed && isProblem(firstReply("PING", await ping())))
    return "it cannot write to its disk";
  return undefined;
}

/** Marks the row of a site whose record is on a node that refuses writes. */
export function unrenewable(row: SiteRow): SiteRow {
  const conditions = siteConditions.filter(
    (each) => each === "failing" || row.conditions.includes(each),
  );
  const text = ["the centre refuses writes", row.text].filter(Boolean).join("; ");
  return { ...row, status: conditions[0] ?? "failing", conditions, text };
}
