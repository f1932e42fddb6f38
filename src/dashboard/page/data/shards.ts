/** Groups nodes into shards, and gives them the order, labels and colours that all views use. */
import { isFarBehind, isInSync } from "../../../deployment/findings/conditions.ts";
import { isDown, linkStateOf } from "../../../deployment/findings/finding.ts";
import { type Fleet, type FleetNode, replicasOf } from "../../../deployment/fleet.ts";
import type { Tone } from "../parts/parts.tsx";

/** Of `--series-0` and the following colours. */
const seriesCount = 8;

export interface Row {
  readonly node: FleetNode;
  /** 0 for a primary, 1 for its replicas, 2 for theirs. */
  readonly depth: number;
  /** The name of a CSS variable; the same for all nodes of a shard. */
  readonly colour: string;
}

/** Each primary with its replicas. They are in the order of their slots, which a failover does not change. */
export function shardsOf(fleet: Fleet): Row[][] {
  const seen = new Set<FleetNode>();
  const rowsOf = (node: FleetNode, depth: number, colour: string): Row[] => {
    if (seen.has(node)) return [];
    seen.add(node);
    const replicas = replicasOf(fleet, node).flatMap((each) => rowsOf(each, depth + 1, colour));
    return [{ node, depth, colour }, ...replicas];
  };
  // Replicas come last, for those whose primary is not known.
  const rankOf = ({ role, slots }: FleetNode): number =>
    role === "replica" ? 2e5 : (slots[0]?.[0] ?? 1e5);
  return fleet.nodes
    .filter(({ role }) => role !== "sentinel")
    .sort((left, right) => rankOf(left) - rankOf(right))
    .map((node, index) => {
      const hasData = fleet.kind !== "cluster" || node.slots.length > 0;
      return rowsOf(node, 0, hasData ? `--series-${index % seriesCount}` : "--muted");
    })
    .filter((rows) => rows.length > 0);
}

export function stateOf(node: FleetNode): readonly [Tone, string] {
  const { standing, facts } = node;
  const link = linkStateOf(node);
  if (standing === "joining") return ["neutral", "Joining"];
  if (isDown(node)) return ["bad", standing === "failed" ? "Failed" : "No answer"];
  if (link === "synchronizing") return ["warning", "Copying"];
  if (facts?.isLoading) return ["warning", "Loading"];
  if (link === "down" || node.isCutOff) return ["warning", "No link"];
  if (facts?.save.hasFailed) return ["warning", "Save failed"];
  if (isFarBehind(node)) return ["warning", "Behind"];
  if (node.problem?.code === "denied") return ["neutral", "No access"];
  return ["good", isInSync(node) ? "In sync" : "Up"];
}
